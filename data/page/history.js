// SPDX-License-Identifier: LGPL-2.1-or-later
// Reads the stored events of a bus. /log reads in id order and stops at the latest loss, so it
// misses the reserve, where the events of quiet publishers outlive a flood. Wherever /log reports a
// loss, a fair stream therefore reads what is left of that range.
import {
  Backlog,
  KEPT_CHARACTERS,
  QUIET_EVENTS,
  countCharacters,
  entryOf,
  findRapidRun,
  isInRapidRun,
  joinRun,
} from './backlog.js'
import {busPath, elementsOf, request, t, today} from './page.js'

export const SCAN_EVENTS = 1000 // in one request of a search
export const SCAN_REQUESTS = 100 // before a search waits for another click; covers a default ring

async function readLog(bus, query) {
  const text = await request(`${busPath(bus)}/log`, query)
  const page = JSON.parse(text)
  const entries = elementsOf(text).map((envelope, index) =>
    entryOf(bus, page.events[index], envelope),
  )
  return {...page, entries}
}

async function readReserve(bus, query) {
  const stream = await request(`${busPath(bus)}/events`, {...query, fair: 1})
  const entries = []
  for (const line of stream.split('\n').filter(line => line.startsWith('data: '))) {
    // In a fair stream, `id` is a position, and the id of the event is `seq`.
    const text = line.slice('data: '.length).replace(/^\{"id":\d+,"seq":/, '{"id":')
    const event = JSON.parse(text)
    if (event.id) entries.push(entryOf(bus, event, text))
    else if (event.type === 'closed' && event.data.reason !== 'end')
      throw new Error(event.data.message ?? t('The search was interrupted'))
  }
  return entries.sort((a, b) => a.id - b.id)
}

// Resolves to a Backlog of the matches among about `count` events below `floor`. `filter` has the
// function `passes`, and may have a `topic` pattern. Once `signal` is aborted, the result is partial.
export async function readBelow(bus, floor, count, {passes, topic}, signal) {
  const query = topic ? {topic} : {}
  const [found, runs] = [new Backlog(), new Map()]
  const keep = (backlog, entries) =>
    entries.filter(passes).forEach(entry => backlog.add(joinRun(runs, entry)))
  let [start, seen, hasLoss] = [{last: count}, 0, false]
  while (start && !signal.aborted) {
    const {entries, next, more, truncated} = await readLog(bus, {...query, ...start, before: floor})
    found.floor ??= entries[0]?.id ?? null
    keep(found, entries)
    seen += entries.length
    hasLoss ||= truncated
    start = more && {after: next}
  }
  // The history goes on, or the backlog may have had to drop some of it.
  if (seen >= count || found.characters >= KEPT_CHARACTERS / 2) return found
  if (!hasLoss) return Object.assign(found, {floor: 0})
  // The reserve is left to the next call, because a bus at its subscriber limit refuses the stream.
  if (seen > 0) return found
  const reserve = new Backlog(0)
  keep(reserve, await readReserve(bus, {...query, after: 0, before: floor}))
  return reserve
}

// Resolves to about `count` `entries` from `start` on, which has `after` or `since`. The result also
// has the id up to which the bus was read, whether it has `more`, and whether events were lost.
export async function readFrom(bus, start, count, topic) {
  const query = {...start, ...(topic && {topic})}
  const {entries, next, more, gaps, truncated} = await readLog(bus, {...query, limit: count})
  if (gaps[0]?.reason === 'unknown_position')
    return {entries: [], ceiling: start.after, more: false}
  const ceiling = parseInt(next)
  const hasLoss = truncated || gaps.length > 0
  const reserve = hasLoss
    ? await readReserve(bus, {...query, before: entries[0]?.id ?? ceiling + 1})
    : []
  return {entries: [...reserve, ...entries], ceiling, more, hasLoss}
}

// Resolves to the newest `quiet` events below `floor`, which belong to no rapid run, oldest first.
// The result also has those runs as `floods`, and the id that it has `reached` if it has given up.
export async function findQuiet(bus, floor, signal) {
  const [runs, floods] = [new Map(), new Set()]
  let [quiet, characters] = [[], 0]
  for (let requests = 0; requests < SCAN_REQUESTS && floor > 1 && !signal.aborted; requests++) {
    const older = await readBelow(bus, floor, SCAN_EVENTS, {passes: () => true}, signal)
    // A run can continue in the next request, so the earlier candidates are judged again.
    quiet = [...quiet, ...older.entries.reverse().map(entry => joinRun(runs, entry))].filter(
      entry => !isInRapidRun(entry),
    )
    for (const run of older.entries.map(findRapidRun)) if (run) floods.add(run)
    floor = older.floor
    characters += countCharacters(older.entries)
    if (quiet.length >= QUIET_EVENTS || characters > 2 * KEPT_CHARACTERS) break
  }
  const reached = floor > 1 && quiet.length < QUIET_EVENTS && floor
  return {quiet: quiet.reverse(), floods: [...floods], reached}
}

export const TARGET_HELP = t(
  'Enter an id such as #123, a local time such as 18:00 or 2026-12-24 18:00, or how long ago, such as 30s, 10m, 2h or 1d',
)

// Returns the `start` for readFrom(), and the `id` if `text` names one. headwayd does not know the
// time zone of the browser, so local times are converted here.
export function parseTarget(text) {
  if (/^#?\d{1,15}$/.test(text)) {
    const id = Math.max(1, text.replace('#', ''))
    return {id, start: {after: id - 1}}
  }
  if (/^-?(\d+ ?[a-z]+ ?)+$|^@\d+$/i.test(text)) return {start: {since: text}}
  const parts = text && text.match(/^(\d{4}-\d\d-\d\d)?[ T]?(?:(\d\d?)(:\d\d.*))?$/)
  const [, day, hour = '', rest = ':00'] = parts || []
  const time = new Date(parts ? `${day ?? today()}T${hour.padStart(2, '0')}${rest}` : NaN)
  if (Number.isNaN(time.getTime())) throw new Error(TARGET_HELP)
  // A time without a date means the last time that the clock showed it.
  if (!day && time > Date.now()) time.setDate(time.getDate() - 1)
  return {start: {since: `@${Math.max(0, time) / 1000}`}}
}
