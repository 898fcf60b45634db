// SPDX-License-Identifier: LGPL-2.1-or-later
// The dialog that publishes an event.
// A guard can take seconds, and nothing takes back an event that headwayd has received. So the
// dialog offers only to close during that time, and a notice then tells how the publish has ended.
import {$, GERMAN, address, notify, preferBus, publish, t, write} from './page.js'

/** @typedef {{bus: string, topic: string, data: string}} Draft */

Object.assign(GERMAN, {
  'Waiting for the bus to accept the event…': 'Warten, bis der Bus das Ereignis annimmt …',
  'Closing this dialog does not stop it.': 'Das Schließen dieses Dialogs hält es nicht auf.',
  'Published': 'Gesendet',
  '% on %: %': '% auf %: %',
})

/** @type {?Draft} */
let underWay = null

/**
 * @param {Draft} draft
 * @param {string} text
 * @param {string} tone
 */
const report = (draft, text, tone) =>
  notify(draft, t('% on %: %', draft.topic, draft.bus, text), tone)

/** @param {?Draft} draft */
function setUnderWay(draft) {
  underWay = draft
  // Disabled controls would lose the focus.
  for (const field of $('draft').querySelectorAll('[name]')) field.readOnly = Boolean(draft)
  $('send').setAttribute('aria-disabled', Boolean(draft))
  write($('cancel'), draft ? t('Close') : t('Cancel'))
  write(
    $('sending'),
    draft
      ? `${t('Waiting for the bus to accept the event…')} ${t('Closing this dialog does not stop it.')}`
      : '',
  )
  write($('refusal'), '')
}

for (const button of document.querySelectorAll('.publish')) {
  button.onclick = () => {
    if (!underWay && address().bus) $('draft').elements.bus.value = address().bus
    write($('refusal'), '')
    if (underWay) notify(underWay, '')
    $('compose').showModal()
  }
}

$('cancel').onclick = () => $('compose').close()
$('compose').onclose = () => {
  if (underWay && !$('compose').open)
    report(underWay, t('Waiting for the bus to accept the event…'), 'warn')
}

$('draft').onsubmit = async submission => {
  submission.preventDefault()
  if (underWay) return
  const draft = Object.fromEntries(new FormData($('draft')))
  setUnderWay(draft)
  const refusal = await publish(draft)
  setUnderWay(null)
  if (!$('compose').open) return report(draft, refusal || t('Published'), refusal ? 'bad' : 'good')
  if (refusal) return write($('refusal'), refusal)
  if (draft.bus !== address().bus) preferBus(draft)
  $('compose').close()
}
