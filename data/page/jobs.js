// SPDX-License-Identifier: LGPL-2.1-or-later
// The jobs of the live page: their card, and the view that replaces the events of the chosen bus.
// page.js announces each round of reports. Jobs are requested only after a change has shown up there.
import {
  $, DEPTH_STEPS, GERMAN, STRING_OR_SIGN, busPath, dataOf, dayOrClock, drawCurve, elementsOf, groupPath,
  join, number, preferBus, request, showEnvelope, t, updates, write,
} from './page.js'

const PAGE_JOBS = 50
const PAGE_REQUESTS = 20 // headwayd examines a bounded part of the log, so a response may be empty
const TREND_ROUNDS = 120
const CELL_CHARACTERS = 160
const RUN_GROUP = 'headway-run' // of the queues of `headway run`

Object.assign(GERMAN, {
  'No trouble': 'Keine Probleme',
  '% waiting with no worker': '% warten ohne Worker',
  'Commands are waiting without a worker. To start them, run: headway run --resume':
    'Befehle warten ohne Worker. Zum Starten: headway run --resume',
  'waiting': 'wartet',
  'running': 'läuft',
  'retrying': 'wiederholt',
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
  'published %': 'gesendet %',
  'started %': 'gestartet %',
  'finished %': 'beendet %',
  'next attempt %': 'nächster Versuch %',
  'The result is no longer stored': 'Das Ergebnis ist nicht mehr gespeichert',
})

// The word and the tone for each state, and for each reason why no job starts.
const STATES = {
  waiting: [t('waiting'), 'good'],
  running: [t('running'), 'good'],
  retrying: [t('retrying'), 'warn'],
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

const tabs = [...$('tabs').children]
const counterOf = state => state === 'running' ? 'inFlight' : state
const clone = id => $(id).content.firstElementChild.cloneNode(true)

let report = null // of the chosen bus
let groups = []
let isRefused = false // the bus has groups, but the user may see none of them
let trends = new Map() // the last rounds of each bus
let isWanted = null // whether to show jobs instead of events; null: yes for a queue
let view = null // the state on the screen, and the position of each page up to the current one
let opened = null // the job in the dialog

function showBadge(element, [word, tone] = ['', 'good']) {
  write(element, word)
  element.dataset.tone = tone
}

// The text of each member of an object, because JSON.parse() would round large numbers.
function membersOf(object) {
  const members = {}
  let [depth, name, start] = [0, null, 0]
  for (const {0: token, index} of object.matchAll(STRING_OR_SIGN)) {
    if (depth === 1 && token === ':') start = index + 1
    else if (depth === 1 && (token === ',' || token === '}')) [members[name], name] = [object.slice(start, index), null]
    else if (depth === 1 && name === null) name = token.slice(1, -1)
    depth += DEPTH_STEPS[token] ?? 0
  }
  return members
}

async function fetchJobs(bus, query) {
  const text = await request(`${busPath(bus)}/jobs`, query)
  const page = JSON.parse(text)
  elementsOf(text).forEach((job, index) => { page.jobs[index].texts = membersOf(job) })
  return page
}

// --- The card and the charts ---

function showCard(reports) {
  const alarms = ({jobs}) => jobs.failed + jobs.withoutWorker + jobs.lost
  const found = reports.filter(each => each.jobs && (alarms(each) || each.jobs.pausedGroups))
  const [worst] = found.sort((a, b) => alarms(b) - alarms(a))
  const {failed, withoutWorker, lost, pausedGroups} = worst?.jobs ?? {}
  const [, name, detail] = $('trouble').children
  $('trouble').disabled = !worst
  $('trouble').dataset.tone = !worst ? 'good' : alarms(worst) ? 'bad' : 'warn'
  $('trouble').onclick = () => {
    preferBus(worst)
    view = null
    showJobs(true)
  }
  write(name, worst?.bus ?? t('No trouble'))
  write(detail, join(failed && t('% failed', failed), withoutWorker && t('% waiting with no worker', withoutWorker),
    lost && t('% lost', lost), pausedGroups && t('paused'), found.length > 1 && t('% more', found.length - 1)))
}

function extendTrends(reports) {
  trends = new Map(reports.filter(each => each.jobs).map(({bus, jobs: {waiting, retrying, done}}) => {
    const [rounds, time] = [trends.get(bus) ?? [], performance.now()]
    const last = rounds.at(-1) ?? {done, time}
    // The sum falls when a group is deleted, and rounds may arrive in a burst.
    const throughput = Math.round(Math.max(0, done - last.done) * 1000 / Math.max(1000, time - last.time))
    return [bus, [...rounds, {backlog: waiting + retrying, throughput, done, time}].slice(-TREND_ROUNDS)]
  }))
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
    write($('jobs-refusal'), error.message)
  }
}

