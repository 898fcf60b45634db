// SPDX-License-Identifier: LGPL-2.1-or-later
// The events of the chosen bus: their list, its filters and searches, and the dialog of one event.
import {Backlog, KEPT_EVENTS, entryOf, isInRapidRun, joinRun, labelOf} from './backlog.js'
import {
  SCAN_EVENTS,
  SCAN_REQUESTS,
  TARGET_HELP,
  findQuiet,
  parseTarget,
  readBelow,
  readFrom,
} from './history.js'
import {
  $,
  REASONS,
  Stream,
  address,
  clock,
  clone,
  dataOf,
  dayOrClock,
  earlierPublishers,
  explain,
  isPattern,
  join,
  matchesPattern,
  nameOf,
  navigate,
  noteClosed,
  showEnvelope,
  suggestPattern,
  t,
  updates,
  write,
} from './page.js'
import {writeRecipe} from './recipes.js'
import {holds, isHeld} from './rows.js'

const FIRST_EVENTS = 200 // of its history, when somebody chooses a bus
const TYPING_MS = 250
const ROW_CHARACTERS = 160
const BANNER_MS = 60000

let chosenBus = null
let quietSearch = null // the AbortController of the search for the events that a flood hides
let hasQuietSearchFailed = false
let eventStream = null
let all = new Backlog()
let matching = new Backlog() // apart from `all`, so that a flood pushes no rare match out
let chipTest = null
let searchTest = null
let chipPattern, searchPattern // the same filters, where headwayd can apply them
// While the list is paused: the backlog on the screen, the same unfiltered, the number of newer
// entries, the unfolded ones, and whether only the pointer holds it.
let paused = null
let selected = -1 // counted from the newest row
let isDrawPending = false

const passes = entry => entry.tone || [chipTest, searchTest].every(test => !test || test(entry))
const isFiltered = () => Boolean(chipTest || searchTest)
const shownBacklog = () => paused?.shown ?? matching
const shownEntries = () => shownBacklog().entries

function addEntry(entry) {
  if (!paused && passes(entry) && isHeld($('rows'))) {
    setPaused(true)
    paused.isByPointer = true
  }
  all.add(entry)
  if (!passes(entry)) return
  matching.add(entry)
  if (paused) paused.newer++
  drawSoon()
}

let bannerTimer = 0
function showBanner(text, tone) {
  clearTimeout(bannerTimer)
  if (text) bannerTimer = setTimeout(showBanner, BANNER_MS, '')
  write($('missed'), text)
  $('missed').dataset.tone = tone
}

// The banner repeats a note, because a flood pushes it out of the list at once.
function addNote(text, tone) {
  addEntry({time: Date.now(), text, tone})
  showBanner(join(clock(Date.now(), 8), text), tone)
}

function describeGap({count, reason}) {
  const known = count === 1 ? t('1 event is missing') : t('% events are missing', count)
  return `${count ? known : t('Events may be missing')}: ${REASONS[reason] ?? reason}`
}

// Reports know only the publishers that were active while somebody was reading them.
function notePublishers(entries) {
  for (const {id, principal, time} of entries)
    if (id) earlierPublishers.set(principal, Math.max(time, earlierPublishers.get(principal) ?? 0))
}

// The first events of the list may all belong to a flood, so this looks for quiet ones behind it.
async function completeFirstEvents() {
  const leftOut = all.entries.find(isInRapidRun)
  const {signal} = quietSearch
  notePublishers(all.entries)
  if (!leftOut || !(all.floor > 1)) return
  write($('quiet'), t('Searching for quiet events behind the flood…'))
  hasQuietSearchFailed = false
  const floor = all.entries.findLast(({id}) => id).id + 1
  const {quiet, floods, reached, error} = await findQuiet(chosenBus, floor, signal).catch(
    error => ({
      error,
    }),
  )
  if (signal.aborted) return
  hasQuietSearchFailed = Boolean(error)
  if (error)
    return write($('quiet'), t('The search for quiet events has failed: %', explain(error)))
  write($('quiet'), reached ? t('Searched for quiet events back to #%', `${reached}`) : '')
  notePublishers(quiet)
  for (const backlog of [all, paused?.unfiltered]) backlog?.prependQuiet(quiet, leftOut, floods)
  if (paused?.unfiltered) paused.shown.prependQuiet(quiet.filter(passes), leftOut, floods)
  matching.prependQuiet(quiet.filter(passes), leftOut, floods)
  drawSoon()
}

