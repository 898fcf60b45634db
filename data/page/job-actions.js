// SPDX-License-Identifier: LGPL-2.1-or-later
// Retrying, cancelling and removing: the questions, the requests and their outcomes.
// A change is sent for exactly the jobs that its question has named or counted. `updates` gets the
// event `change` after each, with its `jobs` and the element that had the `focus`.
import {RETRIABLE, UNFINISHED, appliesTo, fetchByIds, keyOf, scanJobs, stateOf} from './job-info.js'
import {
  $,
  GERMAN,
  address,
  announce,
  busPath,
  explain,
  join,
  navigate,
  notify,
  number,
  request,
  t,
  updates,
  write,
} from './page.js'
import {cancelEvent, runEvent, describeEntry} from './schedule.js'

/** @import {Action, Job} from './job-info.js' */
/** @typedef {{bus: string, state: string, group?: string, patterns?: string[]}} View */
/** @typedef {(status: string, refusal: string) => void} Echo shows a change in a second place */

const SELECTOR_IDS = 4096 // the most that headwayd accepts in one request
const NAMED_JOBS = 5 // in the outcome of a change
const LOOKUP_JOBS = 200 // whose ids fit into a URL

Object.assign(GERMAN, {
  'Cancel job': 'Auftrag abbrechen',
  'Publish a copy of this now? The schedule does not change.':
    'Jetzt eine Kopie davon senden? Der Zeitplan ändert sich nicht.',
  'Published as #%': 'Gesendet als #%',
  'Retry all': 'Alle wiederholen',
  'Cancel all': 'Alle abbrechen',
  'Discard all': 'Alle verwerfen',
  'Retry all failed jobs of % that match, % in total?':
    'Alle passenden gescheiterten Aufträge von % wiederholen, insgesamt %?',
  'Retry all retrying jobs of % that match, % in total? This ends their delay.':
    'Alle passenden Aufträge von % wiederholen, die auf einen neuen Versuch warten, insgesamt %? Das beendet ihre Wartezeit.',
  'Retry all failed and retrying jobs of % that match, % in total?':
    'Alle passenden Aufträge von % wiederholen, die gescheitert sind oder auf einen neuen Versuch warten, insgesamt %?',
  'Cancel all waiting jobs of % that match, % in total?':
    'Alle passenden wartenden Aufträge von % abbrechen, insgesamt %?',
  'Cancel all running jobs of % that match, % in total?':
    'Alle passenden laufenden Aufträge von % abbrechen, insgesamt %?',
  'Cancel all retrying jobs of % that match, % in total?':
    'Alle passenden Aufträge von % abbrechen, die auf einen neuen Versuch warten, insgesamt %?',
  'Cancel all unfinished jobs of % that match, % in total?':
    'Alle passenden unerledigten Aufträge von % abbrechen, insgesamt %?',
  'Discard all failed jobs of % that match, % in total? This cannot be undone.':
    'Alle passenden gescheiterten Aufträge von % verwerfen, insgesamt %? Das lässt sich nicht rückgängig machen.',
  'The search stopped at this number. Repeat the action for the remaining jobs.':
    'Die Suche endete bei dieser Zahl. Wiederholen Sie die Aktion für die übrigen Aufträge.',
  '% of %': '% von %',
  'Cancel this job? This cannot be undone.':
    'Diesen Auftrag abbrechen? Das lässt sich nicht rückgängig machen.',
  'Discard failed jobs? This cannot be undone.':
    'Gescheiterte Aufträge verwerfen? Das lässt sich nicht rückgängig machen.',
  'Cancel the unfinished jobs and discard the failed ones? This cannot be undone.':
    'Die unerledigten Aufträge abbrechen und die gescheiterten verwerfen? Das lässt sich nicht rückgängig machen.',
  'to cancel: %': 'abzubrechen: %',
  'to discard: %': 'zu verwerfen: %',
  'Cancel and discard': 'Abbrechen und verwerfen',
  'Remove this from the schedule? This cannot be undone.':
    'Aus dem Zeitplan entfernen? Das lässt sich nicht rückgängig machen.',
  'Removed from the schedule: %': 'Aus dem Zeitplan entfernt: %',
  'Jobs queued again: %': 'Erneut eingereihte Aufträge: %',
  'Jobs cancelled: %': 'Abgebrochene Aufträge: %',
  'Jobs discarded: %': 'Verworfene Aufträge: %',
  'Jobs cancelled or discarded: %': 'Abgebrochene oder verworfene Aufträge: %',
  'skipped: %': 'übersprungen: %',
  'Nothing was removed, because this is no longer waiting on the schedule':
    'Nichts wurde entfernt, weil dies nicht mehr im Zeitplan wartet',
  'None of the matching jobs can be retried':
    'Keiner der passenden Aufträge lässt sich wiederholen',
  'None of the matching jobs can be cancelled':
    'Keiner der passenden Aufträge lässt sich abbrechen',
  'Counting…': 'Zählung läuft …',
  'Waiting for headwayd…': 'Warten auf headwayd …',
})

