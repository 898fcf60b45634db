// SPDX-License-Identifier: LGPL-2.1-or-later
// Makes the introspected libheadway behave like a JavaScript library: objects as data, optional
// arguments, promises and `for await`.

// For each class, the methods that have an asynchronous variant, with their number of arguments
// before the cancellable.
const METHODS = {
    Client: {
        publish_events: 2, create_bus: 2, set_storage: 2, close_bus: 1, describe_bus: 1, list_buses: 0,
        get_metrics: 0, get_values: 2, create_group: 3, join_group: 3, describe_group: 2, list_groups: 1,
        delete_group: 2, list_failed: 3, retry_failed: 4, discard_failed: 4, call_manager: 2,
        schedule: 2, list_scheduled: 1, cancel_scheduled: 2, list_refused: 2, discard_refused: 2,
        change_group: 3, list_jobs: 2, wait_for_jobs: 3, cancel_jobs: 2, retry_jobs: 2, cancel_scheduled_of: 2,
        purge: 2, run_scheduled: 2,
    },
    Subscription: {next: 0},
    Publisher: {send_event: 1, flush: 0},
    Worker: {next: 0, flush: 0},
    Handler: {close: 0},
};

function pad(args, length) {
    return Array.from({length}, (_, i) => args[i] ?? null);
}

const CAUSES_MAX = 16;
// A BigInt passes through JSON.stringify() and JSON.parse() as a string with this prefix.
const MARK = `bigint:${Math.random().toString(36).slice(2)}:`;
const MARKED = new RegExp(`"${MARK}(-?\\d+)"`, 'g');
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

// JSON.stringify() would turn these into {} or null, or leave out a part.
function losesContent(original, value) {
    if (value === null)
        return original instanceof Date;
    if (value instanceof Error)
        return ['cause', 'errors'].some(name => Object.getOwnPropertyDescriptor(value, name)?.enumerable === false);
    return [Promise, RegExp, ArrayBuffer, DataView, WeakMap, WeakSet].some(cls => value instanceof cls) ||
        typeof value?.next === 'function' && Object.keys(value).length === 0;
}

const warnings = new Set();

function warnOnce(message) {
    if (warnings.size < warnings.add(message).size)
        log(`Headway: ${message}`);
}

// An infinite number would become null, which removes a retained value. An Error becomes its own
// members with its name and message.
function toJson(data) {
    // JSON.stringify() finds a cycle only if it gets the same object again.
    const copies = new Map();

    function replace(key, value) {
        if ((typeof value === 'number' && !Number.isFinite(value)) || value instanceof Map || value instanceof Set)
            throw new TypeError(`JSON cannot express ${value}`);
        if (losesContent(this[key], value))
            warnOnce(`JSON cannot express the content of this ${this[key].constructor?.name}`);
        if (value instanceof Error && !copies.has(value))
            copies.set(value, {name: value.name, message: value.message, ...value});
        return typeof value === 'bigint' ? MARK + value : copies.get(value) ?? value;
    }
    const text = typeof data === 'string' ? data : JSON.stringify(data, replace)?.replace(MARKED, '$1');

    if (text === undefined)
        throw new TypeError(`JSON cannot express a value of the type ${typeof data}`);
    return text;
}

// Turns each integer whose digits a number would change into a marked string.
function markLongIntegers(text) {
    if (!/\d{16}/.test(text))
        return text;
    return text.replace(STRING_OR_NUMBER, token => /^-?\d{16,}$/.test(token) && String(Number(token)) !== token ? `"${MARK}${token}"` : token);
}

function defineJson(event) {
    let hasWarned = false;

    Object.defineProperty(event, 'json', {
        get() {
            const {data} = this;
            if (!hasWarned && markLongIntegers(data) !== data) {
                hasWarned = true;
                log('Headway: event.json has rounded an integer; event.bigIntJson has it as a BigInt');
            }
            return JSON.parse(data);
        },
    });
    Object.defineProperty(event, 'bigIntJson', {
        get() {
            return JSON.parse(markLongIntegers(this.data),
                (_, value) => typeof value === 'string' && value.startsWith(MARK) ? BigInt(value.slice(MARK.length)) : value);
        },
    });
}

