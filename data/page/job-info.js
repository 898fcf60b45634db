// SPDX-License-Identifier: LGPL-2.1-or-later
// How the page reads jobs, and what its list, its dialog and its questions say about one.
import {
  GERMAN,
  PAGE_REQUESTS,
  busPath,
  dayOrClock,
  elementsOf,
  join,
  membersOf,
  request,
  t,
  write,
} from './page.js'
import {RUN_GROUP, formatDuration, isHeldCommand, startTimeOf} from './schedule.js'

/**
 * A `JobStatus` of the HTTP API. `texts` has the JSON text of each member, and `group` is null on a
 * bus without a group.
 * @typedef {{id: number, group: ?string, state: string, texts: Record<string, string>} & Record<string, any>} Job
 */
/** @typedef {'retry' | 'cancel'} Action */
/** @typedef {[word: string, tone: string]} Badge */

const STUCK_MS = 10 * 60 * 1000

Object.assign(GERMAN, {
  'No worker is there. After a retry, start one with: headway run --resume':
    'Es ist kein Worker da. Nach dem Wiederholen starten Sie einen mit: headway run --resume',
  'waiting': 'wartet',
  'running': 'läuft',
  'retrying': 'wiederholt',
  'postponed': 'aufgeschoben',
  'priority %': 'Priorität %',
  'failed': 'gescheitert',
  'done': 'erledigt',
  'cancelled': 'abgebrochen',
  'cancelling': 'bricht ab',
  'unknown': 'unbekannt',
  'Discard': 'Verwerfen',
  'no progress for %': 'seit % kein Fortschritt',
  'waits until %': 'wartet bis %',
  'runs after %': 'läuft nach %',
})

/** @type {Record<string, Badge>} */
export const STATES = {
  waiting: [t('waiting'), 'good'],
  running: [t('running'), 'good'],
  retrying: [t('retrying'), 'warn'],
  postponed: [t('postponed'), 'good'],
  failed: [t('failed'), 'bad'],
  done: [t('done'), 'good'],
  cancelled: [t('cancelled'), 'warn'],
  cancelling: [t('cancelling'), 'warn'],
  unknown: [t('unknown'), 'warn'],
}

export const RETRIABLE = ['retrying', 'failed']
export const UNFINISHED = ['waiting', 'running', 'retrying']
export const FINISHED = ['done', 'cancelled']

// --- Reading ---

/**
 * @param {string} bus
 * @param {object} query
 * @returns {Promise<{jobs: Job[], next: string, more: boolean}>}
 */
export async function fetchJobs(bus, query) {
  const text = await request(`${busPath(bus)}/jobs`, query)
  const page = JSON.parse(text)
  elementsOf(text).forEach((job, index) => {
    page.jobs[index].texts = membersOf(job)
  })
  return page
}

/**
 * Passes the jobs that `query` selects to `take`, page by page.
 * @param {string} bus
 * @param {object} query
 * @param {(jobs: Job[]) => void} take
 * @returns {Promise<boolean>} whether more are left
 */
export async function scanJobs(bus, query, take) {
  let page = {next: 0, more: true}
  for (let count = 0; page.more && count < PAGE_REQUESTS; count++) {
    page = await fetchJobs(bus, {...query, after: page.next})
    take(page.jobs)
  }
  return page.more
}

/**
 * @param {string} bus
 * @param {number[]} ids of events
 * @param {string} [group] without it, the jobs of every group
 * @returns {Promise<Job[]>}
 */
export async function fetchByIds(bus, ids, group) {
  const jobs = []
  await scanJobs(bus, {id: ids, ...(group && {group})}, page => jobs.push(...page))
  return jobs
}

/** @param {Job} job */
export const keyOf = job => `${job.id} ${job.group}`

// --- Words ---

/**
 * @param {HTMLElement} element
 * @param {Badge} [badge]
 */
export function showBadge(element, [word, tone] = ['', 'good']) {
  write(element, word)
  element.dataset.tone = tone
}

/** @param {number} since */
export const formatAge = since => (Number.isFinite(since) ? formatDuration(Date.now() - since) : '')
/** @param {number} ms */
export const formatTime = ms => dayOrClock(ms).split('.')[0]
/** @param {string} [text] */
// eslint-disable-next-line no-control-regex
export const withoutColours = text => text?.replace(/\x1b\[[0-9;]*[mK]/g, '')

/** @param {Job} job */
export const stateOf = job =>
  STATES[job.cancelling ? 'cancelling' : job.postponed ? 'postponed' : job.state]
/** @param {Job} job */
export const priorityOf = job => job.priority && t('priority %', job.priority)
/** @param {Job} job */
export const topicOf = job => job.event?.topic ?? job.event?.type
/** @param {Job} job */
export const publishedAt = job =>
  Number.isFinite(job.event?._meta?.serverTimestamp) ? job.event._meta.serverTimestamp : undefined
/** @param {Job} job */
export const hasNextAttempt = job => job.retryAt && !isHeldCommand(job)

/**
 * The worker gives the reason for a command that it has postponed. Until a place is free, it has
 * not seen the command, so only the event tells what that waits for.
 * @param {Job} job
 */
export function describeHold(job) {
  if (job.group !== RUN_GROUP || job.state !== 'waiting') return ''
  const [at, after] = [startTimeOf(job), job.event?._meta?.after]
  const ids = Array.isArray(after) ? after.filter(Number.isInteger).map(id => `#${id}`) : []
  return join(
    at && t('waits until %', formatTime(at)),
    ids.length && t('runs after %', ids.join(', ')),
  )
}

/**
 * A command of `headway run` has no way to report progress.
 * @param {Job} job
 */
export function describeStall(job) {
  const since = job.progressAt ?? job.startedAt
  return (
    job.state === 'running' &&
    job.group !== RUN_GROUP &&
    Date.now() - since >= STUCK_MS &&
    t('no progress for %', formatAge(since))
  )
}

/**
 * The page cannot start the worker of `headway run`, as `headway retry` does.
 * @param {Job[]} jobs
 * @param {{name: string, workers: number}[]} groups
 */
export const adviseOnRetry = (jobs, groups) =>
  jobs.some(job => job.group === RUN_GROUP && RETRIABLE.includes(job.state)) &&
  groups.some(group => group.name === RUN_GROUP && group.workers === 0)
    ? t('No worker is there. After a retry, start one with: headway run --resume')
    : ''

// --- Buttons ---

/**
 * Whether `action` would change `job`. Only a group can change a job.
 * @param {Action} action
 * @param {Job} job
 */
export function appliesTo(action, job) {
  if (!job.group || job.cancelling) return false
  // The worker would only postpone a held command again.
  if (action === 'retry') return RETRIABLE.includes(job.state) && !isHeldCommand(job)
  return UNFINISHED.includes(job.state) || job.state === 'failed'
}

/**
 * Shows the buttons that apply to `job`, and hides the others.
 * @param {Job} job
 * @param {HTMLElement} retry
 * @param {HTMLElement} cancel
 * @param {string} cancelLabel
 */
export function showActions(job, retry, cancel, cancelLabel) {
  retry.hidden = !appliesTo('retry', job)
  cancel.hidden = !appliesTo('cancel', job)
  write(retry, t('Retry'))
  write(cancel, job.state === 'failed' ? t('Discard') : cancelLabel)
}
