// SPDX-License-Identifier: LGPL-2.1-or-later
// Prints the events of the bus "news", and resumes after a restart of headwayd. dbus-next cannot
// receive file descriptors, so it cannot use OpenStream.
import { Variant, sessionBus } from '@jellybrick/dbus-next';

const NAME = 'org.headway.Headway1';
const session = sessionBus();
// dbus-next can miss the error of a call that is made before the connection is ready.
await session.getProxyObject('org.freedesktop.DBus', '/org/freedesktop/DBus');
const proxy = async (path, name) =>
  (await session.getProxyObject(NAME, path)).getInterface(`${NAME}.${name}`);

async function read(have) {
  const manager = await proxy('/org/headway/Headway1', 'Manager');
  const news = await proxy(await manager.GetBus('news'), 'Bus');
  const [path, info] = await news.Subscribe(['weather.*'], have);
  have.epoch ??= info.epoch;
  const subscription = await proxy(path, 'Subscription');
  for (;;) {
    for (const [id, topic, type, , , data, extra] of await subscription.Receive(100, -1)) {
      // Only a gap can move the position back, because a new epoch may have lower ids.
      const resumeId = extra['resume-id']?.value ?? id;
      if (resumeId > have['last-event-id'].value || (!id && type === 'gap')) {
        have['last-event-id'] = new Variant('t', resumeId);
        have.epoch = info.epoch;
      }
      if (id) {
        console.log(String(id), topic, JSON.parse(data));
      } else {
        console.error(type, data);
      }
      if (type === 'session_closed') return;
    }
  }
}

const have = { 'last-event-id': new Variant('t', 0n) };
for (;;) {
  try {
    await read(have);
    break;
  } catch (error) {
    console.error(error.message);
    await new Promise((resolve) => setTimeout(resolve, 1000));
  }
}
session.disconnect();
