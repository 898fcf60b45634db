// SPDX-License-Identifier: LGPL-2.1-or-later
// The events that the page keeps, and how rapid runs of them are folded into rows.
import {t} from './page.js'

export const KEPT_EVENTS = 5000
export const KEPT_CHARACTERS = 32e6
export const QUIET_EVENTS = 200 // kept in addition, when a flood pushes them out
const RUN_GAP_MS = 500 // at most, between two events of a run
const RUN_EVENTS = 10 // at least, in a run that is folded
const RUN_TOPICS = 50 // at least, in a run of several topics that is folded

export function entryOf(bus, {id, type, topic = type, principal = 'system', retain, _meta}, text) {
  // A publisher may put anything into _meta.
  const time = Number.isFinite(_meta?.serverTimestamp) ? _meta.serverTimestamp : Date.now()
  return {
    bus,
    id,
    type,
    topic,
    principal,
    retain,
    text,
    time,
    runKey: `${topic} ${retain} ${principal}`,
  }
}

// A run is a series of events of one principal and topic, and can be longer than a backlog. A flood
// may have a new topic for each event, so each new run also counts in a `wider` one, of the topics
// with the same first segment. In turn, that counts in one of all topics of the principal. So a
// quiet event stays apart from a flood of its own principal, if their first segments differ.
// A few topics that take turns start new runs all the time, but are no flood. So a wider run has
// the `recent` labels of its parts, and a part with one of those neither counts nor prolongs it.
const isRapid = run => run.count >= (run.level === 0 ? RUN_EVENTS : RUN_TOPICS)

function countInRun(runs, entry, level, part) {
  const label =
    level === 0 ? entry.topic : level === 1 ? `${entry.topic.split('.')[0]}.*` : t('many topics')
  const key = level === 0 ? entry.runKey : `${level} ${label} ${entry.retain} ${entry.principal}`
  let run = runs.get(key)
  if (!(Math.abs(entry.time - run?.time) <= RUN_GAP_MS)) {
    run = {
      key,
      label,
      level,
      count: 0,
      firstId: entry.id,
      lastId: entry.id,
      recent: level > 0 ? [] : null,
      wider: level < 2 ? countInRun(runs, entry, level + 1, label) : null,
    }
    runs.set(key, run)
  }
  if (run.recent?.includes(part)) return run
  if (run.recent?.push(part) >= RUN_TOPICS) run.recent.shift()
  run.count++
  run.time = entry.time
  return run
}

// The floods that are under way stay, or their last events would pass for quiet ones.
function forgetRuns(runs, time) {
  for (const [key, run] of runs)
    if (!isRapid(run) || Math.abs(time - run.time) > RUN_GAP_MS) runs.delete(key)
  if (runs.size > KEPT_EVENTS / 2) runs.clear()
}

// Counts `entry` in its runs, of which `runs` has the latest for each key. The entries may come
// oldest first or newest first.
export function joinRun(runs, entry) {
  if (runs.size > KEPT_EVENTS) forgetRuns(runs, entry.time)
  entry.run = countInRun(runs, entry, 0)
  for (let run = entry.run; run; run = run.wider) {
    run.firstId = Math.min(run.firstId, entry.id)
    run.lastId = Math.max(run.lastId, entry.id)
  }
  return entry
}

// Returns the widest rapid run of `entry`, or null.
export function findRapidRun(entry) {
  let found = null
  for (let run = entry.run; run; run = run.wider) if (isRapid(run)) found = run
  return found
}

const foldKeyOf = entry => findRapidRun(entry)?.key ?? entry.runKey

// The topic of a row, or what stands for its topics.
export const labelOf = row =>
  row.every(({topic}) => topic === row[0].topic) ? row[0].topic : findRapidRun(row[0]).label

export const isInRapidRun = entry => findRapidRun(entry) !== null
export const countCharacters = entries => entries.reduce((sum, {text}) => sum + text.length, 0)

// A Backlog keeps the newest entries. An entry is an event, or a note of the page, which has a tone.
export class Backlog {
  entries = []
  characters = 0
  quiet = [] // older entries that belong to no folded run
  leftOut = null // the newest older event that does
  floods = [] // the rapid runs that the search for quiet events has followed below `floor`
  ceiling = null // events with a higher id have not been looked at; null: the stream brings them

  // Events with an id below `floor` have not been looked at. 0: there are none; null: not known yet.
  constructor(floor = null) {
    this.floor = floor
  }

