// SPDX-License-Identifier: LGPL-2.1-or-later
// The declarations of headway-client/browser, which leave out what it exports only for Node.js.
export { HeadwayError, subscribe } from './browser.js';
export type { BrowserSubscribeOptions as SubscribeOptions, Event, ReceivedEvent } from './types.js';