function readEvents(bus) {
  let hasReplayed = false
  let hasBegun = false // a gap in the history before the page's first event is no loss
  let wasAway = false
  const runs = new Map()

  function onEvent(event, text) {
    const {id, type, data} = event
    if (!hasBegun && (id || type === 'replay_complete')) {
      for (const backlog of [all, matching, paused?.shown, paused?.unfiltered])
        if (backlog) backlog.floor ??= id ?? 0
      searchSoon()
    }
    if (id) {
      hasBegun = true
      addEntry(joinRun(runs, entryOf(bus, event, text)))
    } else if (type === 'gap' && hasBegun) {
      wasAway = false
      addNote(describeGap(data), 'bad')
    } else if (type === 'replay_complete') {
      if ($('missed').dataset.tone === 'warn') showBanner('')
      if (wasAway) addNote(t('Reconnected without losing events'), 'good')
      if (!hasReplayed) completeFirstEvents()
      hasBegun = hasReplayed = true
      wasAway = false
    } else if (type === 'closed' && data.reason === 'bus') {
      noteClosed(bus)
    } else if (type === 'closed' && data.reason === 'limit') {
      showBanner(t('This bus has reached its subscriber limit'), 'warn')
    }
  }

  function onBreak(isRefused) {
    wasAway = hasBegun
    if (isRefused) showBanner(t('You do not have permission to read this bus'), 'warn')
  }

  chosenBus = bus
  quietSearch?.abort()
  quietSearch = new AbortController()
  hasQuietSearchFailed = false
  write($('quiet'), '')
  eventStream?.close()
  eventStream = new Stream(bus, {last: FIRST_EVENTS}, onEvent, onBreak)
  eventStream.open()
  all = new Backlog()
  setPaused(false)
  showBanner('')
  setChip()
}

// --- Filters ---

// A search goes back from the newest event. So the list resumes if it shows a place in the history,
// or if it has no match from before its pause.
function filterPaused() {
  const shown = paused.unfiltered?.filter(passes)
  if (!shown?.entries.some(({id}) => id)) return setPaused(false)
  const newest = paused.unfiltered.entries.findLast(({id}) => id).id
  Object.assign(paused, {shown, newer: matching.entries.filter(({id}) => id > newest).length})
}

function applyFilters() {
  matching = all.filter(passes)
  if (paused) filterPaused()
  searchSoon()
  selected = -1
  $('events').scrollTop = 0
  drawSoon()
}

function setChip(label, test, pattern) {
  chipTest = test
  chipPattern = pattern
  $('chip').hidden = !test
  write($('chip'), test ? `✕ ${label}` : '')
  $('chip').setAttribute('aria-label', t('Remove the filter %', label))
  applyFilters()
}

const filterByTopic = topic => setChip(topic, event => event.topic === topic, topic)
const filterByPrincipal = name => setChip(name, event => event.principal === name)

function filterByReader(row) {
  setChip(
    join(nameOf(row), row.patterns?.join(' ') ?? t('all topics')),
    event => row.patterns?.some(pattern => matchesPattern(pattern, event.topic)) ?? true,
  )
}

$('chip').onclick = () => {
  setChip()
  $('search').focus()
}

$('search').oninput = () => setSearch($('search').value)
$('search').onchange = () => navigate({filter: $('search').value}, true)

const restoreSearch = () => setSearch(($('search').value = address().filter ?? ''))

const unescapeJson = json =>
  json.replace(/(?:\\u[\da-f]{4}|\\[^u])+/gi, escapes => JSON.parse(`"${escapes}"`))
// The dialog of an event has spaces after colons and commas, which its publisher may not have sent.
const normalize = text =>
  text
    .normalize()
    .toLowerCase()
    .replace(/([:,])\s+/g, '$1')

// Every event would match the default type, which the list does not show.
function hasText({topic, type, principal, text}, wanted) {
  const data = dataOf(text)
  return [
    topic,
    type !== 'message' && type,
    principal,
    data,
    data.includes('\\') && unescapeJson(data),
  ].some(part => part && normalize(part).includes(wanted))
}