// The question before a change of all jobs that match. A tab has the buttons that have one here.
const QUESTIONS = {
  retry: {
    failed: (...values) => t('Retry all failed jobs of % that match, % in total?', ...values),
    retrying: (...values) =>
      t('Retry all retrying jobs of % that match, % in total? This ends their delay.', ...values),
    all: (...values) =>
      t('Retry all failed and retrying jobs of % that match, % in total?', ...values),
  },
  cancel: {
    waiting: (...values) => t('Cancel all waiting jobs of % that match, % in total?', ...values),
    running: (...values) => t('Cancel all running jobs of % that match, % in total?', ...values),
    retrying: (...values) => t('Cancel all retrying jobs of % that match, % in total?', ...values),
    all: (...values) => t('Cancel all unfinished jobs of % that match, % in total?', ...values),
    failed: (...values) =>
      t('Discard all failed jobs of % that match, % in total? This cannot be undone.', ...values),
  },
}

const underWay = new Set() // a name for each change, so that a second click does not repeat it
let counting = null // the latest count before a question

// --- Outcomes ---

/**
 * Shows a status or a refusal above the list, or as a notice if the user has left that list.
 * @param {string} bus
 * @param {string} status
 * @param {string} [refusal]
 * @param {unknown} [subject] of the notice
 */
function showOutcome(bus, status, refusal = '', subject = `count ${bus}`) {
  const isThere = address().bus === bus && $('jobs').checkVisibility()
  if (address().bus === bus) {
    write($('outcome'), status)
    write($('jobs-refusal'), refusal)
  }
  notify(subject, isThere ? '' : `${bus}: ${join(refusal, status)}`, refusal ? 'bad' : 'good')
}

/**
 * @param {Job[]} jobs
 * @param {(job: Job) => string} [describe]
 */
function nameJobs(jobs, describe = job => `#${job.id}`) {
  return [
    ...jobs.slice(0, NAMED_JOBS).map(describe),
    ...(jobs.length > NAMED_JOBS ? ['…'] : []),
  ].join(' ')
}

/**
 * headwayd skips a job that has changed its state, but answers only with a count. So this looks
 * for the jobs in a state to which `action` does not lead.
 * @param {Action} action
 * @param {string} bus
 * @param {Job[]} jobs
 * @param {number} count of those that were changed
 * @returns {Promise<Job[]>} the skipped jobs as they are now, or none if they cannot be told apart
 */
async function findSkipped(action, bus, jobs, count) {
  if (count >= jobs.length || jobs.length > LOOKUP_JOBS) return []
  const keys = new Set(jobs.map(keyOf))
  const found = await fetchByIds(bus, [...new Set(jobs.map(job => job.id))]).catch(() => [])
  const isChanged = job =>
    action === 'retry' ? job.state === 'waiting' : job.state === 'cancelled' || job.cancelling
  const skipped = found.filter(job => keys.has(keyOf(job)) && !isChanged(job))
  return skipped.length === jobs.length - count ? skipped : []
}

/**
 * @param {Action} action
 * @param {Job[]} jobs in the states that they had before
 * @param {string} amount
 */
function nameChange(action, jobs, amount) {
  if (action === 'retry') return t('Jobs queued again: %', amount)
  const failed = jobs.filter(job => job.state === 'failed')
  if (failed.length === 0) return t('Jobs cancelled: %', amount)
  if (failed.length === jobs.length) return t('Jobs discarded: %', amount)
  return t('Jobs cancelled or discarded: %', amount)
}

/**
 * @param {Action} action
 * @param {number} count
 * @param {Job[]} jobs among which `count` were changed
 * @param {Job[]} skipped
 * @param {Job[]} sent for which the change was requested
 */
function describeChange(action, count, jobs, skipped, sent) {
  const amount = count < jobs.length ? t('% of %', count, jobs.length) : number(count)
  const text = jobs.length > 0 ? `${amount} (${nameJobs(jobs)})` : amount
  return join(
    nameChange(action, jobs.length > 0 ? jobs : sent, text),
    skipped.length &&
      t(
        'skipped: %',
        nameJobs(skipped, job => `#${job.id} (${stateOf(job)[0]})`),
      ),
  )
}

// --- Requests ---

/**
 * @typedef {object} Change
 * @property {string} name
 * @property {(() => Promise<number>)[]} steps each resolves to the number of things that it changed
 * @property {(count: number) => string | Promise<string>} describe
 * @property {Job[]} [jobs]
 * @property {Echo} [echo]
 */

/**
 * @param {string} bus
 * @param {Change} change
 */
