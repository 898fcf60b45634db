// SPDX-License-Identifier: LGPL-2.1-or-later
// The jobs of the live page: their card, and the view that replaces the events of the chosen bus.
// The address says what is shown, and a click only changes the address. page.js announces each
// round of reports.
// Jobs are requested only after a change has shown up there.
import {
  cancelTapped,
  changeChosen,
  changeMatching,
  labelForAll,
  runScheduled,
  unschedule,
} from './job-actions.js'
import {openJob} from './job-dialog.js'
import {
  FINISHED,
  RETRIABLE,
  STATES,
  UNFINISHED,
  adviseOnRetry,
  appliesTo,
  describeHold,
  describeStall,
  fetchByIds,
  fetchJobs,
  formatAge,
  formatTime,
  hasNextAttempt,
  keyOf,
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
  PAGE_REQUESTS,
  address,
  beginsWithJobs,
  clone,
  countTrouble,
  dataOf,
  drawCurve,
  elideCommonStart,
  explain,
  groupPath,
  join,
  navigate,
  number,
  preferBus,
  request,
  stateOfStore,
  suggestPattern,
  t,
  updates,
  write,
} from './page.js'
import {clearRows, isHeld, placeRows} from './rows.js'
import {RUN_GROUP, drawSchedule, loadSchedule, openEvent} from './schedule.js'

const PAGE_JOBS = 50
const TREND_ROUNDS = 120
const CELL_CHARACTERS = 400
const RELOAD_MS = 5000
const WORKER_START_MS = 1000

Object.assign(GERMAN, {
  '% waiting with no worker': '% warten ohne Worker',
  'other buses: %': 'weitere Busse: %',
  'Commands are waiting without a worker. To start them, run: headway run --resume':
    'Befehle warten ohne Worker. Zum Starten: headway run --resume',
  'paused': 'pausiert',
  'at its limit': 'am Limit',
  'reports are stuck': 'Berichte stauen sich',
  'quota is full': 'Kontingent erschöpft',
  'Pause group': 'Gruppe pausieren',
  'Resume group': 'Gruppe fortsetzen',
  'All groups': 'Alle Gruppen',
  'peak %': 'Spitze %',
  'No jobs to show': 'Keine Aufträge vorhanden',
  'This queue has no group yet. Its events wait for the first worker, and cannot be cancelled until then.':
    'Diese Warteschlange hat noch keine Gruppe. Ihre Ereignisse warten auf den ersten Worker und lassen sich bis dahin nicht abbrechen.',
  'refused scheduled events: %': 'abgelehnte geplante Ereignisse: %',
  'Select job %': 'Auftrag % auswählen',
  'Retry % selected': '% ausgewählte wiederholen',
  'Cancel % selected': '% ausgewählte abbrechen',
  'Discard % selected': '% ausgewählte verwerfen',
  'Nothing is scheduled': 'Nichts geplant',
  'Nothing matches so far; Next searches on': 'Bisher passt nichts; „Weiter“ sucht danach',
  'Nothing matches up to #%; Next searches on': 'Bis #% passt nichts; „Weiter“ sucht danach',
  'stuck?': 'hängt?',
})

// The word and the tone for each reason why no job starts.
const OBSTACLES = {
  'paused': [t('paused'), 'warn'],
  'no-worker': [t('no worker'), 'bad'],
  'max-running': [t('at its limit'), 'good'],
  'max-running-per-queue': [t('at its limit'), 'good'],
  'rate': [t('at its limit'), 'good'],
  'reports': [t('reports are stuck'), 'bad'],
  'quota': [t('quota is full'), 'bad'],
}

const ALL_STATES = [...UNFINISHED, 'failed', 'done', 'cancelled', 'unknown']
const NEWEST_FIRST = ['failed', 'done', 'cancelled', 'all']

const tabs = [...$('tabs').children]
const counterOf = state => (state === 'running' ? 'inFlight' : state)

