// SPDX-License-Identifier: LGPL-2.1-or-later
// A card for each guard that fails, hangs or is absent, with what an operator can do about it.
import {
  $,
  GERMAN,
  clone,
  command,
  describeDenials,
  join,
  nameOf,
  stateOfHandler,
  t,
  updates,
  write,
} from './page.js'
import {placeRows} from './rows.js'

/**
 * @typedef {object} Guard
 * @property {number} number
 * @property {string} name
 * @property {string} bus
 * @property {string} state
 * @property {boolean} guard
 * @property {boolean} stored
 * @property {string[]} [patterns]
 * @property {number} [suspendedPrincipals]
 */

const CARDS = 3 // at most, so that the rest of the page stays in view

Object.assign(GERMAN, {
  'Guard %': 'Wächter %',
  'Holds up all topics on %': 'Hält alle Themen auf % auf',
  'Holds up % on %': 'Hält % auf % auf',
  'Holds up some topics on %': 'Hält einige Themen auf % auf',
  'Start its program, %, again. To do without it, run:':
    'Starten Sie sein Programm, %, erneut. Um auf ihn zu verzichten:',
  'Repair and restart its program, %. To do without it, stop it and run:':
    'Reparieren Sie sein Programm, %, und starten Sie es neu. Um auf ihn zu verzichten, beenden Sie es und führen Sie dies aus:',
  'It is only being tried out, and ends with its program, %.':
    'Er wird nur ausprobiert und endet mit seinem Programm, %.',
  'More guards need attention: %': 'Weitere Wächter brauchen Aufmerksamkeit: %',
})

/** @param {Guard} guard */
function describeReach({patterns, bus}) {
  if (!patterns) return t('Holds up some topics on %', bus)
  return patterns.length > 0
    ? t('Holds up % on %', patterns.join(' '), bus)
    : t('Holds up all topics on %', bus)
}

/** @param {Guard} guard */
function describeRemedy(guard) {
  if (!guard.stored)
    return t('It is only being tried out, and ends with its program, %.', nameOf(guard))
  return ['gone', 'expected'].includes(guard.state)
    ? t('Start its program, %, again. To do without it, run:', nameOf(guard))
    : t('Repair and restart its program, %. To do without it, stop it and run:', nameOf(guard))
}

/**
 * @param {HTMLElement} card
 * @param {Guard} guard
 * @param {number} unlisted The number of further guards without a card.
 */
function fill(card, guard, unlisted) {
  const [title, reach, remedy, removal, more] = card.children
  const [word, tone] = stateOfHandler(guard)
  const bus = /[*~]/.test(guard.bus) ? `'${guard.bus}'` : guard.bus
  const affected = guard.suspendedPrincipals
  Object.assign(card.dataset, {key: guard.number, tone})
  write(title, join(t('Guard %', guard.name), word))
  write(
    reach,
    join(
      describeReach(guard),
      affected && t('principals affected: %', affected),
      describeDenials(guard),
    ),
  )
  write(remedy, describeRemedy(guard))
  write(removal, guard.stored ? `${command()} handle ${bus} --remove=${guard.name}` : '')
  write(more, unlisted > 0 ? t('More guards need attention: %', unlisted) : '')
  return card
}

/** @param {Guard[]} handlers */
function showCards(handlers) {
  const troubled = handlers.filter(row => row.guard && stateOfHandler(row)[1] !== 'good')
  // The guards of missing buses come last in `handlers`, and are the first to go without a card.
  const shown = troubled.slice(0, CARDS)
  for (const list of [$('guards'), $('first-guards')]) {
    const old = new Map([...list.children].map(card => [Number(card.dataset.key), card]))
    const count = (/** @type {Guard} */ guard) =>
      guard === shown.at(-1) ? troubled.length - shown.length : 0
    placeRows(
      list,
      shown.map(guard => fill(old.get(guard.number) ?? clone('guard-card'), guard, count(guard))),
    )
  }
}

updates.addEventListener('handlers', event => showCards(/** @type {CustomEvent} */ (event).detail))