// Without this, an assignment to a received event would only log a critical warning.
function guardOptions(event) {
    for (const name of ['priority', 'cron', 'time_zone', 'timeZone']) {
        const property = name.replace('Z', '_z');
        Object.defineProperty(event, name, {
            configurable: true,
            get() {
                return this[`get_${property}`]();
            },
            set(value) {
                if (this.id || this.timestamp)
                    throw new TypeError(`cannot set ${name} of a received event; create a new event`);
                this[`set_${property}`](value ?? null);
            },
        });
    }
}

// Names an error and its causes.
function describe(reason) {
    const found = new Set([reason]);

    for (const error of found) {
        for (const cause of [...error instanceof AggregateError ? error.errors : [], error?.cause]) {
            if (cause !== undefined && cause !== null && found.size < CAUSES_MAX)
                found.add(cause);
        }
    }
    return [...found].map(String).join('; caused by ').replaceAll('\0', ' ');
}

function wrapPair(prototype, name, nArguments, isBlockingCancellable) {
    const blocking = prototype[name];
    const start = prototype[`${name}_async`];

    if (isBlockingCancellable) {
        prototype[name] = function (...args) {
            return blocking.apply(this, pad(args, nArguments + 1));
        };
    }
    prototype[`${name}_async`] = function (...args) {
        if (args[nArguments + 1] !== undefined)
            return start.apply(this, args);
        return new Promise(resolve => {
            start.call(this, ...pad(args, nArguments + 1), (_, result) => resolve(result));
        }).then(result => this[`${name}_finish`](result));
    };
}

// `rest` may begin with a plain object that has further properties of the event.
function takeEvent(Headway, topic, data, rest) {
    const {meta = null, ...given} = rest[0]?.constructor === Object ? rest.shift() : {};
    const options = Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined));

    if (options.at instanceof Date)
        options.at = options.at.getTime() * 1000;
    if (Number.isNaN(options.at) || (options.at >= 1e9 && options.at < 1e13))
        throw new RangeError(`at is ${options.at}; expected a Date or microseconds since 1970`);
    // GJS would make an integer of anything.
    if ('priority' in options && !Number.isInteger(Number(options.priority)))
        throw new RangeError(`priority is ${options.priority}; expected a whole number from -9 to 9`);
    return new Headway.Event({...options, topic, data: toJson(data), meta: meta === null ? null : toJson(meta)});
}

// Converts a plain object such as {ids: [17]} or {max_running: 2}.
function toVariant(options) {
    const {Variant} = imports.gi.GLib;
    const signatures = {boolean: 'b', number: 'u', string: 's'};
    const convert = (key, value) => new Variant(signatures[typeof value] ?? (key === 'ids' ? 'at' : 'as'), value);

    if (options?.constructor !== Object)
        return options;
    return new Variant('a{sv}', Object.fromEntries(Object.entries(options).map(
        ([key, value]) => [key.replaceAll('_', '-'), value instanceof Variant ? value : convert(key, value)])));
}

function wrapJobMethods(client) {
    const positions = {list_jobs: 1, wait_for_jobs: 1, cancel_jobs: 1, retry_jobs: 1, create_group: 2, join_group: 2, change_group: 2};

    for (const [name, position] of Object.entries(positions)) {
        for (const variant of [name, `${name}_async`]) {
            const method = client[variant];
            client[variant] = function (...args) {
                args[position] = toVariant(args[position]);
                if (name === 'wait_for_jobs')
                    args[2] ??= -1;
                return method.apply(this, args);
            };
        }
    }
}