function showGroups() {
  for (const item of $('groups').children) {
    const group = groups.find(each => item.dataset.key.endsWith(` ${each.name}`))
    if (item.children.length === 1) item.append($('group-tools').content.cloneNode(true))
    const [, badge, button] = item.children
    showBadge(badge, OBSTACLES[group.paused ? 'paused' : group.blocked])
    write(button, group.paused ? t('Resume group') : t('Pause group'))
    button.onclick = () => pauseGroup(report.bus, group.name, !group.paused)
  }
  const needsResume = groups.some(group => group.name === RUN_GROUP && group.blocked === 'no-worker')
  write($('jobs-advice'), needsResume ? t('Commands are waiting without a worker. To start them, run: headway run --resume') : '')
  const [choice, names] = [$('group'), ['', ...groups.map(group => group.name)]]
  choice.hidden = groups.length < 2
  if (choice.length > 0 && `${names}` === `${[...choice.options].map(option => option.value)}`) return
  const chosen = choice.value
  choice.replaceChildren(...names.map(name => new Option(name || t('All groups'), name, false, name === chosen)))
}

// --- The list ---

function formatAge(since) {
  const seconds = Math.max(0, Date.now() - since) / 1000
  const [size, unit] = [[86400, 'd'], [3600, 'h'], [60, 'min']].find(([size]) => seconds >= 2 * size) ?? [1, 's']
  return Number.isFinite(since) ? `${Math.floor(seconds / size)} ${unit}` : ''
}

const stateOf = job => STATES[job.cancelling ? 'cancelling' : job.state]
const topicOf = job => job.event?.topic ?? job.event?.type
const publishedAt = job => Number.isFinite(job.event?._meta?.serverTimestamp) ? job.event._meta.serverTimestamp : undefined

function drawRow(row, job) {
  const [id, what, state, , worker, note] = row.children
  const percent = job.progress?.percent ?? job.progress
  const hasBar = typeof percent === 'number' && percent >= 0 && percent <= 100
  // A traceback names its exception last.
  const text = hasBar ? `${Math.round(percent)} %`
    : job.texts.progress ?? job.texts.result ?? job.reason?.trim().split('\n').at(-1) ?? ''
  write(id.firstChild, `#${job.id}`)
  write(what.firstChild, join(groups.length > 1 && job.group, topicOf(job)))
  write(what.lastChild, job.event ? dataOf(job.texts.event, CELL_CHARACTERS) : '')
  showBadge(state.firstChild, stateOf(job))
  write(worker, job.worker ?? '')
  Object.assign(note.firstChild, {hidden: !hasBar, value: hasBar ? percent : 0})
  note.firstChild.setAttribute('aria-label', t('Progress'))
  write(note.lastChild, text.slice(0, CELL_CHARACTERS))
  row.since = job.startedAt ?? job.finishedAt ?? publishedAt(job)
  row.onclick = () => openJob(job.id, job.group)
}

const showAges = () => [...$('job-rows').children].forEach(row => write(row.children[3], formatAge(row.since)))

// A row keeps its element, so that it keeps the focus.
function drawRows(jobs) {
  const list = $('job-rows')
  const keys = jobs.map(job => `${job.id} ${job.group}`)
  for (const row of [...list.children]) if (!keys.includes(row.key)) row.remove()
  jobs.forEach((job, index) => {
    if (list.children[index]?.key !== keys[index])
      list.insertBefore(Object.assign(clone('job-row'), {key: keys[index]}), list.children[index] ?? null)
    drawRow(list.children[index], job)
  })
  showAges()
}

async function loadRows(shown) {
  const selector = {state: shown.state, ...$('group').value && {group: $('group').value}}
  const jobs = []
  let page = {next: shown.starts.at(-1), more: report.jobs.groups > 0}
  for (let count = 0; page.more && jobs.length < PAGE_JOBS && count < PAGE_REQUESTS; count++) {
    page = await fetchJobs(report.bus, {...selector, after: page.next, limit: PAGE_JOBS - jobs.length})
    if (shown !== view) return
    jobs.push(...page.jobs)
  }
  drawRows(jobs)
  write($('no-jobs'), jobs.length > 0 ? '' : report.jobs.groups > 0 ? t('No jobs to show')
    : t('Jobs are listed once a worker has created a group'))
  $('next-jobs').disabled = !page.more
  $('next-jobs').onclick = () => turnTo(shown.state, [...shown.starts, page.next])
}

async function refreshRows(counts) {
  const shown = view
  // Progress changes no counter. Finished jobs need a scan of the log, so they wait for their own.
  const key = {running: performance.now(), done: counts.done, cancelled: counts.cancelled}[shown.state] ??
    JSON.stringify([counts, report.jobs.groups])
  if (shown.isLoading || shown.key === key) return
  Object.assign(shown, {isLoading: true, key})
  try {
    await loadRows(shown)
  } catch (error) {
    shown.key = null
    if (shown === view) write($('no-jobs'), error.message)
  }
  shown.isLoading = false
}

function turnTo(state, starts = [0]) {
  view = {state, starts}
  $('job-list').dataset.state = state
  drawRows([])
  for (const id of ['no-jobs', 'jobs-refusal']) write($(id), '')
  $('previous-jobs').disabled = starts.length === 1
  $('next-jobs').disabled = true
  showJobs()
}

