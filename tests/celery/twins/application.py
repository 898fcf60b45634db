# SPDX-License-Identifier: LGPL-2.1-or-later
"""The application of the scenarios. Only its URL differs between the two sides."""
import os
import random
import time

import headway.celery  # noqa: F401
from celery import Celery, chain, group
from celery.exceptions import Ignore, Reject, SoftTimeLimitExceeded
from setups import SETUPS

app = Celery("application", broker=os.environ.get("TWIN_URL"), backend=os.environ.get("TWIN_URL"))
app.conf.update(SETUPS[os.environ.get("TWIN_SETUP", "stock")].settings)


def record(text):
    with open("runs", "a") as file:
        file.write(f"{text}\n")


def await_gate(name):
    while not os.path.exists(f"gate-{name}"):
        time.sleep(0.01)


def noise(size):
    """Text that hardly compresses."""
    return random.Random(0).randbytes(size // 2).hex()


@app.task
def add(x, y):
    return x + y


@app.task
def echo(value):
    return value


@app.task
def length(value):
    return len(value)


@app.task
def make(size, is_noise=False):
    return noise(size) if is_noise else "x" * size


@app.task
def fail(*_):
    raise KeyError("codec")


@app.task
def note(text):
    record(text)
    return text


@app.task
def now():
    return time.time()


@app.task
def hold(name, value=None):
    record(name)
    await_gate(name)
    return value


@app.task(acks_late=True)
def hold_late(name):
    hold.run(name)


@app.task
def nap(seconds, value=None):
    time.sleep(seconds)
    return value


@app.task
def on_error(request, error, _traceback):
    record(f"{type(error).__name__} in {request.task}")


@app.task(bind=True)
def tell(self, *names):
    return [self.request.get(name) for name in names]


@app.task(bind=True)
def report(self):
    return self.request.delivery_info["routing_key"]


@app.task(bind=True)
def tell_priority(self, *_):
    return self.request.delivery_info["priority"]


@app.task(bind=True)
def flaky(self, value=None, gate=None):
    if self.request.retries < 2:
        if gate is not None:
            hold.run(gate)
        raise self.retry(countdown=0.05)
    return self.request.retries if value is None else value


@app.task(autoretry_for=(KeyError,), max_retries=2, default_retry_delay=0.05)
def hopeless():
    record("attempt")
    raise KeyError("codec")


@app.task(bind=True)
def progress(self):
    await_gate("progress")
    self.update_state(state="PROGRESS", meta={"done": 1})
    await_gate("end")
    return "all"


@app.task(bind=True)
def give_up(self):
    self.update_state(state="SKIPPED", meta="not needed")
    raise Ignore


@app.task(acks_late=True)
def refuse_once():
    record("attempt")
    if not os.path.exists("gate-refused"):
        open("gate-refused", "w").close()
        raise Reject(requeue=True)
    return "accepted"


@app.task
def die_once():
    record("attempt")
    if not os.path.exists("gate-died"):
        open("gate-died", "w").close()
        os.kill(os.getpid(), 9)
    return "survived"


@app.task(soft_time_limit=0.1)
def dawdle():
    try:
        time.sleep(60)
    except SoftTimeLimitExceeded:
        return "cleaned up"


@app.task(rate_limit="10/s")
def limited():
    return time.time()


@app.task(bind=True)
def become(self, kind):
    raise self.replace(
        {
            "task": add.s(1, 2),
            "chain": chain(add.s(1, 2), add.s(3)),
            "group": group(add.s(1, 1), add.s(2, 2)),
        }[kind]
    )


@app.task(bind=True)
def extend_chord(self, value):
    self.add_to_chord(nap.s(0.3, value + 100))
    return value


@app.task
def dispatch(count):
    for number in range(count):
        add.delay(number, number)
    return count


@app.task(bind=True)
def announce(self, state, then):
    """Stores a final state before its end."""
    self.update_state(state=state, meta="early" if state == "SUCCESS" else KeyError("early"))
    if then == "ignore":
        raise Ignore
    if then == "replace":
        raise self.replace(nap.s(0.5, "replaced"))
    return nap.run(0.5, "returned")


@app.task(bind=True)
def load(self, _text, steps, size=0):
    for step in range(steps):
        self.update_state(state="PROGRESS", meta=[step, noise(size)])
    hold.run("loaded")


@app.task(serializer="pickle")
def represent(*values):
    return repr(values)
