// SPDX-License-Identifier: LGPL-2.1-or-later
// Prints the new weather events of the bus "news" with Gio, and resumes after a restart of
// headwayd. Run it with "gjs -m gjs-gio.js".
import Gio from 'gi://Gio';
import GLib from 'gi://GLib';
import System from 'system';

const NAME = 'org.headway.Headway1';
const DBUS = 'org.freedesktop.DBus';
const WINDOW = 64;
const ACK_BYTES = 128 * 1024;
const ACK_DELAY_MS = 200;

Gio._promisify(Gio.DBusConnection.prototype, 'call');
const session = Gio.DBus.session;
let position = null;

// An object is given as its bus name, its path and its interface.
async function call(object, method, signature, ...values) {
  const body = new GLib.Variant(signature, values);
  const reply = await session.call(...object, method, body, null, 0, -1, null);
  return reply.recursiveUnpack();
}

function handle([id, topic, type, , , data, extra], epoch) {
  if (id === 0) printerr(type, data);
  else print(id, topic, data);

  // Only a gap can move the position back, because a new epoch may have lower ids.
  const resumeId = extra['resume-id'] ?? id;
  if (resumeId > position.id || (id === 0 && type === 'gap')) position = { id: resumeId, epoch };
}

// Resolves to the reason of the notice "closed".
function follow(owner, path, epoch) {
  const iface = `${NAME}.Subscription`;
  const subscription = [owner, path, iface];
  let [handled, acknowledged, bytes] = [0, 0, 0];
  let timer, signal, watch;

  return new Promise((resolve, reject) => {
    function acknowledge() {
      // An error can be the only sign that the subscription has ended behind a full window.
      call(subscription, 'Acknowledge', '(t)', handled).catch(reject);
      clearTimeout(timer);
      [acknowledged, bytes, timer] = [handled, 0, undefined];
    }

    function onEvent(_connection, _sender, _path, _iface, _member, body) {
      const [sequence, event] = body.recursiveUnpack();
      const [id, , type, , , data] = event;
      handle(event, epoch);
      if (id === 0 && type === 'closed') resolve(JSON.parse(data).reason);

      handled = sequence;
      bytes += body.get_size();
      if (handled - acknowledged >= WINDOW / 2 || bytes >= ACK_BYTES) acknowledge();
      else timer ??= setTimeout(acknowledge, ACK_DELAY_MS);
    }

    signal = session.signal_subscribe(owner, iface, 'Event', path, null, 0, onEvent);
    watch = session.watch_name(owner, 0, null, () => reject(new Error('headwayd has exited')));
    call(subscription, 'StartSignals', '(u)', WINDOW).catch(reject);
  }).finally(() => {
    clearTimeout(timer);
    session.signal_unsubscribe(signal);
    session.unwatch_name(watch);
    // This fails if the subscription is already gone.
    call(subscription, 'Close', '()').catch(() => {});
  });
}

async function read() {
  const manager = [NAME, '/org/headway/Headway1', `${NAME}.Manager`];
  const [busPath] = await call(manager, 'GetBus', '(s)', 'news');
  // A subscription belongs to one process, so use the unique name of that process.
  const [owner] = await call([DBUS, '/org/freedesktop/DBus', DBUS], 'GetNameOwner', '(s)', NAME);

  const options = {};
  if (position !== null) {
    options['last-event-id'] = new GLib.Variant('t', position.id);
    options.epoch = new GLib.Variant('s', position.epoch);
  }
  const bus = [owner, busPath, `${NAME}.Bus`];
  const [path, info] = await call(bus, 'Subscribe', '(asa{sv})', ['weather.*'], options);
  position ??= { id: info['last-id'], epoch: info.epoch };
  return follow(owner, path, info.epoch);
}

for (;;) {
  const reason = await read().catch((error) => printerr(error.message));
  if (reason === 'bus') break;
  if (reason === 'access') System.exit(1);
  await new Promise((resolve) => setTimeout(resolve, 1000));
}
