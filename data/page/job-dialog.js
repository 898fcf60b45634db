// SPDX-License-Identifier: LGPL-2.1-or-later
// The dialog of one job. It is open while the address names a job.
import {changeChosen} from './job-actions.js'
import {
  FINISHED,
  adviseOnRetry,
  describeHold,
  describeStall,
  fetchByIds,
  formatTime,
  hasNextAttempt,
  priorityOf,
  publishedAt,
  showActions,
  showBadge,
  stateOf,
  topicOf,
  withoutColours,
} from './job-info.js'
import {
  $,
  GERMAN,
  address,
  clone,
  dataOf,
  explain,
  join,
  navigate,
  showEnvelope,
  t,
  updates,
  write,
} from './page.js'
import {placeRows} from './rows.js'
import {RUN_GROUP, formatDuration} from './schedule.js'

/** @import {Action, Job} from './job-info.js' */
/**
 * @typedef {object} Wanted what the address asks for
 * @property {string} name as in the address
 * @property {string} bus
 * @property {number} id
 * @property {string} onlyGroup
 * @property {string} [group] whose job is shown
 * @property {number} turn the number of the latest request
 * @property {Job} [job] as it is shown
 * @property {boolean} [isFinished] in every group
 */

Object.assign(GERMAN, {
  'This event is not a job': 'Dieses Ereignis ist kein Auftrag',
  'Attempts': 'Versuche',
  'attempts: %': 'Versuche: %',
  'published %': 'gesendet %',
  'started %': 'gestartet %',
  'finished %': 'beendet %',
  'next attempt %': 'nächster Versuch %',
  'The result is no longer stored': 'Das Ergebnis ist nicht mehr gespeichert',
})

const WORST_FIRST = ['failed', 'retrying', 'running', 'waiting', 'unknown', 'cancelled', 'done']

let chosenBus = null
let groups = []
/** @type {?Wanted} */
let opened = null

const showAdvice = () =>
  write($('job-advice'), adviseOnRetry(opened?.job ? [opened.job] : [], groups))

/**
 * Shows `text` if there is one, and otherwise `json`.
 * @param {string} id
 * @param {?string} json
 * @param {string | false} [text]
 */
function showSection(id, json, text) {
  $(id).parentElement.hidden = !text && !json
  if (text) write($(id), text)
  else showEnvelope($(id), json ?? '')
}

/** @param {Record<string, any>} attempt of the `history` of a job */
const describeAttempt = ({attempt, startedAt, durationMs, worker, outcome, reason}) =>
  join(
    `#${attempt}`,
    stateOf({state: outcome})[0],
    startedAt && t('started %', formatTime(startedAt)),
    startedAt && (durationMs < 10000 ? `${durationMs} ms` : formatDuration(durationMs)),
    worker,
  ) + (reason ? `\n${withoutColours(reason).replace(/^/gm, '  ')}` : '')

/**
 * @param {Job} job
 * @param {string} bus
 */
function drawJob(job, bus) {
  const {texts} = job
  const [published, time] = [publishedAt(job), formatTime]
  // A result that is a string may be the output of a command, with many lines.
  const output = job.resultExpired
    ? t('The result is no longer stored')
    : typeof job.result === 'string' && job.result
  write($('job-title'), join(topicOf(job), `#${job.id}`))
  showBadge($('job-state'), stateOf(job))
  write(
    $('job-facts'),
    join(
      job.group,
      priorityOf(job),
      job.attempts && t('attempts: %', job.attempts),
      job.worker,
      describeStall(job),
      published && t('published %', time(published)),
      job.startedAt && t('started %', time(job.startedAt)),
      describeHold(job),
      hasNextAttempt(job) && t('next attempt %', time(job.retryAt)),
      job.finishedAt && t('finished %', time(job.finishedAt)),
    ),
  )
  showSection('job-data', texts.event && dataOf(texts.event))
  showSection('job-progress', texts.progress)
  showSection('job-reason', null, withoutColours(job.reason))
  showSection('job-stack', null, withoutColours(job.stack))
  showSection('job-history', null, job.history?.map(describeAttempt).join('\n'))
  showSection(
    'job-output',
    null,
    job.group === RUN_GROUP &&
      job.state !== 'waiting' &&
      `headway output ${bus} ${job.id}\nheadway jobs ${bus} ${job.id}`,
  )
  showSection('job-result', texts.result, output)
  showActions(job, $('retry-job'), $('cancel-job'), t('Cancel job'))
}

/**
 * An event has a job in each group. The buttons show their states, and choose one for the dialog.
 * @param {Job[]} jobs
 * @param {Wanted} wanted
 */