// A text with a star is a topic pattern only if it is a valid one.
function setSearch(text) {
  const [wanted, normalized] = [text.trim(), normalize(text.trim())]
  searchPattern = wanted.includes('*') && isPattern(wanted) && wanted
  searchTest = searchPattern
    ? event => matchesPattern(wanted, event.topic)
    : wanted && (event => hasText(event, normalized))
  applyFilters()
}

// --- History ---

let search = null // the AbortController of the search that is under way or about to begin
let searchTimer = 0

const topicFilter = () => chipPattern || searchPattern

function stopSearch(outcome = '') {
  search?.abort()
  search = null
  clearTimeout(searchTimer)
  write($('reach'), outcome)
  drawSoon()
}

// Runs `steps`, which gets an AbortSignal and resolves to the outcome in words.
async function runSearch(steps) {
  stopSearch(t('Searching…'))
  const {signal} = (search = new AbortController())
  const outcome = await steps(signal).catch(explain)
  if (!signal.aborted) stopSearch(outcome)
}

function searchSoon() {
  stopSearch()
  if (!isFiltered() || shownBacklog().floor === null) return
  search = new AbortController()
  searchTimer = setTimeout(runSearch, TYPING_MS, signal =>
    loadOlder(FIRST_EVENTS - shownEntries().length, signal),
  )
}

// Extends the list into the past by about `wanted` entries.
async function loadOlder(wanted, signal) {
  const backlog = shownBacklog()
  const count = isFiltered() ? SCAN_EVENTS : wanted
  for (let requests = 0; wanted > 0 && backlog.floor > 1 && requests < SCAN_REQUESTS; requests++) {
    const floor = backlog.floor
    const found = await readBelow(chosenBus, floor, count, {passes, topic: topicFilter()}, signal)
    signal.throwIfAborted()
    // A list that is not paused makes room at its old end, and may have moved on meanwhile.
    if (
      floor !== backlog.floor ||
      (!paused && backlog.entries.length + found.entries.length > KEPT_EVENTS)
    )
      break
    const rows = shownRows()
    backlog.prepend(found)
    const dropped = Math.max(0, findRow(rows, backlog.entries.at(-1)))
    $('events').scrollTop -= dropped * rowHeight()
    selected = Math.max(-1, selected - dropped)
    wanted -= found.entries.length
    drawSoon()
  }
  return backlog.floor > 1 ? t('Searched back to #%', `${backlog.floor}`) : t('No older events')
}

// Extends `backlog` toward the present by about `wanted` entries.
async function loadNewer(backlog, wanted, signal) {
  const [count, runs] = [isFiltered() ? SCAN_EVENTS : wanted, new Map()]
  for (let requests = 0; wanted > 0 && requests < SCAN_REQUESTS; requests++) {
    const {entries, ceiling, more} = await readFrom(
      chosenBus,
      {after: backlog.ceiling},
      count,
      topicFilter(),
    )
    signal.throwIfAborted()
    const found = entries.filter(passes)
    for (const entry of found) backlog.add(joinRun(runs, entry))
    backlog.ceiling = ceiling
    wanted -= found.length
    if (!more) return t('No newer events')
  }
  return t('Searched up to #%', `${backlog.ceiling}`)
}

async function jump(text, signal) {
  const {id, start} = parseTarget(text)
  // headwayd judges a duration, but its message names other forms than those of this field.
  const {
    entries: [first],
    hasLoss,
  } = await readFrom(chosenBus, start, 1).catch(error => {
    throw error.code === 'invalid_option' ? new Error(TARGET_HELP) : error
  })
  signal.throwIfAborted()
  if (!first)
    return id && hasLoss
      ? t('The bus no longer has event #%', `${id}`)
      : t('No events from there on')
  if (first.id === id && !passes(first)) return t('The filter hides event #%', `${id}`)
  const shown = Object.assign(new Backlog(first.id), {ceiling: first.id - 1})
  const reach = await loadNewer(shown, FIRST_EVENTS / 2, signal)
  const [target] = shown.entries
  const loss = id
    ? first.id !== id && t('The bus no longer has event #%', `${id}`)
    : hasLoss && t('The bus no longer has all events since then')
  if (!target) return join(loss, t('The filter hides the events from #% on', `${first.id}`), reach)
  paused = {shown, unfiltered: null, newer: paused?.newer ?? 0, unfolded: new WeakSet()}
  const failure = await loadOlder(FIRST_EVENTS / 2, signal).then(() => '', explain)
  signal.throwIfAborted()
  const outcome = join(loss, target.id !== id && t('Showing #%', `${target.id}`), failure)
  write($('reach'), outcome) // a long one shrinks the list, which would hide the selected row
  reveal(target)
  $('events').focus()
  return outcome
}

