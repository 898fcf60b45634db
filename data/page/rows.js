// SPDX-License-Identifier: LGPL-2.1-or-later
// A click must act on the row that the user saw, so a list holds still while the pointer or the
// keyboard's focus is in it. Its rows then keep their places, even those that no longer belong
// there, and new ones are added at the end. A control in a bar keeps its place under the pointer too.

const HELD_ROWS = 200 // at most, because the pointer may rest on a list for hours

const wantedRows = new Map() // what each held list shows once it is released
let pointed = null // the list and the row under the pointer, or the bar and the control, and its place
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

// The distances from the corner of the document, which scrolling does not change.
function measure(element) {
  let {left, top} = element.getBoundingClientRect()
  for (let outer = element.parentElement; outer; outer = outer.parentElement) {
    left += outer.scrollLeft
    top += outer.scrollTop
  }
  return {left, top}
}

// A side list or a bar would be cut off at the edge of its panel, so the whole panel shifts. That of
// a bar is not translated, because it would take the fixed button "Pause" along.
function shiftBy(x, y) {
  const {list} = pointed
  pointed.shift = {x, y}
  if (list.matches('.tools')) {
    list.style.left = x ? `${x}px` : ''
    list.closest('.panel, dialog').style.top = y ? `${y}px` : ''
  } else {
    const part = (list.matches('ul') && list.closest('.panel')) || list
    part.style.translate = y ? `0 ${y}px` : ''
  }
}

// A card, a notice or a line of another row can appear above what is under the pointer, and a
// counter beside it can grow. Its list or bar then shifts by the same distance in the other direction.
const anchor = new MutationObserver(() => {
  if (!pointed.row.checkVisibility()) return pointAt(null)
  const [{place, shift}, {left, top}] = [pointed, measure(pointed.row)]
  shiftBy(shift.x + place.left - left, shift.y + place.top - top)
})

// Returns the list or the bar of controls around `target`, and the row or control in it.
function findPointed(target) {
  const bar = target?.closest('.tools')
  if (bar) return [bar, target.closest('button, input, select') ?? bar]
  // The list of events reuses its rows as it scrolls, so it counts as one row.
  const row = target?.closest('tbody > tr, li, #rows')
  return [row?.id === 'rows' ? row : row?.parentElement, row]
}

function pointAt(target) {
  const [list, row] = findPointed(target)
  if (pointed && pointed.list !== list) {
    shiftBy(0, 0)
    releaseSoon()
  }
  pointed = row ? {list, row, shift: pointed?.shift ?? {x: 0, y: 0}, place: measure(row)} : null
  // The browser's own scroll anchoring would make up for the same distance again.
  document.body.style.overflowAnchor = row ? 'none' : ''
  if (row && !row.closest('dialog li'))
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
    shiftBy(0, 0)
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