function drawJobGroups(jobs, wanted) {
  const list = $('job-groups')
  const old = new Map([...list.children].map(item => [item.group, item]))
  list.hidden = jobs.length < 2
  const items = jobs.map(job => {
    const item = Object.assign(old.get(job.group) ?? clone('job-group'), {group: job.group})
    const button = item.firstChild
    write(button.firstChild, job.group ?? '')
    showBadge(button.lastChild, stateOf(job))
    button.setAttribute('aria-pressed', job.group === wanted.group)
    button.onclick = () => {
      wanted.group = job.group
      drawOpened(jobs, wanted)
    }
    return item
  })
  placeRows(list, items)
}

/**
 * Unless a group is chosen, the dialog shows the job that most needs attention.
 * @param {Job[]} jobs
 * @param {Wanted} wanted
 */
function drawOpened(jobs, wanted) {
  const rank = job => WORST_FIRST.indexOf(job.state)
  const job =
    jobs.find(each => each.group === wanted.group) ??
    jobs.reduce((worst, each) => (rank(each) < rank(worst) ? each : worst))
  const isFinished = jobs.every(each => FINISHED.includes(each.state))
  Object.assign(wanted, {group: job.group, job, isFinished})
  drawJob(job, wanted.bus)
  drawJobGroups(jobs, wanted)
  showAdvice()
}

/**
 * @param {Wanted} wanted
 * @returns {Promise<boolean>} whether the dialog is still meant for that job
 */
async function loadJob(wanted) {
  const turn = ++wanted.turn
  const jobs = await fetchByIds(wanted.bus, [wanted.id], wanted.onlyGroup)
  if (jobs.length === 0)
    throw Object.assign(new Error(t('This event is not a job')), {code: 'not_found'})
  if (wanted !== opened || turn !== wanted.turn) return false
  drawOpened(jobs, wanted)
  return true
}

/** @param {Error} error */
function closeJob(error) {
  navigate({job: ''}, true)
  write($('jobs-refusal'), explain(error))
}

// The dialog outlasts an outage, which the header reports, but not its job.
function reloadJob() {
  const wanted = opened
  if (!wanted || !$('job').open) return
  loadJob(wanted).catch(error =>
    error.code && wanted === opened ? closeJob(error) : explain(error),
  )
}

// In the address, a job is its id, followed by a dot and a group if only that is meant.
async function showJob() {
  const {bus, job: name} = address()
  if ((opened?.name === name && opened?.bus === bus) || bus !== chosenBus) return
  const onlyGroup = name?.replace(/^\d*\.?/, '')
  const group = onlyGroup || address().group
  opened = name && {name, bus, id: parseInt(name), onlyGroup, group, turn: 0}
  if (!name) return $('job').close()
  for (const each of ['job-outcome', 'job-refusal', 'jobs-refusal']) write($(each), '')
  const wanted = opened
  try {
    if ((await loadJob(wanted)) && !$('job').open) $('job').showModal()
  } catch (error) {
    if (wanted === opened) closeJob(error)
  }
}

/**
 * @param {number} id
 * @param {?string} [group]
 */
export const openJob = (id, group) => navigate({job: group ? `${id}.${group}` : `${id}`})

/**
 * The dialog covers the outcome above the list, so it repeats that for as long as it is open.
 * @param {Action} action
 */
function changeOpened(action) {
  const wanted = opened
  changeChosen(action, wanted.bus, [wanted.job], (status, refusal) => {
    if (wanted !== opened) return
    write($('job-outcome'), status)
    write($('job-refusal'), refusal)
  })
}

$('retry-job').onclick = () => changeOpened('retry')
$('cancel-job').onclick = () => changeOpened('cancel')
$('job').onclose = () => $('job').open || navigate({job: ''}, true)

updates.addEventListener('change', async () => {
  if (!opened || !$('job').open) return
  await loadJob(opened).catch(explain)
  if ($('job').open && !$('job').querySelector(':focus:not([hidden])') && !$('confirm').open)
    $('job').querySelector('[autofocus]').focus()
})

updates.addEventListener('round', () => opened?.isFinished || reloadJob())
updates.addEventListener('address', showJob)
updates.addEventListener('gone', () => $('job').close())

updates.addEventListener('bus', ({detail: {bus}}) => {
  if (bus !== chosenBus) {
    groups = []
    if (address().bus !== bus) $('job').close()
  }
  chosenBus = bus
  showJob()
})

updates.addEventListener('groups', ({detail}) => {
  if (detail.length < groups.length) reloadJob()
  groups = detail
  showAdvice()
})