  get isOverfull() {
    return this.entries.length > KEPT_EVENTS || this.characters > KEPT_CHARACTERS
  }

  add(entry) {
    this.entries.push(entry)
    this.characters += entry.text.length
    while (this.isOverfull) {
      const dropped = this.entries.shift()
      this.characters -= dropped.text.length
      if (dropped.id) this.floor = dropped.id + 1
      if (isInRapidRun(dropped)) this.leftOut = dropped
      else this.keepQuiet([...this.quiet, dropped])
    }
  }

  keepQuiet(entries) {
    this.quiet = entries.slice(-QUIET_EVENTS)
    while (countCharacters(this.quiet) > KEPT_CHARACTERS / 4) this.quiet.shift()
  }

  // Adds those of the quiet events `older` that precede all that this backlog has looked at.
  prependQuiet(older, leftOut, floods) {
    const floor = Math.min(this.floor, this.quiet.find(({id}) => id)?.id ?? Infinity)
    this.keepQuiet([...older.filter(({id}) => id < floor), ...this.quiet])
    this.leftOut ??= leftOut
    this.floods = floods.filter(run => run.firstId < this.floor && run.lastId >= this.floor)
  }

  // The newest entries make room.
  prepend(older) {
    this.entries = [...older.entries, ...this.entries]
    this.characters += older.characters
    this.floor = older.floor
    this.quiet = this.quiet.filter(({id}) => !(id >= older.entries[0]?.id))
    while (this.isOverfull) {
      const dropped = this.entries.pop()
      this.characters -= dropped.text.length
      if (dropped.id) this.ceiling = dropped.id - 1
    }
  }

  filter(test) {
    const copy = Object.assign(new Backlog(this.floor), {
      quiet: this.quiet.filter(test),
      leftOut: this.leftOut,
      floods: this.floods,
    })
    for (const entry of this.entries.filter(test)) copy.add(entry)
    return copy
  }

  // Whether the run of the folded `row` is known to go on beyond an end of this backlog.
  isPartial(row) {
    const [first, last, key] = [row[0], row.at(-1), foldKeyOf(row[0])]
    const runs = [findRapidRun(first), findRapidRun(last), ...this.floods].filter(
      run => run?.key === key && run.firstId <= last.id && run.lastId >= first.id,
    )
    // A quiet event splits a run into several rows, of which only the outermost lack something.
    const hasKey = entry => foldKeyOf(entry) === key
    if (runs.some(run => run.firstId < this.floor) && this.entries.find(hasKey) === first)
      return true
    const ceiling = this.ceiling ?? Infinity
    return runs.some(run => run.lastId > ceiling) && this.entries.findLast(hasKey) === last
  }

  // The rows, newest first. Each is an array of one entry, or of a folded run.
  // A run whose newest entry is in the set `unfolded` has a row for each entry.
  toRows(unfolded) {
    const rows = this.quiet.map(entry => [entry])
    if (rows.length > 0 && this.leftOut)
      rows.push([
        {time: this.leftOut.time, text: t('Below this row, rapid runs are left out'), tone: 'good'},
      ])
    const sections = splitSections(this.entries)
    return [...rows, ...sections.flatMap(section => foldSection(section, unfolded))].reverse()
  }
}

// Splits the entries before each one that continues no run. Floods that interleave thus share a
// section.
function splitSections(entries) {
  const [sections, times] = [[], new Map()]
  for (const entry of entries) {
    const key = foldKeyOf(entry)
    if (entry.tone || !(entry.time - times.get(key) <= RUN_GAP_MS)) sections.push([])
    sections.at(-1).push(entry)
    times.set(key, entry.time)
  }
  return sections
}

// Runs that overlap are sorted by name, or their rows would swap places with each event.
function compareRuns(a, b) {
  if (a[0].id > b.at(-1).id || b[0].id > a.at(-1).id) return a[0].id - b[0].id
  return foldKeyOf(a[0]).localeCompare(foldKeyOf(b[0]))
}

function foldSection(entries, unfolded) {
  const runs = new Map()
  for (const entry of entries) {
    const key = foldKeyOf(entry)
    if (!runs.has(key)) runs.set(key, [])
    runs.get(key).push(entry)
  }
  const isFolded = run => run.length >= RUN_EVENTS && !unfolded?.has(run.at(-1))
  return [
    ...entries.filter(entry => !isFolded(runs.get(foldKeyOf(entry)))).map(entry => [entry]),
    ...[...runs.values()].filter(isFolded).sort(compareRuns),
  ]
}
