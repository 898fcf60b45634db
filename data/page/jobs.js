// SPDX-License-Identifier: LGPL-2.1-or-later
// The jobs of the live page: their card, and the view that replaces the events of the chosen bus.
// The address says what is shown, and a click only changes the address. page.js announces each
// round of reports.
// Jobs are requested only after a change has shown up there.
import {
  $,
  GERMAN,
  address,
  busPath,
  clone,
  countTrouble,
  dataOf,
  dayOrClock,
  drawCurve,
  elementsOf,
  elideCommonStart,
  explain,
  groupPath,
  join,
  membersOf,
  navigate,
  number,
  preferBus,
  request,
  showEnvelope,
  stateOfStore,
  t,
  updates,
  write,
} from './page.js'
import {clearRows, isHeld, placeRows} from './rows.js'
import {
  RUN_GROUP,
  cancelEvent,
  describeEntry,
  drawSchedule,
  formatDuration,
  isHeldCommand,
  loadSchedule,
  openEvent,
  startTimeOf,
} from './schedule.js'

const PAGE_JOBS = 50
const PAGE_REQUESTS = 20 // headwayd examines a bounded part of the log, so a response may be empty
const SELECTOR_IDS = 4096 // the most that headwayd accepts in one request
const NAMED_JOBS = 5 // in the outcome of a change
const TREND_ROUNDS = 120
const CELL_CHARACTERS = 400
const STUCK_MS = 10 * 60 * 1000
const RELOAD_MS = 5000
const WORKER_START_MS = 1000

Object.assign(GERMAN, {
  '% waiting with no worker': '% warten ohne Worker',
  'other buses: %': 'weitere Busse: %',
  'Commands are waiting without a worker. To start them, run: headway run --resume':
    'Befehle warten ohne Worker. Zum Starten: headway run --resume',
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
  'paused': 'pausiert',
  'at its limit': 'am Limit',
  'reports are stuck': 'Berichte stauen sich',
  'quota is full': 'Kontingent erschöpft',
  'Pause group': 'Gruppe pausieren',
  'Resume group': 'Gruppe fortsetzen',
  'All groups': 'Alle Gruppen',
  'peak %': 'Spitze %',
  'No jobs to show': 'Keine Aufträge vorhanden',
  'Jobs are listed once a worker has created a group':
    'Aufträge erscheinen hier, sobald ein Worker eine Gruppe angelegt hat',
  'This event is not a job': 'Dieses Ereignis ist kein Auftrag',
  'Cancel job': 'Auftrag abbrechen',
  'Discard': 'Verwerfen',
  'Select job %': 'Auftrag % auswählen',
  'Retry % selected': '% ausgewählte wiederholen',
  'Cancel % selected': '% ausgewählte abbrechen',
  'Discard % selected': '% ausgewählte verwerfen',
  'Retry all': 'Alle wiederholen',
  'Cancel all': 'Alle abbrechen',
  'Discard all': 'Alle verwerfen',
  'Retry all failed jobs of % that match, % in total?':
    'Alle passenden gescheiterten Aufträge von % wiederholen, insgesamt %?',
  'Retry all retrying jobs of % that match now, % in total?':
    'Alle passenden Aufträge von %, die auf einen neuen Versuch warten, jetzt wiederholen, insgesamt %?',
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
  'Remove this from the schedule? This cannot be undone.':
    'Aus dem Zeitplan entfernen? Das lässt sich nicht rückgängig machen.',
  'Removed from the schedule: %': 'Aus dem Zeitplan entfernt: %',
  'Nothing is scheduled': 'Nichts geplant',
  'Nothing matches so far; Next searches on': 'Bisher passt nichts; „Weiter“ sucht danach',
  'Jobs queued again: %': 'Erneut eingereihte Aufträge: %',
  'Jobs cancelled or discarded: %': 'Abgebrochene oder verworfene Aufträge: %',
  'Nothing matches up to #%; Next searches on': 'Bis #% passt nichts; „Weiter“ sucht danach',
  'attempts: %': 'Versuche: %',
  'stuck?': 'hängt?',
  'no progress for %': 'seit % kein Fortschritt',
  'published %': 'gesendet %',
  'started %': 'gestartet %',
  'finished %': 'beendet %',
  'next attempt %': 'nächster Versuch %',
  'waits until %': 'wartet bis %',
  'runs after %': 'läuft nach %',
  'The result is no longer stored': 'Das Ergebnis ist nicht mehr gespeichert',
})