async function runChange(bus, {name, steps, describe, jobs = [], echo}) {
  const key = `${bus} ${name}`
  if (underWay.has(key)) return
  const focus = document.activeElement
  const subject = Symbol(key) // a later change of the same jobs gets its own notice
  const show = (status, refusal) => {
    showOutcome(bus, status, refusal, subject)
    echo?.(status, refusal)
  }
  let [count, refusal] = [0, '']
  underWay.add(key)
  show(t('Waiting for headwayd…'), '')
  try {
    for (const step of steps) count += await step()
  } catch (error) {
    refusal = explain(error)
  }
  show(count > 0 || !refusal ? await describe(count) : '', refusal)
  underWay.delete(key)
  announce('change', {jobs, focus})
}

/**
 * @param {Action} action
 * @param {string} bus
 * @param {object} selector
 * @returns {Promise<number>}
 */
const send = async (action, bus, selector) =>
  JSON.parse(await request(`${busPath(bus)}/jobs/${action}`, {}, selector)).count

/**
 * An event has a job in each group, so each selector has a group besides its ids.
 * @param {Job[]} jobs
 * @param {(job: Job) => object} conditionOf what must still hold when the request arrives
 */
function selectorsOf(jobs, conditionOf) {
  const selectors = new Map()
  for (const job of jobs) {
    const selector = {group: job.group, ...conditionOf(job)}
    const key = JSON.stringify(selector)
    if (!selectors.has(key)) selectors.set(key, {...selector, ids: []})
    selectors.get(key).ids.push(job.id)
  }
  return [...selectors.values()].flatMap(({ids, ...selector}) =>
    Array.from({length: Math.ceil(ids.length / SELECTOR_IDS)}, (_, index) => ({
      ...selector,
      ids: ids.slice(index * SELECTOR_IDS, (index + 1) * SELECTOR_IDS),
    })),
  )
}

/**
 * The states keep "Cancel" from discarding a job that has just failed, and the reverse.
 * @param {Action} action
 * @param {Job} job
 */
function conditionFor(action, {state}) {
  if (action === 'retry') return {states: RETRIABLE}
  return {states: state === 'failed' ? [state] : UNFINISHED}
}

/**
 * Changes those of `chosen` to which `action` applies.
 * @param {Action} action
 * @param {string} bus
 * @param {Job[]} chosen
 * @param {{conditionOf?: (job: Job) => object, echo?: Echo}} [options]
 */
function changeJobs(
  action,
  bus,
  chosen,
  {conditionOf = job => conditionFor(action, job), echo} = {},
) {
  const jobs = chosen.filter(job => appliesTo(action, job))
  return runChange(bus, {
    name: `${action} ${jobs.map(keyOf)}`,
    steps: selectorsOf(jobs, conditionOf).map(selector => () => send(action, bus, selector)),
    async describe(count) {
      const late = await findSkipped(action, bus, jobs, count)
      const lateKeys = new Set(late.map(keyOf))
      const skipped = [...late, ...chosen.filter(job => !appliesTo(action, job))]
      return describeChange(
        action,
        count,
        jobs.filter(job => !lateKeys.has(keyOf(job))),
        skipped,
        jobs,
      )
    },
    jobs: chosen,
    echo,
  })
}

// --- Questions ---

/**
 * @param {string} question
 * @param {string} subject
 * @param {string} label of the button that agrees
 * @param {() => void} act is called if the user agrees
 */
function ask(question, subject, label, act) {
  write($('question'), question)
  write($('question-filter'), subject)
  write($('confirmed'), label)
  $('confirmed').onclick = () => {
    // This returns the focus to the button that has asked.
    $('confirm').close()
    act()
  }
  $('confirm').showModal()
}

/**
 * Changes jobs that the user has picked. It asks first if that would discard one.
 * @param {Action} action
 * @param {string} bus
 * @param {Job[]} chosen
 * @param {Echo} [echo]
 */
export function changeChosen(action, bus, chosen, echo) {
  const act = () => changeJobs(action, bus, chosen, {echo})
  const ended = action === 'cancel' ? chosen.filter(job => appliesTo(action, job)) : []
  const listIds = test =>
    ended
      .filter(test)
      .map(job => `#${job.id}`)
      .join(' ')
  const discarded = listIds(job => job.state === 'failed')
  const cancelled = listIds(job => job.state !== 'failed')
  if (!discarded) act()
  else if (!cancelled)
    ask(t('Discard failed jobs? This cannot be undone.'), discarded, t('Discard'), act)
  else
    ask(
      t('Cancel the unfinished jobs and discard the failed ones? This cannot be undone.'),
      join(t('to cancel: %', cancelled), t('to discard: %', discarded)),
      t('Cancel and discard'),
      act,
    )
}

