# SPDX-License-Identifier: LGPL-2.1-or-later
"""One thread serves all sockets of a trial, whenever the trial waits for something."""
import selectors
import time

POLL_SECONDS = 0.02


class Loop:
    def __init__(self, patience):
        self.selector = selectors.DefaultSelector()
        self.patience = patience

    def watch(self, file, on_readable):
        self.selector.register(file, selectors.EVENT_READ, on_readable)

    def unwatch(self, file):
        if file.fileno() >= 0 and file.fileno() in self.selector.get_map():
            self.selector.unregister(file)

    def close(self, file):
        self.unwatch(file)
        file.close()

    def turn(self, timeout=0):
        """Returns whether anything has arrived."""
        ready = self.selector.select(timeout)
        for key, _ in ready:
            if key.fileobj.fileno() >= 0:
                key.data()
        return bool(ready)

    def count_down(self, remaining):
        """Waits until remaining() is 0. Returns False if it has stopped falling instead."""
        least, deadline = float("inf"), 0
        while (count := remaining()) > 0:
            now = time.monotonic()
            if count < least:
                least, deadline = count, now + self.patience
            elif now > deadline:
                return False
            while self.turn(POLL_SECONDS) and time.monotonic() < now + POLL_SECONDS:
                pass
        return True

    def until(self, condition, what):
        if not self.count_down(lambda: int(not condition())):
            raise TimeoutError(f"waited in vain until {what}")