// The word and the tone for each state, and for each reason why no job starts.
const STATES = {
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
const OBSTACLES = {
  'paused': [t('paused'), 'warn'],
  'no-worker': [t('no worker'), 'bad'],
  'max-running': [t('at its limit'), 'good'],
  'max-running-per-queue': [t('at its limit'), 'good'],
  'rate': [t('at its limit'), 'good'],
  'reports': [t('reports are stuck'), 'bad'],
  'quota': [t('quota is full'), 'bad'],
}

const RETRIABLE = ['retrying', 'failed']
const UNFINISHED = ['waiting', 'running', 'retrying']
const ALL_STATES = [...UNFINISHED, 'failed', 'done', 'cancelled', 'unknown']
const FINISHED = ['done', 'cancelled']
const WORST_FIRST = ['failed', 'retrying', 'running', 'waiting', 'unknown', 'cancelled', 'done']
const NEWEST_FIRST = ['failed', 'done', 'cancelled', 'all']

const tabs = [...$('tabs').children]
const counterOf = state => (state === 'running' ? 'inFlight' : state)

let report = null // of the chosen bus
let groups = []
let isRefused = false // the bus has groups, but the user may see none of them
let trends = new Map() // the last rounds of each bus
let hadTrouble = false // since the bus was chosen; the layout must not jump when the last dead letter is retried
let view = null // the selector and the position of the list on the screen
let earlier = [] // the positions of the pages before it, as far as this tab has seen them
let opened = null // the job in the dialog

function showBadge(element, [word, tone] = ['', 'good']) {
  write(element, word)
  element.dataset.tone = tone
}

async function fetchJobs(bus, query) {
  const text = await request(`${busPath(bus)}/jobs`, query)
  const page = JSON.parse(text)
  elementsOf(text).forEach((job, index) => {
    page.jobs[index].texts = membersOf(job)
  })
  return page
}

// Passes the jobs that `query` selects to `take`, page by page. Resolves to whether more are left.
async function scanJobs(bus, query, take) {
  let page = {next: 0, more: true}
  for (let count = 0; page.more && count < PAGE_REQUESTS; count++) {
    page = await fetchJobs(bus, {...query, after: page.next})
    take(page.jobs)
  }
  return page.more
}

// Resolves to the jobs of the events `ids`, in `group` or else in every group.
async function fetchByIds(bus, ids, group) {
  const jobs = []
  await scanJobs(bus, {id: ids, ...(group && {group})}, page => jobs.push(...page))
  return jobs
}

// --- The card and the charts ---

// The counter `retrying` includes postponed jobs, which have not failed.
const countRetries = counts => counts && counts.retrying - (counts.postponed ?? 0)

function showCard(reports) {
  const found = reports.filter(
    each =>
      each.trouble || countTrouble(each) || countRetries(each.jobs) || each.jobs?.pausedGroups,
  )
  const [worst] = found.sort((a, b) => countTrouble(b) - countTrouble(a))
  const {failed, withoutWorker, lost, pausedGroups} = worst?.jobs ?? {}
  const retrying = countRetries(worst?.jobs)
  const [, name, detail] = $('trouble').children
  $('trouble').hidden = !worst
  $('trouble').dataset.tone = !worst ? 'good' : countTrouble(worst) ? 'bad' : 'warn'
  $('trouble').onclick = () => preferBus(worst, {view: 'jobs'})
  write(name, worst?.bus ?? '')
  write(
    detail,
    join(
      worst?.trouble && stateOfStore(worst)[0],
      failed && t('% failed', failed),
      withoutWorker && t('% waiting with no worker', withoutWorker),
      lost && t('% lost', lost),
      retrying && t('% retrying', retrying),
      pausedGroups && t('paused'),
      found.length > 1 && t('other buses: %', found.length - 1),
    ),
  )
}

function extendTrends(reports) {
  trends = new Map(
    reports
      .filter(each => each.jobs)
      .map(({bus, jobs: {waiting, retrying, ...jobs}}) => {
        const done = jobs.done - jobs.discarded
        const [rounds, time] = [trends.get(bus) ?? [], performance.now()]
        const last = rounds.at(-1) ?? {done, time}
        // The sum falls when a group is deleted, and rounds may arrive in a burst.
        const throughput = Math.round(
          (Math.max(0, done - last.done) * 1000) / Math.max(1000, time - last.time),
        )
        return [
          bus,
          [...rounds, {backlog: waiting + retrying - jobs.postponed, throughput, done, time}].slice(
            -TREND_ROUNDS,
          ),
        ]
      }),
  )
}

function showTrends() {
  for (const id of ['backlog', 'throughput']) {
    const values = (trends.get(report.bus) ?? []).map(round => round[id])
    const peak = Math.max(0, ...values)
    write($(id).querySelector('b'), number(values.at(-1) ?? 0))
    write($(id).querySelector('small'), t('peak %', peak))
    drawCurve($(id).querySelector('svg'), Math.max(4, peak), values)
  }
}

// --- Groups ---

async function pauseGroup(bus, name, paused) {
  try {
    await request(groupPath(bus, name), {}, {paused}, 'PUT')
  } catch (error) {
    write($('jobs-refusal'), explain(error))
  }
}

// The page cannot start the worker of `headway run`, as `headway retry` does.
const adviseOnRetry = jobs =>
  jobs.some(job => job.group === RUN_GROUP && RETRIABLE.includes(job.state)) &&
  groups.some(group => group.name === RUN_GROUP && group.workers === 0)
    ? t('No worker is there. After a retry, start one with: headway run --resume')
    : ''

function showAdvice() {
  const needsResume = groups.some(
    group =>
      group.name === RUN_GROUP &&
      group.blocked === 'no-worker' &&
      group.oldestWaitingMs >= WORKER_START_MS,
  )
  write(
    $('jobs-advice'),
    needsResume
      ? t('Commands are waiting without a worker. To start them, run: headway run --resume')
      : adviseOnRetry(rows().map(row => row.job)),
  )
  write($('job-advice'), adviseOnRetry(opened ? [opened] : []))
}

function showGroups() {
  for (const item of $('groups').children) {
    const group = groups.find(each => item.dataset.key.endsWith(` ${each.name}`))
    if (item.children.length === 1) item.append($('group-tools').content.cloneNode(true))
    const [, badge, button] = item.children
    // A held list keeps the row of a deleted group, and pausing would create that group again.
    button.disabled = !group
    if (!group) continue
    // That commands wait for their turn is the purpose of their queue.
    const isBusy = group.name === RUN_GROUP && group.blocked === 'max-running'
    showBadge(badge, OBSTACLES[group.paused ? 'paused' : !isBusy && group.blocked])
    write(button, group.paused ? t('Resume group') : t('Pause group'))
    button.onclick = () => pauseGroup(report.bus, group.name, !group.paused)
  }
  showAdvice()
  // The filter can name a group that has been deleted.
  const names = [...new Set(['', ...groups.map(group => group.name), address().group ?? ''])]
  const choice = $('group')
  choice.hidden = groups.length < 2 && !address().group
  if (choice.length > 0 && `${names}` === `${[...choice.options].map(option => option.value)}`)
    return
  const chosen = address().group
  choice.replaceChildren(
    ...names.map(name => new Option(name || t('All groups'), name, false, name === chosen)),
  )
}

// --- The list ---

const formatAge = since => (Number.isFinite(since) ? formatDuration(Date.now() - since) : '')

const stateOf = job =>
  STATES[job.cancelling ? 'cancelling' : job.postponed ? 'postponed' : job.state]
const priorityOf = job => job.priority && t('priority %', job.priority)
const topicOf = job => job.event?.topic ?? job.event?.type
const publishedAt = job =>
  Number.isFinite(job.event?._meta?.serverTimestamp) ? job.event._meta.serverTimestamp : undefined

const formatTime = ms => dayOrClock(ms).split('.')[0]
// eslint-disable-next-line no-control-regex
const withoutColours = text => text?.replace(/\x1b\[[0-9;]*[mK]/g, '')

// A traceback names its exception last. Node.js names it above the stack trace.
function summarizeReason({reason = ''}) {
  const lines = withoutColours(reason)
    .trim()
    .split(/[\r\n]/)
  const trace = lines.at(-1).startsWith('Node.js v')
    ? lines.findIndex(line => line.startsWith('    at '))
    : 0
  return lines.at(Math.max(trace, 0) - 1)
}

const summarizeData = job =>
  !job.event
    ? ''
    : job.group === RUN_GROUP && typeof job.event.data === 'string'
      ? job.event.data
      : dataOf(job.texts.event, CELL_CHARACTERS)

// The worker gives the reason for a command that it has postponed. Until a place is free, it has
// not seen the command, so only the event tells what that waits for.
function describeHold(job, format) {
  if (job.group !== RUN_GROUP || job.state !== 'waiting') return ''
  const [at, after] = [startTimeOf(job), job.event?._meta?.after]
  const ids = Array.isArray(after) ? after.filter(Number.isInteger).map(id => `#${id}`) : []
  return join(at && t('waits until %', format(at)), ids.length && t('runs after %', ids.join(', ')))
}

const hasNextAttempt = job => job.retryAt && !isHeldCommand(job)

// A command of `headway run` has no way to report progress.
function describeStall(job) {
  const since = job.progressAt ?? job.startedAt
  return (
    job.state === 'running' &&
    job.group !== RUN_GROUP &&
    Date.now() - since >= STUCK_MS &&
    t('no progress for %', formatAge(since))
  )
}

// Shows the buttons that apply to `job`, and hides the others.
function showActions(job, retry, cancel, cancelLabel) {
  // The worker would only postpone a held command again.
  retry.hidden = !RETRIABLE.includes(job.state) || isHeldCommand(job)
  cancel.hidden =
    !job.group || job.cancelling || !(UNFINISHED.includes(job.state) || job.state === 'failed')
  write(retry, t('Retry'))
  write(cancel, job.state === 'failed' ? t('Discard') : cancelLabel)
}

function drawRow(row) {
  const {job} = row
  const [choice, id, what, state, age, actions] = row.children
  const [title, note] = what.children
  const percent = job.progress?.percent ?? job.progress
  const hasBar = typeof percent === 'number' && percent >= 0 && percent <= 100
  const stall = describeStall(job)
  const text = hasBar
    ? `${Math.round(percent)} %`
    : (job.texts.progress ?? job.texts.result ?? summarizeReason(job))
  choice.firstChild.setAttribute('aria-label', t('Select job %', `#${job.id}`))
  write(id.firstChild, `#${job.id}`)
  write(
    title.firstChild,
    join(groups.length > 1 && job.group, job.group !== RUN_GROUP && topicOf(job)),
  )
  write(title.lastChild, row.summary)
  Object.assign(note.firstChild, {hidden: !hasBar, value: hasBar ? percent : 0})
  note.firstChild.setAttribute('aria-label', t('Progress'))
  write(
    note.lastChild,
    join(
      stall,
      describeHold(job, formatTime),
      priorityOf(job),
      text.slice(0, CELL_CHARACTERS),
      job.worker,
      ...(hasNextAttempt(job)
        ? [
            job.attempts && t('attempts: %', job.attempts),
            t('next attempt %', formatTime(job.retryAt)),
          ]
        : []),
    ),
  )
  showBadge(state.firstChild, stall ? [t('stuck?'), 'warn'] : stateOf(job))
  write(age, formatAge(job.startedAt ?? job.finishedAt ?? publishedAt(job)))
  const focused = actions.querySelector(':focus')
  showActions(job, actions.lastChild, actions.firstChild, t('Cancel'))
  if (focused?.hidden) focusRow(row)
  row.classList.toggle('stuck', Boolean(stall))
  row.dataset.state = job.postponed ? 'postponed' : job.state
}

const rows = () => [...$('job-rows').children]
const boxOf = row => row.querySelector('input')
const selection = () =>
  rows()
    .filter(row => boxOf(row).checked)
    .map(row => row.job)

const keyOf = job => `${job.id} ${job.group}`

function focusRow(row) {
  const target = row?.querySelector('.open') ?? $('job-topic')
  target.focus()
}

// A row keeps its element, so that it keeps the focus and stays selected. A held list also keeps
// the rows of jobs that have left it, and `departed` has the present state of those.
function drawRows(jobs, departed = []) {
  const old = new Map(rows().map(row => [keyOf(row.job), row]))
  const summaries = elideCommonStart(jobs.map(summarizeData))
  for (const job of departed)
    if (old.has(keyOf(job))) drawRow(Object.assign(old.get(keyOf(job)), {job}))
  const wanted = jobs.map((job, index) =>
    Object.assign(old.get(keyOf(job)) ?? clone('job-row'), {job, summary: summaries[index]}),
  )
  wanted.forEach(drawRow)
  placeRows($('job-rows'), wanted)
  showTools()
  showAdvice()
}

// Resolves to the present state of the held rows that are not among `jobs`.
async function fetchDeparted(bus, jobs) {
  const keys = jobs.map(keyOf)
  const departed = rows()
    .map(row => row.job)
    .filter(job => !keys.includes(keyOf(job)) && !FINISHED.includes(job.state))
  if (departed.length === 0 || !isHeld($('job-rows'))) return []
  const found = await fetchByIds(bus, [...new Set(departed.map(job => job.id))])
  return departed.map(
    ({id, group, event, texts}) =>
      found.find(job => job.id === id && job.group === group) ?? {
        id,
        group,
        event,
        texts: {event: texts.event},
        state: 'unknown',
      },
  )
}

function clearLists() {
  clearRows($('job-rows'))
  clearRows($('schedule-rows'))
  showTools()
}

// A name also stands for the topics below it.
const patternsOf = topic =>
  topic && (topic.endsWith('*') ? [topic] : [topic.replace(/\.$/, ''), topic.replace(/\.?$/, '.*')])

// Resolves to a page of the jobs of `shown` that `selector` selects.
async function collectJobs(shown, selector, after = 0) {
  const {bus, group, patterns} = shown
  const jobs = []
  let page = {next: after, more: report.jobs?.groups > 0}
  for (
    let count = 0;
    shown === view && page.more && jobs.length < PAGE_JOBS && count < PAGE_REQUESTS;
    count++
  ) {
    const query = {
      ...selector,
      ...(group && {group}),
      ...(patterns && {topic: patterns}),
      after: page.next,
      limit: PAGE_JOBS - jobs.length,
    }
    page = await fetchJobs(bus, query)
    jobs.push(...page.jobs)
  }
  return {...page, jobs}
}

function loadPage(shown) {
  const {state, after} = shown
  if (state === 'scheduled')
    return loadSchedule(shown, position =>
      collectJobs(shown, {state: 'retrying', postponed: 1}, position),
    )
  const selector = {
    state: state === 'all' ? ALL_STATES.join() : state,
    ...(state === 'retrying' && {postponed: 0}),
    ...(NEWEST_FIRST.includes(state) && {order: 'newest'}),
  }
  return collectJobs(shown, selector, after)
}

async function loadRows(shown) {
  const page = await loadPage(shown)
  const departed = page.jobs && (await fetchDeparted(shown.bus, page.jobs))
  if (shown !== view) return
  if (page.entries) drawSchedule(page.entries)
  else drawRows(page.jobs, departed)
  write(
    $('no-jobs'),
    (page.entries ?? page.jobs).length > 0
      ? ''
      : page.entries
        ? page.more
          ? t('Nothing matches so far; Next searches on')
          : t('Nothing is scheduled')
        : page.more
          ? t('Nothing matches up to #%; Next searches on', `${parseInt(page.next)}`)
          : report.jobs?.groups === 0
            ? t('Jobs are listed once a worker has created a group')
            : t('No jobs to show'),
  )
  $('next-jobs').disabled = !page.more
  $('next-jobs').onclick = () => {
    earlier.push(shown.after ?? '')
    navigate({after: page.next})
  }
}

async function refreshRows(counts) {
  const shown = view
  // No counter changes with progress, an event that recurs, or a retry that fails again at once.
  // Finished jobs need a scan of the log, so they wait for their own counters.
  const key =
    shown.state === 'scheduled' || rows().some(row => row.job.state === 'running')
      ? performance.now()
      : JSON.stringify([
          FINISHED.includes(shown.state) ? counts[shown.state] : counts,
          report.jobs?.groups,
          groups.map(group => group.name),
          RETRIABLE.includes(shown.state) && Math.floor(performance.now() / RELOAD_MS),
        ])
  if (shown.isLoading || shown.key === key) return
  Object.assign(shown, {isLoading: true, key})
  try {
    await loadRows(shown)
  } catch (error) {
    shown.key = null
    // An error without a code is an outage, during which the last rows are still of use.
    if (shown === view && error.code) clearLists()
    if (shown === view) write($('no-jobs'), explain(error))
  }
  shown.isLoading = false
}

function turnTo(wanted) {
  const names = ['bus', 'state', 'group', 'topic', 'after']
  if (view && names.every(name => view[name] === wanted[name])) return
  view = {...wanted, patterns: patternsOf(wanted.topic)}
  $('confirm').close()
  if (earlier.includes(wanted.after ?? '')) earlier.length = earlier.indexOf(wanted.after ?? '')
  const hadFocus = $('job-list').querySelector('tbody :focus')
  clearLists()
  if (hadFocus) focusRow(null)
  $('schedule').hidden = wanted.state !== 'scheduled'
  $('job-table').hidden = !$('schedule').hidden
  for (const id of ['no-jobs', 'jobs-refusal', 'outcome']) write($(id), '')
  if ($('job-topic').value.trim() !== (wanted.topic ?? ''))
    $('job-topic').value = wanted.topic ?? ''
  $('group').value = wanted.group ?? ''
  $('previous-jobs').disabled = !wanted.after
  $('next-jobs').disabled = true
}

function countTabs(source) {
  const counts = Object.fromEntries(tabs.map(({value}) => [value, source[counterOf(value)] ?? 0]))
  const {discarded = 0, postponed = 0} = source
  // Discarded jobs are listed as cancelled, but the counter `done` includes them.
  counts.done -= discarded
  counts.cancelled += discarded
  counts.all = Object.values(counts).reduce((sum, count) => sum + count)
  counts.retrying -= postponed
  counts.scheduled = postponed + (report.scheduled ?? 0)
  return counts
}

function showJobs() {
  const {view: wanted, state, group, topic, after} = address()
  hadTrouble ||= countTrouble(report) > 0
  // In a cluster, only the leader counts the scheduled events.
  const isOffered = Boolean(
    report.jobs || report.scheduled || report.storage === 'cluster' || view?.state === 'scheduled',
  )
  const isShown =
    isOffered &&
    Boolean(
      wanted
        ? wanted === 'jobs'
        : !isRefused && (report.jobs?.queue || (report.jobs && hadTrouble)),
    )
  $('board').classList.toggle('jobs', isShown)
  $('to-jobs').hidden = !isOffered
  write($('to-jobs'), report.jobs ? t('Jobs') : t('Scheduled'))
  if (!isShown) return
  const source = group && groups.length > 0 ? groups.find(each => each.name === group) : report.jobs
  const counts = countTabs(source ?? {})
  if (!Object.hasOwn(counts, state))
    return navigate(
      {
        state:
          ['failed', 'retrying', 'running', 'waiting', 'scheduled', 'done'].find(
            each => counts[each],
          ) ?? (report.jobs ? 'waiting' : 'scheduled'),
      },
      true,
    )
  turnTo({bus: report.bus, state, group, topic, after})
  write($('queue'), report.bus)
  $('job-id').hidden = $('trends').hidden = !report.jobs
  for (const tab of tabs) {
    write(tab.lastChild, number(counts[tab.value]))
    tab.dataset.tone = counts[tab.value] ? (STATES[tab.value]?.[1] ?? 'good') : ''
    tab.setAttribute('aria-pressed', tab.value === state)
    tab.hidden = !report.jobs && tab.value !== 'scheduled'
  }
  showTrends()
  rows().forEach(drawRow)
  refreshRows(counts)
}

// --- Retrying and cancelling ---

// The states keep "Cancel" from discarding a job that has just failed, and the reverse.
const statesFor = (action, state) =>
  action === 'retry' ? RETRIABLE : state === 'failed' ? [state] : UNFINISHED

// The buttons apply to the selected jobs, or else to all that match the filters.
function showTools() {
  const chosen = selection()
  const states =
    chosen.length > 0
      ? chosen.map(job => job.state)
      : rows().length === 0
        ? []
        : view.state === 'all'
          ? UNFINISHED
          : [view.state]
  const discards = states.every(state => state === 'failed')
  $('retry-jobs').hidden = !states.some(state => RETRIABLE.includes(state))
  $('cancel-jobs').hidden = !states.some(state => UNFINISHED.includes(state) || state === 'failed')
  write($('retry-jobs'), chosen.length > 0 ? t('Retry % selected', chosen.length) : t('Retry all'))
  write(
    $('cancel-jobs'),
    chosen.length === 0
      ? discards
        ? t('Discard all')
        : t('Cancel all')
      : discards
        ? t('Discard % selected', chosen.length)
        : t('Cancel % selected', chosen.length),
  )
  Object.assign($('select-jobs'), {
    checked: chosen.length > 0,
    indeterminate: chosen.length > 0 && chosen.length < rows().length,
  })
}

// `steps` resolve to the number of things that they have changed, which `describe` puts into words.
async function change(steps, describe, refusal = 'jobs-refusal') {
  const hadFocus = document.activeElement
  let count = 0
  for (const id of [refusal, 'outcome']) write($(id), '')
  try {
    for (const step of steps) count += await step()
  } catch (error) {
    write($(refusal), explain(error))
  }
  if (count > 0 || !$(refusal).textContent) write($('outcome'), describe(count))
  if (view) view.key = null
  if (view) await loadRows(view).catch(explain)
  if (hadFocus.hidden && !hadFocus.closest('tr') && !$('job').open) $('job-topic').focus()
}

// The outcome names `jobs`, of which headwayd skips those that are in another state by now.
function describeChange(action, count, jobs) {
  const ids = jobs.slice(0, NAMED_JOBS).map(job => `#${job.id}`)
  if (jobs.length > NAMED_JOBS) ids.push('…')
  const amount = count < jobs.length ? t('% of %', count, jobs.length) : number(count)
  const text = jobs.length > 0 ? `${amount} (${ids.join(' ')})` : amount
  return action === 'retry'
    ? t('Jobs queued again: %', text)
    : t('Jobs cancelled or discarded: %', text)
}

const changeSelected = (action, bus, selectors, jobs = [], refusal) =>
  change(
    selectors.map(
      selector => async () =>
        JSON.parse(await request(`${busPath(bus)}/jobs/${action}`, {}, selector)).count,
    ),
    count => describeChange(action, count, jobs),
    refusal,
  )

// Calls `act` if the user agrees.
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

function askIfDiscarding(action, jobs, act) {
  const ids = jobs
    .filter(job => action === 'cancel' && job.state === 'failed')
    .map(job => `#${job.id}`)
  if (ids.length > 0)
    ask(t('Discard failed jobs? This cannot be undone.'), ids.join(' '), t('Discard'), act)
  else act()
}

// An event has a job in each group, and only those of `jobs` are meant.
function changeJobs(action, bus, jobs, refusal) {
  const selectors = new Map()
  for (const {id, group, state} of jobs) {
    const states = statesFor(action, state)
    const key = `${group} ${states}`
    selectors.set(key, {group, states, ids: [...(selectors.get(key)?.ids ?? []), id]})
  }
  for (const row of rows()) boxOf(row).checked &&= !jobs.includes(row.job)
  return changeSelected(action, bus, [...selectors.values()], jobs, refusal)
}

function changeListed(action, jobs) {
  const {bus} = view
  askIfDiscarding(action, jobs, () => changeJobs(action, bus, jobs))
}

// No list holds still for a finger, so another row may have moved under it just before the tap.
function cancelTapped(job) {
  const {bus} = view
  ask(t('Cancel this job? This cannot be undone.'), `#${job.id}`, t('Cancel job'), () =>
    changeJobs('cancel', bus, [job]),
  )
}

// The question before a change of all jobs that match, for each action and tab.
const QUESTIONS = {
  retry: {
    failed: (...values) => t('Retry all failed jobs of % that match, % in total?', ...values),
    retrying: (...values) =>
      t('Retry all retrying jobs of % that match now, % in total?', ...values),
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

// Returns the selectors that name exactly `jobs`.
const selectByIds = jobs =>
  [...new Set(jobs.map(job => job.group))].flatMap(group => {
    const ids = jobs.filter(job => job.group === group).map(job => job.id)
    return Array.from({length: Math.ceil(ids.length / SELECTOR_IDS)}, (_, index) => ({
      group,
      ids: ids.slice(index * SELECTOR_IDS, (index + 1) * SELECTOR_IDS),
    }))
  })

// More jobs may match by the time of the answer, so the change names those that were counted.
async function changeMany(action) {
  if (selection().length > 0) return changeListed(action, selection())
  const shown = view
  const {bus, state, group, patterns} = shown
  const states = state === 'all' ? statesFor(action) : [state]
  const skipsPostponed = state === 'retrying'
  const query = {
    state: states.join(),
    ...(group && {group}),
    ...(patterns && {topic: patterns}),
    ...(skipsPostponed && {postponed: 0}),
  }
  const jobs = []
  const hasMore = await scanJobs(bus, query, page =>
    jobs.push(...page.map(({id, group}) => ({id, group}))),
  )
  if (shown !== view || $('confirm').open) return
  const selectors = selectByIds(jobs).map(selector => ({
    ...selector,
    states,
    ...(skipsPostponed && {postponed: false}),
  }))
  const question = QUESTIONS[action][state](bus, jobs.length)
  const rest = t('The search stopped at this number. Repeat the action for the remaining jobs.')
  const label = $(`${action}-jobs`).textContent
  ask(hasMore ? `${question} ${rest}` : question, join(group, patterns?.join(' ')), label, () => {
    navigate({after: ''}, true)
    changeSelected(action, bus, selectors, jobs)
  })
}

function unschedule(entry) {
  const {bus} = view
  ask(
    t('Remove this from the schedule? This cannot be undone.'),
    describeEntry(entry),
    t('Remove'),
    () =>
      entry.job
        ? changeJobs('cancel', bus, [entry.job])
        : change([() => cancelEvent(bus, entry)], count =>
            t('Removed from the schedule: %', count),
          ),
  )
}

// --- One job ---

// Shows `text` if there is one, and otherwise `json`.
function showSection(id, json, text) {
  $(id).parentElement.hidden = !text && !json
  if (text) write($(id), text)
  else showEnvelope($(id), json ?? '')
}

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
      describeHold(job, time),
      hasNextAttempt(job) && t('next attempt %', time(job.retryAt)),
      job.finishedAt && t('finished %', time(job.finishedAt)),
    ),
  )
  showSection('job-data', texts.event && dataOf(texts.event))
  showSection('job-progress', texts.progress)
  showSection('job-reason', null, withoutColours(job.reason))
  showSection('job-stack', null, withoutColours(job.stack))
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

// An event has a job in each group. The buttons show their states, and choose one for the dialog.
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

// Unless a group is chosen, the dialog shows the job that most needs attention.
function drawOpened(jobs, wanted) {
  const rank = job => WORST_FIRST.indexOf(job.state)
  const job =
    jobs.find(each => each.group === wanted.group) ??
    jobs.reduce((worst, each) => (rank(each) < rank(worst) ? each : worst))
  const isFinished = jobs.every(each => FINISHED.includes(each.state))
  Object.assign(wanted, {group: job.group, state: job.state, isFinished})
  drawJob(job, wanted.bus)
  drawJobGroups(jobs, wanted)
  showAdvice()
}

// Resolves to whether the dialog is still meant for that job.
async function loadJob(wanted) {
  const turn = ++wanted.turn
  const jobs = await fetchByIds(wanted.bus, [wanted.id], wanted.onlyGroup)
  if (jobs.length === 0)
    throw Object.assign(new Error(t('This event is not a job')), {code: 'not_found'})
  if (wanted !== opened || turn !== wanted.turn) return false
  drawOpened(jobs, wanted)
  return true
}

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
  if ((opened?.name === name && opened?.bus === bus) || bus !== report.bus) return
  const onlyGroup = name?.replace(/^\d*\.?/, '')
  const group = onlyGroup || address().group
  opened = name && {name, bus, id: parseInt(name), onlyGroup, group, turn: 0}
  if (!name) return $('job').close()
  for (const each of ['job-refusal', 'jobs-refusal']) write($(each), '')
  try {
    if ((await loadJob(opened)) && !$('job').open) $('job').showModal()
  } catch (error) {
    closeJob(error)
  }
}

const openJob = (id, group) => navigate({job: group ? `${id}.${group}` : `${id}`})

function changeOpened(action) {
  const wanted = opened
  // The answer is about the job in its present state, which may change while the question is open.
  const job = {...wanted}
  askIfDiscarding(action, [job], async () => {
    await changeJobs(action, wanted.bus, [job], 'job-refusal')
    await loadJob(wanted).catch(explain)
    if ($('job').open && !$('job').querySelector(':focus:not([hidden])'))
      $('job').querySelector('[autofocus]').focus()
  })
}

// --- Start ---

// After the first click of a double click, another job or button may be under the pointer.
addEventListener(
  'click',
  click => {
    if (
      click.detail < 2 ||
      !click.target.closest(
        'tbody, #retry-jobs, #cancel-jobs, #retry-job, #cancel-job, #confirm',
      ) ||
      click.target.matches('input')
    )
      return
    click.stopPropagation()
    click.preventDefault()
  },
  true,
)

for (const tab of tabs) tab.onclick = () => navigate({state: tab.value, after: ''})
$('group').onchange = () => navigate({group: $('group').value, after: ''})
// The filter applies at each key, so that the buttons beside it act on the list that is shown.
let isTyping = false // the keys of one edit share an entry in the browser's history
$('job-topic').oninput = () => {
  navigate({topic: $('job-topic').value.trim(), after: ''}, isTyping)
  isTyping = true
}
$('job-topic').onchange = $('job-topic').onblur = () => (isTyping = false)
$('previous-jobs').onclick = () => navigate({after: earlier.at(-1)})
for (const action of ['retry', 'cancel'])
  $(`${action}-jobs`).onclick = () =>
    changeMany(action).catch(error => write($('jobs-refusal'), explain(error)))
$('retry-job').onclick = () => changeOpened('retry')
$('cancel-job').onclick = () => changeOpened('cancel')
$('job').onclose = () => $('job').open || navigate({job: ''}, true)
$('select-jobs').onchange = () => {
  for (const row of rows()) boxOf(row).checked = $('select-jobs').checked
  showTools()
}
let isTouched = false // not every browser gives a click its `pointerType`
$('job-rows').onpointerdown = ({pointerType}) => (isTouched = pointerType === 'touch')
$('job-rows').onclick = ({target}) => {
  const row = target.closest('tr')
  const {job} = row
  // A dialog returns the focus to where it was, and a click on a cell has put it nowhere.
  if (!row.contains(document.activeElement) && getSelection().isCollapsed) focusRow(row)
  if (target.matches('.cancel') && isTouched && job.state !== 'failed') cancelTapped(job)
  else if (target.matches('.retry, .cancel')) changeListed(target.className, [job])
  else if (target.closest('td:first-child')) showTools()
  else if (getSelection().isCollapsed || target.matches('.open')) openJob(job.id, job.group)
}
$('schedule-rows').onclick = ({target}) => {
  const row = target.closest('tr')
  const {entry} = row
  if (!target.matches('button') && !getSelection().isCollapsed) return
  if (!row.contains(document.activeElement)) focusRow(row)
  if (target.matches('.cancel')) unschedule(entry)
  else if (entry.job) openJob(entry.job.id, entry.job.group)
  else openEvent(entry)
}
for (const id of ['job-rows', 'schedule-rows'])
  $(id).addEventListener('focuslost', ({detail: successor}) => focusRow(successor))
for (const [id, other, wanted] of [
  ['to-jobs', 'to-events', 'jobs'],
  ['to-events', 'to-jobs', 'events'],
]) {
  $(id).onclick = () => {
    navigate({view: wanted})
    $(other).focus()
  }
}
$('find-job').onsubmit = submission => {
  submission.preventDefault()
  openJob(Number($('job-id').value.replace('#', '')))
}

updates.addEventListener('round', ({detail: reports}) => {
  showCard(reports)
  extendTrends(reports)
  if (!opened?.isFinished) reloadJob()
})

updates.addEventListener('bus', ({detail}) => {
  if (detail.bus !== report?.bus) {
    ;[hadTrouble, isRefused, view, groups] = [false, false, null, []]
    $('confirm').close()
    $('scheduled').close()
    if (address().bus !== detail.bus) $('job').close()
    Object.assign($('group'), {value: '', hidden: true})
  }
  report = detail
  showJobs()
  showJob()
})

updates.addEventListener('address', () => {
  if (report?.bus !== address().bus) return
  showJobs()
  showJob()
})

updates.addEventListener('groups', ({detail}) => {
  if (detail.length < groups.length) reloadJob()
  groups = detail
  showGroups()
  isRefused = groups.length === 0 && report?.jobs?.groups > 0
  if (report) showJobs()
})