let report = null // of the chosen bus
let groups = []
let hasGroups = false // whether `groups` are those of the chosen bus yet
let trends = new Map() // the last rounds of each bus
let firstView = null // of the chosen bus, for an address that names none; null: not decided yet
let view = null // the selector and the position of the list on the screen
let earlier = [] // the positions of the pages before it, as far as this tab has seen them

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
  $('trouble').onclick = () =>
    preferBus(worst, {view: 'jobs', state: worst.scheduledRefused && !failed ? 'scheduled' : ''})
  write(name, worst?.bus ?? '')
  write(
    detail,
    join(
      worst?.trouble && stateOfStore(worst)[0],
      failed && t('% failed', failed),
      worst?.scheduledRefused && t('refused scheduled events: %', worst.scheduledRefused),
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
      .map(({bus, jobs: {waiting, retrying, done, ...jobs}}) => {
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

function showAdvice() {
  const needsResume = groups.some(
    group =>
      group.name === RUN_GROUP &&
      group.blocked === 'no-worker' &&
      group.oldestWaitingMs >= WORKER_START_MS,
  )
  let advice = adviseOnRetry(
    rows().map(row => row.job),
    groups,
  )
  if (needsResume)
    advice = t('Commands are waiting without a worker. To start them, run: headway run --resume')
  else if (report?.jobs?.groups === 0)
    advice = t(
      'This queue has no group yet. Its events wait for the first worker, and cannot be cancelled until then.',
    )
  write($('jobs-advice'), advice)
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
  if (choice.length > 0 && `${names}` === `${[...choice.options].map(option => option.value)}`)
    return
  const chosen = address().group
  choice.replaceChildren(
    ...names.map(name => new Option(name || t('All groups'), name, false, name === chosen)),
  )
}

// --- The list ---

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
      describeHold(job),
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
  let page = {next: after, more: Boolean(report.jobs)}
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

function describeEmptyPage({entries, more, next}) {
  if (entries)
    return more ? t('Nothing matches so far; Next searches on') : t('Nothing is scheduled')
  return more
    ? t('Nothing matches up to #%; Next searches on', `${parseInt(next)}`)
    : t('No jobs to show')
}

async function loadRows(shown) {
  const suggestion = suggestPattern(shown.topic ?? '')
  if (suggestion) return write($('no-jobs'), suggestion)
  const page = await loadPage(shown)
  const departed = page.jobs && (await fetchDeparted(shown.bus, page.jobs))
  if (shown !== view) return
  if (page.entries) drawSchedule(page.entries)
  else drawRows(page.jobs, departed)
  write($('no-jobs'), (page.entries ?? page.jobs).length > 0 ? '' : describeEmptyPage(page))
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
  if (shown.isLoading || shown.isForbidden || shown.key === key) return
  Object.assign(shown, {isLoading: true, key})
  try {
    await loadRows(shown)
  } catch (error) {
    shown.key = null
    // headwayd would report each repetition as a matter of security.
    shown.isForbidden = error.code === 'not_authorized'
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
  const {postponed = 0} = source
  counts.all = Object.values(counts).reduce((sum, count) => sum + count)
  counts.retrying -= postponed
  counts.scheduled = postponed + (report.scheduled ?? 0)
  return counts
}

// The view must not change by itself, so this waits for the groups, which the user may be unable to see.
function chooseFirstView() {
  if (!beginsWithJobs(report)) return 'events'
  if (report.jobs.groups === 0) return 'jobs'
  if (!hasGroups) return null
  return groups.length > 0 ? 'jobs' : 'events'
}

function showJobs() {
  const {bus, view: wanted, state, group, topic, after} = address()
  if (!report || report.bus !== bus) return
  firstView ??= chooseFirstView()
  // In a cluster, only the leader counts the scheduled events. A list stays when its last job goes.
  const isOffered = Boolean(report.jobs || report.scheduled || report.storage === 'cluster' || view)
  if (wanted === 'jobs' && !isOffered) return navigate({view: 'events'}, true)
  const isShown = (wanted ?? firstView) === 'jobs'
  $('board').classList.toggle('undecided', !wanted && !firstView)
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
  turnTo({bus, state, group, topic, after})
  write($('queue'), report.bus)
  $('job-id').hidden = $('group').hidden = $('trends').hidden = !report.jobs
  for (const tab of tabs) {
    write(tab.lastChild, number(counts[tab.value]))
    tab.dataset.tone = counts[tab.value] ? (STATES[tab.value]?.[1] ?? 'good') : ''
    if (tab.value === 'scheduled' && report.scheduledRefused) tab.dataset.tone = 'bad'
    tab.setAttribute('aria-pressed', tab.value === state)
    tab.hidden = !report.jobs && !['scheduled', state].includes(tab.value)
  }
  showTrends()
  rows().forEach(drawRow)
  refreshRows(counts)
}

// --- Retrying and cancelling ---

function labelForChosen(action, chosen) {
  const jobs = chosen.filter(job => appliesTo(action, job))
  if (jobs.length === 0) return ''
  if (action === 'retry') return t('Retry % selected', jobs.length)
  return jobs.every(job => job.state === 'failed')
    ? t('Discard % selected', jobs.length)
    : t('Cancel % selected', jobs.length)
}

// The buttons apply to the selected jobs, or else to all that match the filters.
function showTools() {
  const chosen = selection()
  const hasJobs = rows().some(row => row.job.group)
  for (const action of ['retry', 'cancel']) {
    const label =
      chosen.length > 0
        ? labelForChosen(action, chosen)
        : hasJobs && labelForAll(action, view.state)
    $(`${action}-jobs`).hidden = !label
    if (label) write($(`${action}-jobs`), label)
  }
  Object.assign($('select-jobs'), {
    checked: chosen.length > 0,
    indeterminate: chosen.length > 0 && chosen.length < rows().length,
  })
}

function changeMany(action) {
  const shown = view
  if (selection().length > 0) changeChosen(action, shown.bus, selection())
  else changeMatching(action, shown, () => shown === view && $('jobs').checkVisibility())
}

async function followChange({jobs, focus}) {
  if (!view) return
  const keys = new Set(jobs.map(keyOf))
  for (const row of rows()) boxOf(row).checked &&= !keys.has(keyOf(row.job))
  showTools()
  view.key = null
  await loadRows(view).catch(explain)
  if (focus.hidden && focus.closest('#job-tools')) $('job-topic').focus()
}

// --- Start ---

// After the first click of a double click, another job or button may be under the pointer.
addEventListener(
  'click',
  click => {
    if (
      click.detail < 2 ||
      !click.target.closest(
        'tbody, .switch, #retry-jobs, #cancel-jobs, #retry-job, #cancel-job, #confirm',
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
for (const action of ['retry', 'cancel']) $(`${action}-jobs`).onclick = () => changeMany(action)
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
  if (target.matches('.cancel') && isTouched && job.state !== 'failed') cancelTapped(view.bus, job)
  else if (target.matches('.retry, .cancel')) changeChosen(target.className, view.bus, [job])
  else if (target.closest('td:first-child')) showTools()
  else if (getSelection().isCollapsed || target.matches('.open')) openJob(job.id, job.group)
}
$('schedule-rows').onclick = ({target}) => {
  const row = target.closest('tr')
  const {entry} = row
  if (!target.matches('button') && !getSelection().isCollapsed) return
  if (!row.contains(document.activeElement)) focusRow(row)
  if (target.matches('.cancel')) unschedule(view.bus, entry)
  else if (target.matches('.run')) runScheduled(view.bus, entry)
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
})

updates.addEventListener('change', ({detail}) => followChange(detail))

updates.addEventListener('bus', ({detail}) => {
  if (detail.bus !== report?.bus) {
    ;[firstView, hasGroups, view, groups] = [null, false, null, []]
    $('confirm').close()
    $('scheduled').close()
    $('group').value = ''
  }
  report = detail
  showJobs()
})

updates.addEventListener('address', showJobs)

updates.addEventListener('groups', ({detail}) => {
  groups = detail
  hasGroups = true
  showGroups()
  showJobs()
})
