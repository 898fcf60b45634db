// SPDX-License-Identifier: LGPL-2.1-or-later
// The commands that publish an event again. They are built from the text of the event, because
// JSON.parse() would round large numbers.
import {busPath, command, instance, membersOf, t} from './page.js'

const ARGUMENT_BYTES = 128 * 1024 - 1 // Linux starts no program with a longer argument

const literal = JSON.stringify
const fitsArgument = text => new TextEncoder().encode(text).length <= ARGUMENT_BYTES
const shell = (...words) =>
  words
    .filter(Boolean)
    .map(word => (/^[\w./:=-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`))
    .join(' ')
// printf is built into the shell, so its argument can have any length.
const pipe = (text, reader) => `printf '%s\\n' ${shell(text)} | ${reader}`
const objectPath = bus =>
  '/org/headway/Headway1/bus/' +
  bus.replace(/^\d|[^A-Za-z\d]/g, sign => `_${sign.charCodeAt(0).toString(16)}`)

// The copy gets a timestamp of its own. headwayd records the priority and the time to live in
// `_meta`, but accepts them only as options.
function draftOf({bus, topic, type, retain, text}) {
  const {data, _meta = '{}'} = membersOf(text)
  const {jobPriority, ttlMs} = JSON.parse(_meta)
  const expires = retain && data !== 'null' && Number.isSafeInteger(ttlMs) && ttlMs > 0
  const omitted = ['serverTimestamp', 'rewrittenBy', 'jobPriority', expires && 'ttlMs']
  const members = Object.entries(membersOf(_meta))
    .filter(([name]) => !omitted.includes(name))
    .map(([name, value]) => `"${name}":${value}`)
  return {
    bus,
    topic,
    data,
    type: type === 'message' ? undefined : type,
    retain,
    // Releases without priorities have stored whatever a publisher put into this member.
    priority: Number.isInteger(jobPriority) ? jobPriority : undefined,
    ttlMs: expires ? ttlMs : undefined,
    meta: members.length > 0 ? `{${members.join()}}` : undefined,
  }
}

function bodyOf({topic, type, retain, priority, ttlMs, meta, data}) {
  const options = literal({topic, type, retain, priority, ttlMs}).slice(0, -1)
  return `${options}${meta ? `,"_meta":${meta}` : ''},"data":${data}}`
}

function writeHeadway(draft) {
  const {bus, topic, data, type, retain, priority, ttlMs, meta} = draft
  const operands = (...words) =>
    words.some(word => word.startsWith('-')) ? ['--', ...words] : words
  // The command has no option for `_meta`.
  if (meta || !fitsArgument(data))
    return pipe(bodyOf(draft), `${command()} ${shell('pub', '--ndjson', ...operands(bus))}`)
  const options = [
    type && `--type=${type}`,
    retain && '--retain',
    ttlMs && `--ttl=${ttlMs}ms`,
    priority && `--priority=${priority}`,
  ]
  return `${command()} ${shell('pub', ...options, ...operands(bus, topic, data))}`
}

function writeCurl(draft) {
  const url = `http://localhost/${busPath(draft.bus)}/events`
  const curl = shell('curl', '--unix-socket', instance.socket, url, '--json')
  const body = bodyOf(draft)
  return fitsArgument(body) ? `${curl} ${shell(body)}` : pipe(body, `${curl} @-`)
}

function writeGdbus({bus, topic, data, type, retain, priority, ttlMs, meta}) {
  if (!fitsArgument(literal(data)))
    throw new Error(t('This event is too large for gdbus, which takes it as an argument'))
  const options = [
    type && `"type": <${literal(type)}>`,
    retain && '"retain": <true>',
    ttlMs && `"ttl-ms": <uint64 ${ttlMs}>`,
    priority && `"priority": <${priority}>`,
    meta && `"meta": <${literal(meta)}>`,
  ]
  return shell(
    ...['gdbus', 'call', instance.system ? '--system' : '--session'],
    ...['--dest', 'org.headway.Headway1', '--object-path', objectPath(bus)],
    ...['--method', 'org.headway.Headway1.Bus.Publish'],
    ...[literal(topic), literal(data), `{${options.filter(Boolean).join(', ')}}`],
  )
}

function writePython({bus, topic, data, type, retain, priority, ttlMs, meta}) {
  const properties = [
    type && `event_type = ${literal(type)}`,
    retain && 'retain = True',
    ttlMs && `ttl_ms = ${ttlMs}`,
    priority && `priority = ${priority}`,
    meta && `meta = ${literal(meta)}`,
  ]
  return [
    'import gi',
    'gi.require_version("Headway", "1")',
    'from gi.repository import Headway',
    '',
    `event = Headway.Event.new(${literal(topic)}, ${literal(data)})`,
    ...properties.filter(Boolean).map(property => `event.props.${property}`),
    `Headway.Client(${instance.system ? 'uri="system"' : ''}).publish_events(${literal(bus)}, [event])`,
  ].join('\n')
}

const RECIPES = {headway: writeHeadway, curl: writeCurl, gdbus: writeGdbus, python: writePython}

// Throws an error for the user if the tool `name` cannot publish `entry`.
export const writeRecipe = (name, entry) => RECIPES[name](draftOf(entry))
