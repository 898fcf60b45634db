// SPDX-License-Identifier: LGPL-2.1-or-later
// The tab of what is due later: scheduled events, postponed jobs, and events that were refused when
// they were due.
// headwayd lists each kind by itself, so a page has a part of each, and its position is one for
// each kind.
import {
  $,
  GERMAN,
  PAGE_REQUESTS,
  busPath,
  clone,
  dataOf,
  elementsOf,
  elideCommonStart,
  join,
  matchesPattern,
  request,
  showEnvelope,
  t,
  updates,
  write,
} from './page.js'
import {placeRows} from './rows.js'

const PAGE_ENTRIES = 50
const SCAN_EVENTS = 1000
const CELL_CHARACTERS = 400
const QUESTION_CHARACTERS = 120
export const RUN_GROUP = 'headway-run' // of the queues of `headway run`
const END = '-' // of a list, as its position

Object.assign(GERMAN, {
  'in %': 'in %',
  'due': 'fällig',
  'no fixed time': 'keine feste Zeit',
  'every %': 'alle %',
  'once': 'einmal',
  'refused': 'abgelehnt',
  'postponed job': 'aufgeschobener Auftrag',
  'key %': 'Schlüssel %',
  'Run now': 'Jetzt ausführen',
  'Remove': 'Entfernen',
  'Celery will go on showing this task as pending. To tell its caller, use revoke() instead.':
    'Celery zeigt diese Aufgabe weiter als ausstehend. Damit ihr Aufrufer davon erfährt, verwenden Sie stattdessen revoke().',
})

const UNITS = [
  [86400, 'd'],
  [3600, 'h'],
  [60, 'min'],
]

export function formatDuration(ms) {
  const seconds = Math.max(0, ms) / 1000
  const [size, unit] = UNITS.find(([size]) => seconds >= 2 * size) ?? [1, 's']
  return `${Math.floor(seconds / size)} ${unit}`
}

function formatPeriod(ms) {
  const [size, unit] = UNITS.find(([size]) => ms % (size * 1000) === 0) ?? [1, 's']
  return `${ms / 1000 / size} ${unit}`
}

// WebKitGTK passes on the name of a POSIX locale, such as "C".
function isLanguageTag(tag) {
  try {
    return Boolean(new Intl.Locale(tag))
  } catch {
    return false
  }
}

const formatDate = new Intl.DateTimeFormat(navigator.languages.filter(isLanguageTag), {
  dateStyle: 'medium',
  timeStyle: 'medium',
}).format
const topicOf = ({event}) => event?.topic ?? event?.type ?? ''

export const isHeldCommand = job => job.group === RUN_GROUP && Boolean(job.postponed)

// The time of a command's --at or --in, if that is still to come.
export function startTimeOf(job) {
  const at = job.event?._meta?.at
  return Number.isFinite(at) && new Date(at) > Date.now() ? at : undefined
}

// The worker of `headway run` postpones a command for up to a day at a time, and brings it back
// itself, so `retryAt` does not tell when that command starts.
const dueTimeOf = job => (isHeldCommand(job) ? startTimeOf(job) : job.retryAt)
const sortTimeOf = ({at}) => at ?? Number.MAX_SAFE_INTEGER
const describeDate = ({at}) => (at === undefined ? t('no fixed time') : formatDate(at))

function describeDistance({at, refusedAt}) {
  if (refusedAt) return t('refused')
  if (at === undefined) return ''
  return at > Date.now() ? t('in %', formatDuration(at - Date.now())) : t('due')
}

// Only the page can filter scheduled events by topic.
async function fetchEvents({bus, patterns}, state, after) {
  const entries = []
  let page = {next: after, more: true}
  for (
    let count = 0;
    page.more && entries.length < PAGE_ENTRIES && count < PAGE_REQUESTS;
    count++
  ) {
    const text = await request(`${busPath(bus)}/scheduled`, {
      state,
      limit: patterns ? SCAN_EVENTS : PAGE_ENTRIES,
      ...(page.next && {after: page.next}),
    })
    page = JSON.parse(text)
    entries.push(
      ...elementsOf(text)
        .map((element, index) => ({...page.events[index], text: element}))
        .filter(
          entry => patterns?.some(pattern => matchesPattern(pattern, topicOf(entry))) ?? true,
        ),
    )
  }
  return entries.length > PAGE_ENTRIES
    ? {
        entries: entries.slice(0, PAGE_ENTRIES),
        next: entries[PAGE_ENTRIES - 1].position,
        more: true,
      }
    : {...page, entries}
}