$('older').onclick = () => {
  setPaused(true)
  runSearch(async signal => {
    const oldest = shownEntries()[0]
    const outcome = await loadOlder(FIRST_EVENTS + shownBacklog().quiet.length, signal)
    draw()
    $('events').scrollTop = findRow(shownRows(), oldest) * rowHeight()
    return outcome
  })
}

$('newer').onclick = () =>
  runSearch(async signal => {
    const newest = shownEntries().at(-1)
    const outcome = await loadNewer(shownBacklog(), FIRST_EVENTS, signal)
    reveal(newest)
    $('events').scrollTop = (selected + 1) * rowHeight() - $('events').clientHeight
    return outcome
  })

$('target').title = TARGET_HELP
$('history').onsubmit = submission => {
  submission.preventDefault()
  runSearch(signal => jump($('target').value.trim(), signal))
}

// --- The list ---

const rowHeight = () => parseFloat(getComputedStyle($('events')).lineHeight)

function drawSoon() {
  if (!isDrawPending) requestAnimationFrame(draw)
  isDrawPending = true
}

const shownRows = () => shownBacklog().toRows(paused?.unfolded)
const findRow = (rows, entry) => rows.findIndex(row => row.includes(entry))

// Unfolds the run of `entry`, and selects it.
function reveal(entry) {
  setPaused(true)
  for (const each of shownRows().find(row => row.includes(entry)) ?? []) paused.unfolded.add(each)
  draw()
  select(findRow(shownRows(), entry))
}

function drawRow(row, run) {
  const entry = run.at(-1)
  const cells = entry.tone
    ? ['', '', '', entry.text, '', '']
    : [
        labelOf(run),
        run.length > 1 ? `× ${run.length}${shownBacklog().isPartial(run) ? '+' : ''}` : '',
        entry.retain ? t('retained') : '',
        dataOf(entry.text, ROW_CHARACTERS),
        entry.principal,
        `#${entry.id}`,
      ]
  const spans = row.querySelectorAll('span')
  for (const [index, text] of [dayOrClock(entry.time), ...cells].entries())
    write(spans[index], text)
  row.dataset.tone = entry.tone ?? ''
  row.run = run
}

function describeEmptyList() {
  if (!isFiltered()) return t('No events to show')
  if (search || shownBacklog().floor === null) return t('Searching…')
  if (shownBacklog().floor > 1) return t('No match so far; “Load older events” searches on')
  if (searchPattern) return t('The bus has no event whose topic matches this pattern')
  return t('The bus has no event that matches')
}

// Only the visible entries have elements, so a frame costs the same at any rate.
function draw() {
  const [list, rows, entries, height] = [$('events'), $('rows'), shownRows(), rowHeight()]
  isDrawPending = false
  list.hidden = entries.length === 0
  $('no-events').hidden = !list.hidden
  if (list.hidden)
    write($('no-events'), join(describeEmptyList(), suggestPattern($('search').value.trim())))
  const first = Math.min(entries.length, Math.floor(Math.max(0, list.scrollTop) / height))
  const count = Math.min(entries.length - first, Math.ceil(list.clientHeight / height) + 1)
  while (rows.children.length > count) rows.lastChild.remove()
  while (rows.children.length < count) rows.append(clone('event-row'))
  Object.assign(rows.style, {
    height: `${entries.length * height}px`,
    paddingTop: `${first * height}px`,
  })
  for (let index = first; index < first + count; index++) {
    const row = rows.children[index - first]
    drawRow(row, entries[index])
    row.id = `event-${index}`
    row.setAttribute('aria-selected', index === selected)
    row.setAttribute('aria-posinset', index + 1)
    row.setAttribute('aria-setsize', entries.length)
  }
  if ($(`event-${selected}`)) list.setAttribute('aria-activedescendant', `event-${selected}`)
  else list.removeAttribute('aria-activedescendant')
  write($('pause'), paused ? t('Resume (% new)', paused.newer) : t('Pause'))
  $('pause').dataset.tone = paused ? 'warn' : ''
  $('older').disabled = !(shownBacklog().floor > 1)
  $('newer').hidden = !paused || paused.shown.ceiling === null
}