function showJobs(wanted = isWanted) {
  isWanted = wanted
  const isShown = Boolean(report.jobs && (isWanted ?? (report.jobs.queue && !isRefused)))
  $('board').classList.toggle('jobs', isShown)
  $('to-jobs').hidden = !report.jobs
  if (!isShown) return
  const source = groups.find(group => group.name === $('group').value) ?? report.jobs
  const counts = Object.fromEntries(tabs.map(({value}) => [value, source[counterOf(value)]]))
  if (!view) return turnTo(['failed', 'running', 'waiting', 'retrying', 'done'].find(state => counts[state]) ?? 'waiting')
  write($('queue'), report.bus)
  for (const tab of tabs) {
    write(tab.lastChild, number(counts[tab.value]))
    tab.dataset.tone = counts[tab.value] ? STATES[tab.value][1] : ''
    tab.setAttribute('aria-pressed', tab.value === view.state)
  }
  showTrends()
  showAges()
  refreshRows(counts)
}

// --- One job ---

// Shows `text` if there is one, and otherwise `json`.
function showSection(id, json, text) {
  $(id).parentElement.hidden = !text && !json
  if (text) write($(id), text)
  else showEnvelope($(id), json ?? '')
}

function drawJob(job) {
  const {state, texts} = job
  const [published, time] = [publishedAt(job), ms => dayOrClock(ms).split('.')[0]]
  // A result that is a string may be the output of a command, with many lines.
  const output = job.resultExpired ? t('The result is no longer stored') : typeof job.result === 'string' && job.result
  write($('job-title'), join(topicOf(job), `#${job.id}`))
  showBadge($('job-state'), stateOf(job))
  write($('job-facts'), join(job.group, job.attempts && t('attempts: %', job.attempts), job.worker,
    published && t('published %', time(published)), job.startedAt && t('started %', time(job.startedAt)),
    job.retryAt && t('next attempt %', time(job.retryAt)), job.finishedAt && t('finished %', time(job.finishedAt))))
  showSection('job-data', texts.event && dataOf(texts.event))
  showSection('job-progress', texts.progress)
  showSection('job-reason', null, job.reason)
  showSection('job-result', texts.result, output)
  $('retry-job').hidden = !['retrying', 'failed'].includes(state)
  $('cancel-job').hidden = !job.group || job.cancelling || !['waiting', 'running', 'retrying', 'failed'].includes(state)
  write($('cancel-job'), state === 'failed' ? t('Discard') : t('Cancel job'))
}

// Resolves to whether the dialog is still meant for that job.
async function loadJob(wanted) {
  const turn = ++wanted.turn
  const {jobs: [job]} = await fetchJobs(wanted.bus, {id: wanted.id, ...wanted.group && {group: wanted.group}})
  if (!job) throw new Error(t('This event is not a job'))
  if (wanted !== opened || turn !== wanted.turn) return false
  Object.assign(wanted, {group: job.group, state: job.state})
  drawJob(job)
  return true
}

async function openJob(id, group) {
  opened = {bus: report.bus, id, group, turn: 0}
  for (const each of ['job-refusal', 'jobs-refusal']) write($(each), '')
  try {
    if (await loadJob(opened)) $('job').showModal()
  } catch (error) {
    write($('jobs-refusal'), error.message)
  }
}

// The states keep a click on "Cancel job" from discarding a job that has just failed, and the reverse.
async function changeJob(action) {
  const {bus, id, group, state} = opened
  const states = action === 'retry' ? ['retrying', 'failed'] : state === 'failed' ? [state] : ['waiting', 'running', 'retrying']
  write($('job-refusal'), '')
  try {
    await request(`${busPath(bus)}/jobs/${action}`, {}, {ids: [id], group, states})
    if (view) view.key = null
    await loadJob(opened)
  } catch (error) {
    write($('job-refusal'), error.message)
  }
}

// --- Start ---

for (const tab of tabs) tab.onclick = () => turnTo(tab.value)
$('group').onchange = () => turnTo(view.state)
$('previous-jobs').onclick = () => turnTo(view.state, view.starts.slice(0, -1))
$('retry-job').onclick = () => changeJob('retry')
$('cancel-job').onclick = () => changeJob('cancel')
for (const [id, other] of [['to-jobs', 'to-events'], ['to-events', 'to-jobs']]) {
  $(id).onclick = () => {
    showJobs(id === 'to-jobs')
    $(other).focus()
  }
}
$('find-job').onsubmit = submission => {
  submission.preventDefault()
  openJob(Number($('job-id').value.replace('#', '')), $('group').value)
}

updates.addEventListener('round', ({detail: reports}) => {
  showCard(reports)
  extendTrends(reports)
  // The header says so if headwayd is away.
  if ($('job').open && !['done', 'cancelled'].includes(opened.state)) loadJob(opened).catch(() => {})
})

updates.addEventListener('bus', ({detail}) => {
  if (detail.bus !== report?.bus) {
    [isWanted, isRefused, view, groups] = [null, false, null, []]
    Object.assign($('group'), {value: '', hidden: true})
  }
  report = detail
  showJobs()
})

updates.addEventListener('groups', ({detail}) => {
  groups = detail
  showGroups()
  isRefused = groups.length === 0 && report?.jobs?.groups > 0
  if (report) showJobs()
})
