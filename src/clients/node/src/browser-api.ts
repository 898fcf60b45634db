// SPDX-License-Identifier: LGPL-2.1-or-later
// The type declarations of headway-client/browser. They leave out what browser.js exports only for
// the Node.js client.
export { HeadwayError, subscribe } from './browser.js';
export type { BrowserSubscribeOptions as SubscribeOptions, Event, ReceivedEvent } from './types.js';