function setPaused(wanted) {
  if (wanted && !paused) {
    paused = {
      shown: matching.filter(Boolean),
      unfiltered: all.filter(Boolean),
      newer: 0,
      unfolded: new WeakSet(),
    }
    if (search && isFiltered()) searchSoon()
  } else if (wanted) {
    paused.isByPointer = false
  } else {
    paused = null
    searchSoon()
    selected = -1
    $('events').scrollTop = 0
  }
  drawSoon()
}

function select(index) {
  const [list, height] = [$('events'), rowHeight()]
  setPaused(true)
  selected = Math.max(0, Math.min(index, shownRows().length - 1))
  list.scrollTop = Math.max(
    Math.min(list.scrollTop, selected * height),
    (selected + 1) * height - list.clientHeight,
  )
}

const openRow = (run = []) => (run.length > 1 ? reveal(run.at(-1)) : showDetail(run[0]))

$('pause').onclick = () => setPaused(!paused)
holds.addEventListener('release', () => {
  if (paused?.isByPointer && !isHeld($('rows'))) setPaused(false)
})
// Scrolling pauses, or new events would push away the ones that somebody looks for.
$('events').onscroll = () => ($('events').scrollTop > 0 ? setPaused(true) : drawSoon())
new ResizeObserver(drawSoon).observe($('events'))

$('events').onkeydown = press => {
  const steps = {
    ArrowDown: 1,
    ArrowUp: -1,
    PageDown: 10,
    PageUp: -10,
    Home: -Infinity,
    End: Infinity,
  }
  if (press.key in steps) select(selected + steps[press.key])
  else if (press.key === 'Enter') openRow(shownRows()[Math.max(0, selected)])
  else if (press.key === ' ') setPaused(!paused)
  else return
  press.preventDefault()
}

// A row may show another event by the time the button is released.
let pressedRun = null
$('rows').onpointerdown = ({target}) => {
  pressedRun = target.closest('div').run
}
$('rows').onclick = ({target}) => {
  const run = pressedRun ?? target.closest('div').run
  pressedRun = null
  if (target.matches('.topic') && run.length === 1) filterByTopic(run[0].topic)
  else if (target.matches('.principal')) filterByPrincipal(run[0].principal)
  else openRow(run)
}

// --- One event ---

async function copy(name, event) {
  let code
  try {
    code = writeRecipe(name, event)
  } catch (error) {
    return write($('copied'), explain(error))
  }
  write($('copied'), '')
  try {
    await navigator.clipboard.writeText(code)
    write($('copied'), t('Copied'))
  } catch {
    write($('envelope'), code)
    write($('copied'), t('Select and copy the text above'))
  }
}

function showDetail(event) {
  if (!event?.id) return
  write($('detail-title'), join(event.topic, `#${event.id}`))
  showEnvelope($('envelope'), event.text)
  write($('copied'), '')
  for (const button of document.querySelectorAll('.copy'))
    button.onclick = () => copy(button.value, event)
  $('only-topic').onclick = () => filterByTopic(event.topic)
  $('only-principal').onclick = () => filterByPrincipal(event.principal)
  // Selecting a row pauses the list, which somebody who uses only the pointer has not asked for.
  $('detail').onclose = () => {
    const index = findRow(shownRows(), event)
    const isWanted = $('events').matches(':focus-visible') || (paused && !paused.isByPointer)
    if (!$('detail').returnValue && index >= 0 && isWanted) reveal(event)
  }
  $('detail').returnValue = ''
  $('detail').showModal()
}

// --- Start ---

updates.addEventListener('bus', ({detail: {bus}}) => bus === chosenBus || readEvents(bus))
updates.addEventListener('principal', ({detail}) => filterByPrincipal(detail))
updates.addEventListener('reader', ({detail}) => filterByReader(detail))
updates.addEventListener('open', () => eventStream?.open())
updates.addEventListener('close', () => eventStream?.close())
// The outage may have ended a search.
updates.addEventListener('recovery', () => {
  if (hasQuietSearchFailed) completeFirstEvents()
  if (!search && isFiltered() && !$('reach').textContent) searchSoon()
})
addEventListener('popstate', restoreSearch)
restoreSearch()
