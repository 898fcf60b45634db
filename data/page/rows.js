// SPDX-License-Identifier: LGPL-2.1-or-later
// A click must act on the row that the user saw, so a list holds still while the pointer or the
// keyboard's focus is in it. Its rows then keep their places, even those that no longer belong
// there, and new ones are added at the end.

const HELD_ROWS = 200 // at most, because the pointer may rest on a list for hours

const wantedRows = new Map() // what each held list shows once it is released
let pointed = null // the list and the row under the pointer, and the place of that row
let usesKeyboard = false // a click also leaves the focus in a row, where nobody is looking for it

// Gets the event `release` when a list may no longer be held.
export const holds = new EventTarget()

// A table also holds still behind a dialog, so that the focus can return to its row.
export const isHeld = list =>
  pointed?.list === list ||
  (usesKeyboard && list.contains(document.activeElement)) ||
  (list.matches('tbody') && document.querySelector('dialog[open]') !== null)

// Makes the elements `rows` the children of `list`. If the row with the focus is removed, the list
// gets the event `focuslost`, with the row that has taken its place.
export function placeRows(list, rows) {
  const [old, wanted] = [[...list.children], new Set(rows)]
  for (const row of old) row.classList.toggle('departed', !wanted.has(row))
  if (old.length > 0 && isHeld(list)) {
    wantedRows.set(list, rows)
    list.append(...rows.filter(row => !row.isConnected).slice(0, HELD_ROWS - old.length))
    return
  }
  const focused = document.activeElement
  const focusedIndex = old.findIndex(row => row.contains(focused))
  wantedRows.delete(list)
  for (const row of old) if (!wanted.has(row)) row.remove()
  rows.forEach((row, index) => {
    if (list.children[index] !== row) list.insertBefore(row, list.children[index] ?? null)
  })
  if (focusedIndex < 0) return
  if (focused.isConnected) focused.focus({preventScroll: true})
  else list.dispatchEvent(new CustomEvent('focuslost', {detail: rows[focusedIndex] ?? rows.at(-1)}))
}

// Empties `list` even if it is held, because the user has asked for other rows.
export function clearRows(list) {
  wantedRows.delete(list)
  list.replaceChildren()
}

// The focus reaches its new element only after the events that announce its move.
function releaseSoon() {
  setTimeout(() => {
    for (const [list, rows] of wantedRows) if (!isHeld(list)) placeRows(list, rows)
    holds.dispatchEvent(new Event('release'))
  })
}

// The distance from the top of the document, which scrolling does not change.
function measureTop(element) {
  let top = element.getBoundingClientRect().top
  for (let outer = element.parentElement; outer; outer = outer.parentElement) top += outer.scrollTop
  return top
}

// A side list would be cut off at the edge of its panel, so the whole panel shifts.
const shiftedPartOf = list => (list.matches('ul') && list.closest('.panel')) || list

// A card, a notice or a line of another row can appear above the row under the pointer. The list
// then shifts by the same distance in the other direction.
const anchor = new MutationObserver(() => {
  if (!pointed.row.checkVisibility()) return pointAt(null)
  pointed.shift += pointed.top - measureTop(pointed.row)
  shiftedPartOf(pointed.list).style.translate = `0 ${pointed.shift}px`
})

function pointAt(target) {
  // The list of events reuses its rows as it scrolls, so it counts as one row.
  const row = target?.closest('tbody > tr, li, #rows')
  const list = row?.id === 'rows' ? row : row?.parentElement
  const shift = pointed && pointed.list === list ? pointed.shift : 0
  if (pointed && pointed.list !== list) {
    shiftedPartOf(pointed.list).style.translate = ''
    releaseSoon()
  }
  pointed = row ? {list, row, shift, top: measureTop(row)} : null
  // The browser's own scroll anchoring would make up for the same distance again.
  document.body.style.overflowAnchor = row ? 'none' : ''
  if (row && !row.closest('dialog'))
    anchor.observe(document.body, {
      subtree: true,
      childList: true,
      characterData: true,
      attributeFilter: ['hidden'],
    })
  else anchor.disconnect()
}

// A finger points only while it taps, and a release would move the rows just before its click.
addEventListener('pointerover', ({target, pointerType}) =>
  pointAt(pointerType === 'touch' ? null : target),
)
addEventListener('pointerout', ({relatedTarget}) => relatedTarget || pointAt(null))
// Choosing a bus or a group rearranges the page, and a panel that stayed behind would cover it.
addEventListener(
  'click',
  ({target}) => {
    if (!pointed || !target.closest('li > :first-child')) return
    anchor.disconnect()
    shiftedPartOf(pointed.list).style.translate = ''
    pointed.shift = 0
  },
  true,
)
addEventListener('pointerdown', () => (usesKeyboard = false), true)
// A shortcut such as Alt+Tab would hold the list for as long as the user works in another window.
addEventListener(
  'keydown',
  ({key, altKey, ctrlKey, metaKey}) => {
    usesKeyboard ||= !(altKey || ctrlKey || metaKey || key === 'Shift')
  },
  true,
)
addEventListener('resize', () => pointAt(null))
addEventListener('focusout', releaseSoon)
addEventListener('close', releaseSoon, true)