// `fetchPostponed` gets a position, and resolves to a page of jobs.
export async function loadSchedule(view, fetchPostponed) {
  const sources = [
    after => fetchEvents(view, 'waiting', after),
    after =>
      fetchPostponed(after).then(page => ({
        ...page,
        entries: page.jobs.map(job => ({job, at: dueTimeOf(job), event: job.event})),
      })),
    after => fetchEvents(view, 'refused', after),
  ]
  const positions = view.after?.split(' ') ?? []
  const pages = await Promise.all(
    sources.map((source, index) =>
      positions[index] === END ? {entries: []} : source(positions[index]),
    ),
  )
  return {
    entries: pages
      .flatMap(page => page.entries)
      .sort((a, b) => ('refusedAt' in b) - ('refusedAt' in a) || sortTimeOf(a) - sortTimeOf(b)),
    next: pages.map(page => (page.more ? page.next : END)).join(' '),
    more: pages.some(page => page.more),
  }
}

// The number in a position stays the same when an event recurs.
const keyOf = ({job, position}) => (job ? `${job.id} ${job.group}` : position.split('-')[1])

const summarizeData = ({job, text, event}) =>
  !event
    ? ''
    : dataOf(job ? job.texts.event : text.slice(text.indexOf('"event":')), CELL_CHARACTERS)

export const describeEntry = entry =>
  join(
    topicOf(entry),
    entry.job && `#${entry.job.id}`,
    describeDate(entry),
    summarizeData(entry).slice(0, QUESTION_CHARACTERS),
    entry.event?.data?.headers?.task &&
      t(
        'Celery will go on showing this task as pending. To tell its caller, use revoke() instead.',
      ),
  )

function drawEntry(row, entry, summary) {
  const {job, key, cron, timeZone, everyMs, reason} = entry
  const [[date, distance], [title, note], [rule, zone], [run, button]] = [...row.children].map(
    cell => cell.children,
  )
  write(date.firstChild, describeDate(entry))
  write(distance, describeDistance(entry))
  write(title.firstChild, topicOf(entry))
  write(title.lastChild, summary)
  write(
    note,
    join(
      job && `#${job.id}`,
      key && t('key %', key),
      (job?.reason ?? reason)?.slice(0, CELL_CHARACTERS),
    ),
  )
  write(
    rule,
    job
      ? t('postponed job')
      : (cron ?? (everyMs ? t('every %', formatPeriod(everyMs)) : t('once'))),
  )
  write(zone, timeZone ?? '')
  write(run, t('Run now'))
  run.hidden = Boolean(job)
  write(button, t('Remove'))
  row.dataset.state = reason ? 'failed' : ''
  row.entry = entry
}

export function drawSchedule(entries) {
  const list = $('schedule-rows')
  const old = new Map([...list.children].map(row => [keyOf(row.entry), row]))
  const rows = entries.map(entry => old.get(keyOf(entry)) ?? clone('schedule-row'))
  elideCommonStart(entries.map(summarizeData)).forEach((summary, index) =>
    drawEntry(rows[index], entries[index], summary),
  )
  placeRows(list, rows)
}

export function openEvent(entry) {
  write($('scheduled-title'), join(topicOf(entry), describeDate(entry)))
  showEnvelope($('scheduled-event'), entry.text)
  $('scheduled').showModal()
}

updates.addEventListener('gone', () => $('scheduled').close())

// Resolves to the number of events that were cancelled.
export async function cancelEvent(bus, {position, key, refusedAt}) {
  const query = {position, ...(key && {key}), ...(refusedAt && {state: 'refused'})}
  return JSON.parse(await request(`${busPath(bus)}/scheduled`, query, null, 'DELETE')).count
}

// Resolves to the id of the copy.
export async function runEvent(bus, {position, key}) {
  return JSON.parse(await request(`${busPath(bus)}/scheduled/run`, {}, {position, key})).id
}