/**
 * No list holds still for a finger, so another row may have moved under it just before the tap.
 * @param {string} bus
 * @param {Job} job
 */
export function cancelTapped(bus, job) {
  ask(t('Cancel this job? This cannot be undone.'), `#${job.id}`, t('Cancel job'), () =>
    changeJobs('cancel', bus, [job]),
  )
}

/**
 * @param {Action} action
 * @param {string} tab
 * @returns {string} the label of the button for all matching jobs, or '' if the tab has none
 */
export function labelForAll(action, tab) {
  if (!QUESTIONS[action][tab]) return ''
  if (action === 'retry') return t('Retry all')
  return tab === 'failed' ? t('Discard all') : t('Cancel all')
}

/**
 * A postponed job has not failed and is not due yet, so only "Cancel all" on "All" includes it.
 * @param {Action} action
 * @param {string} tab
 * @returns {{states: string[], postponed?: boolean}[]}
 */
function conditionsForAll(action, tab) {
  const retrying = {states: ['retrying'], postponed: false}
  if (tab === 'all')
    return action === 'retry' ? [{states: ['failed']}, retrying] : [{states: UNFINISHED}]
  return [tab === 'retrying' ? retrying : {states: [tab]}]
}

/**
 * @param {Action} action
 * @param {View} view
 * @returns {Promise<{jobs: Job[], hasMore: boolean}>} each job has only what the change needs
 */
async function countMatching(action, {bus, state: tab, group, patterns}) {
  const jobs = new Map() // a job that fails again meanwhile is found twice
  let hasMore = false
  for (const condition of conditionsForAll(action, tab)) {
    const query = {
      state: condition.states.join(),
      ...(group && {group}),
      ...(patterns && {topic: patterns}),
      ...(condition.postponed === false && {postponed: 0}),
    }
    const take = page => {
      for (const job of page.filter(each => appliesTo(action, each)))
        jobs.set(keyOf(job), {id: job.id, group: job.group, state: job.state, condition})
    }
    if (await scanJobs(bus, query, take)) hasMore = true
  }
  return {jobs: [...jobs.values()], hasMore}
}

/**
 * More jobs may match by the time of the answer, so the change names those that were counted.
 * @param {Action} action
 * @param {View} view
 * @param {() => boolean} isShown whether the page still shows `view`
 */
export async function changeMatching(action, view, isShown) {
  const {bus, state: tab, group, patterns} = view
  showOutcome(bus, t('Counting…'))
  const count = (counting = countMatching(action, view).catch(error => ({refusal: explain(error)})))
  const {jobs, hasMore, refusal} = await count
  if (count !== counting) return
  if ($('outcome').textContent === t('Counting…')) write($('outcome'), '')
  if (!isShown() || document.querySelector('dialog[open]')) return
  if (refusal) return showOutcome(bus, '', refusal)
  if (jobs.length === 0 && !hasMore)
    return showOutcome(
      bus,
      action === 'retry'
        ? t('None of the matching jobs can be retried')
        : t('None of the matching jobs can be cancelled'),
    )
  const question = QUESTIONS[action][tab](bus, jobs.length)
  const rest = t('The search stopped at this number. Repeat the action for the remaining jobs.')
  ask(
    hasMore ? `${question} ${rest}` : question,
    join(group, patterns?.join(' ')),
    labelForAll(action, tab),
    () => {
      navigate({after: ''}, true)
      changeJobs(action, bus, jobs, {conditionOf: job => job.condition})
    },
  )
}

/**
 * @param {string} bus
 * @param {{job?: Job, position?: string}} entry of the schedule
 */
export function unschedule(bus, entry) {
  const {job, position} = entry
  // A postponed job that has become due has left the schedule, and may be running.
  const cancelJob = () =>
    send('cancel', bus, {group: job.group, ids: [job.id], states: ['retrying'], postponed: true})
  ask(
    t('Remove this from the schedule? This cannot be undone.'),
    describeEntry(entry),
    t('Remove'),
    () =>
      runChange(bus, {
        name: `remove ${job ? keyOf(job) : position}`,
        steps: [job ? cancelJob : () => cancelEvent(bus, entry)],
        describe: count =>
          count > 0
            ? t('Removed from the schedule: %', count)
            : t('Nothing was removed, because this is no longer waiting on the schedule'),
      }),
  )
}

/**
 * @param {string} bus
 * @param {{position: string, key?: string}} entry of the schedule
 */
export function runScheduled(bus, entry) {
  ask(
    t('Publish a copy of this now? The schedule does not change.'),
    describeEntry(entry),
    t('Run now'),
    () =>
      runChange(bus, {
        name: `run ${entry.position}`,
        steps: [() => runEvent(bus, entry)],
        describe: id => t('Published as #%', `${id}`),
      }),
  )
}

updates.addEventListener('gone', () => $('confirm').close())
