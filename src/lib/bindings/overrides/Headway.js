// SPDX-License-Identifier: LGPL-2.1-or-later
// Adds `for await (const event of subscription)` to the introspected libheadway.

function wait(subscription) {
    return new Promise(resolve => subscription.next_async(null, (_, result) => resolve(result)));
}

function _init() {
    this.Subscription.prototype[Symbol.asyncIterator] = async function* () {
        let event;
        while ((event = this.try_next() ?? this.next_finish(await wait(this))))
            yield event;
    };
}