// The library cancels a job from another thread, in which JavaScript cannot run. So a program gets a
// second cancellable, which follows the first from the main loop until the job is settled.
function wrapJob(job) {
    const {Gio, GObject} = imports.gi;
    const getCancellable = job.get_cancellable;

    job.get_cancellable = function () {
        if (!this._cancellable) {
            const own = this._cancellable = new Gio.Cancellable();
            this._watch = getCancellable.call(this).source_new();
            GObject.source_set_closure(this._watch, () => Boolean(own.cancel()));
            this._watch.attach(null);
        }
        return this._cancellable;
    };
    Object.defineProperty(job, 'cancellable', {get: job.get_cancellable});
    for (const name of ['set_progress', 'ack_with_result']) {
        const method = job[name];
        job[name] = function (value) {
            return method.call(this, toJson(value));
        };
    }
    for (const name of ['ack', 'ack_with_result', 'nack', 'nack_with_delay', 'fail', 'release', 'postpone']) {
        const settle = job[name];
        job[name] = function (...args) {
            const result = settle.apply(this, args);
            this._watch?.destroy();
            return result;
        };
    }
}

async function* generate(source, cancellable) {
    try {
        let item;
        while ((item = source.try_next() ?? await source.next_async(cancellable)))
            yield item;
    } catch (error) {
        if (!cancellable.is_cancelled())
            throw error;
    } finally {
        source.pause();
    }
}

// A generator queues return() and throw() behind a pending next(), which a quiet bus never ends.
function iterate() {
    const cancellable = new imports.gi.Gio.Cancellable();
    const generator = generate(this, cancellable);

    for (const name of ['return', 'throw']) {
        const end = generator[name];
        generator[name] = value => {
            cancellable.cancel();
            return end.call(generator, value);
        };
    }
    return generator;
}

function _init() {
    const Headway = this;

    for (const [cls, methods] of Object.entries(METHODS)) {
        for (const [name, nArguments] of Object.entries(methods))
            wrapPair(Headway[cls].prototype, name, nArguments, cls !== 'Handler');
    }
    const send = Headway.Publisher.prototype.send;
    for (const suffix of ['', '_async']) {
        Headway.Client.prototype[`publish${suffix}`] = function (bus, topic, data, ...rest) {
            const event = takeEvent(Headway, topic, data, rest);
            return this[`publish_events${suffix}`](bus, [event], ...rest);
        };
        const schedule = Headway.Client.prototype[`schedule${suffix}`];
        Headway.Client.prototype[`schedule${suffix}`] = function (bus, event, ...rest) {
            if (typeof event === 'string')
                event = takeEvent(Headway, event, rest.shift(), rest);
            return schedule.call(this, bus, event, ...rest);
        };
        Headway.Publisher.prototype[`send${suffix}`] = function (topic, data, ...rest) {
            if (suffix === '' && rest[0]?.constructor !== Object)
                return send.call(this, topic, toJson(data), rest[0] ?? null);
            const event = takeEvent(Headway, topic, data, rest);
            return this[`send_event${suffix}`](event, ...rest);
        };
    }
    for (const name of ['nack', 'nack_with_delay', 'fail', 'postpone']) {
        const settle = Headway.Job.prototype[name];
        Headway.Job.prototype[name] = function (reason = null, ...rest) {
            settle.call(this, reason === null ? null : describe(reason), ...rest.slice(0, ['nack', 'fail'].includes(name) ? 0 : 1));
        };
    }
    const remove = Headway.Handler.prototype.remove;
    Headway.Handler.prototype.remove = function (cancellable = null) {
        return remove.call(this, cancellable);
    };
    wrapJobMethods(Headway.Client.prototype);
    wrapJob(Headway.Job.prototype);
    defineJson(Headway.Event.prototype);
    guardOptions(Headway.Event.prototype);
    Headway.Subscription.prototype[Symbol.asyncIterator] = iterate;
    Headway.Worker.prototype[Symbol.asyncIterator] = iterate;
}
