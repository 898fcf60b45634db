// SPDX-License-Identifier: LGPL-2.1-or-later
// Publishes three events with @jellybrick/dbus-next. Options are Variant objects, and ids are
// BigInt.
import { DBusError, Variant, sessionBus } from '@jellybrick/dbus-next';

const NAME = 'org.headway.Headway1';
const session = sessionBus();
const proxy = async (path, name) =>
  (await session.getProxyObject(NAME, path)).getInterface(`${NAME}.${name}`);

/** Returns the id of the event, a BigInt. Waits while the rate limit is exceeded. */
async function publish(bus, topic, data, options = {}) {
  for (;;) {
    try {
      const [id] = await bus.Publish(topic, JSON.stringify(data), options);
      return id;
    } catch (error) {
      if (!(error instanceof DBusError) || error.type !== `${NAME}.Error.RateLimited`) throw error;
      const [, wait] = /retry-after-ms=(\d+)/.exec(error.text);
      await new Promise((resolve) => setTimeout(resolve, Number(wait)));
    }
  }
}

const manager = await proxy('/org/headway/Headway1', 'Manager');
const news = await proxy(await manager.GetBus('news'), 'Bus');
for (const knots of [12, 17, 21])
  console.log(
    String(await publish(news, 'weather.wind', { knots }, { type: new Variant('s', 'reading') })),
  );
session.disconnect();
