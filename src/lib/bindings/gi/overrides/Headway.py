# SPDX-License-Identifier: LGPL-2.1-or-later
"""Adds `for event in subscription` to the introspected libheadway."""

import threading

from gi.module import get_introspection_module
from gi.repository import Gio, GLib

__all__ = []

_thread = threading.local()


def _get_context():
    """Python hears Ctrl-C only in the default context, which belongs to the main thread."""
    if threading.current_thread() is threading.main_thread() or GLib.MainContext.get_thread_default():
        return GLib.MainContext.ref_thread_default()
    if not hasattr(_thread, 'context'):
        _thread.context = GLib.MainContext()
    return _thread.context


def _quit_soon(loop):
    """Ctrl-C calls quit(), maybe just before the loop runs. The loop would forget a plain quit()."""
    source = GLib.timeout_source_new(0)
    source.set_callback(lambda *_: GLib.MainLoop.quit(loop))
    source.attach(loop.get_context())


def _wait(subscription):
    """Runs a main loop, because Ctrl-C cannot end the blocking next()."""
    context = _get_context()
    loop = GLib.MainLoop(context)
    loop.quit = lambda: _quit_soon(loop)
    cancellable = Gio.Cancellable()
    results = []

    def on_ready(_, result):
        results.append(result)
        GLib.MainLoop.quit(loop)

    context.push_thread_default()
    try:
        subscription.next_async(cancellable, on_ready)
        loop.run()
    except BaseException:
        # A cancelled call leaves its event to the next loop.
        cancellable.cancel()
        raise
    finally:
        context.pop_thread_default()
    return subscription.next_finish(results[0])


def _iterate(subscription):
    while event := subscription.try_next() or _wait(subscription):
        yield event


get_introspection_module('Headway').Subscription.__iter__ = _iterate
