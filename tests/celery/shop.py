# SPDX-License-Identifier: LGPL-2.1-or-later
"""The Celery application of the tests.

SETTINGS in the environment is a Python expression with further settings.
"""
import ctypes
import gc
import os
import sys
import time

import headway.celery  # noqa: F401
from celery import Celery, signals
from celery.exceptions import Reject
from kombu import Exchange, Queue
from kombu.common import Broadcast

# Otherwise each full collection goes through all the imported modules, and so does the exit.
gc.freeze()

app = Celery("shop", broker="headway://", backend="headway://")
app.conf.update(
    eval(
        os.environ.get("SETTINGS", "{}"),
        {"Queue": Queue, "Exchange": Exchange, "Broadcast": Broadcast},
    )
)
if "LEASE" in os.environ:
    headway.celery._sources.LEASE = float(os.environ["LEASE"])
if "IDLE" in os.environ:  # every chord counts as idle for that many seconds
    headway.celery._unlock.Idleness.count_seconds = lambda _: float(os.environ["IDLE"])
if "eventlet" in sys.modules:
    # With any broker, Celery 5.5 fails at SIGTERM, because its signal handler prints through
    # eventlet's os.write().
    import celery.apps.worker

    celery.apps.worker.safe_say = lambda *_: None


def record(text):
    with open("runs", "a") as file:
        file.write(f"{text}\n")


def noise(size):
    """Text that hardly compresses."""
    return os.urandom(size // 2).hex()


def await_file(name):
    while not os.path.exists(name):
        time.sleep(0.02)


if "GATED_RETRY" in os.environ:

    @signals.before_task_publish.connect(sender="celery.chord_unlock")
    def hold_retry(**_):
        gated.run("retry")


if "RECORD_FAILURES" in os.environ:

    @signals.task_failure.connect
    def record_failure(exception, **_):
        record(type(exception).__name__)


if "DEADLY_UNLOCK" in os.environ:

    @signals.task_prerun.connect
    def kill_unlock(task, **_):
        if task.name == "celery.chord_unlock":
            die.run("unlock")


@app.task(acks_late=True, reject_on_worker_lost=True)
def die(text):
    record(text)
    os.kill(os.getpid(), 9)


@app.task
def add(x, y):
    return x + y


@app.task
def total(numbers):
    return sum(numbers)


@app.task
def echo(value):
    return value


@app.task
def fail(size, is_noise=False):
    raise ValueError(make.run(size, is_noise))


@app.task
def make(size, is_noise=False):
    return noise(size) if is_noise else "x" * size


@app.task(ignore_result=True)
def note(text, seconds=0):
    record(text)
    time.sleep(seconds)


@app.task(ignore_result=True)
def other(text):
    record(text)


@app.task(acks_late=True, ignore_result=True)
def hold(text):
    """Runs until there is a file `go`."""
    record(text)
    await_file("go")


@app.task(bind=True)
def steps(self):
    for number in 1, 2:
        self.update_state(state="PROGRESS", meta={"step": number})
        await_file(f"step{number}")
    return "done"


@app.task(bind=True)
def flaky(self):
    if self.request.retries < 2:
        raise self.retry(countdown=0.05)
    return self.request.retries


@app.task(bind=True)
def orderly(self):
    """Succeeds only after its RETRY is stored."""
    if self.request.retries == 0:
        raise self.retry(countdown=0.05)
    while self.backend.get_state(self.request.id) != "RETRY":
        time.sleep(0.05)
    return 2


@app.task(bind=True, max_retries=1)
def overtaken(self):
    """Its RETRY is stored only after the next attempt has failed."""
    retry = self.retry(countdown=0, exc=ValueError("no"), throw=False)
    while self.backend.get_state(self.request.id) != "FAILURE":
        time.sleep(0.05)
    raise retry


@app.task(bind=True)
def postponed(self):
    raise self.retry(countdown=600)


@app.task(bind=True, acks_late=True)
def reject(self, requeue):
    if os.path.exists("rejected"):
        return self.request.delivery_info["redelivered"]
    open("rejected", "w").close()
    raise Reject(requeue=requeue)


@app.task(bind=True, acks_late=True, ignore_result=True)
def hold_and_tell(self, text):
    hold.run(f'{text} {self.request.delivery_info["redelivered"]}')


@app.task(acks_late=True)
def gated(name, value=None):
    """Runs until there is a file of that name."""
    record(name)
    await_file(name)
    return value


@app.task(bind=True)
def gated_retry(self, name, size=0):
    if self.request.retries == 0:
        gated.run(name)
        raise self.retry(args=[name, noise(size)], countdown=0.05)
    return getattr(self.request, "tenant", None)


@app.task
def collect(values):
    record(f"collected {len(values)}")
    return len(values)


@app.task(ignore_result=True)
def block(text, seconds):
    """A PyDLL keeps the interpreter lock during the call."""
    record(text)
    ctypes.PyDLL(None).usleep(int(seconds * 1e6))


@app.task(bind=True)
def dispatch(self, count):
    """Celery notes the children in the same way when they are sent."""
    self.request.children.extend(app.AsyncResult(os.urandom(16).hex()) for _ in range(count))
    return "sent"


@app.task(bind=True)
def extend_chord(self):
    self.add_to_chord(echo.s(1))


@app.task(bind=True)
def succeed_early(self, is_rejected=False):
    self.update_state(state="SUCCESS", meta="early")
    if is_rejected:
        raise Reject(requeue=False)
    return "returned"


def list_children(task_id):
    """Celery leaves the children of an unfinished task as tuples."""
    return [app.AsyncResult(child[0][0]) for child in app.AsyncResult(task_id).children]


@app.task(bind=True)
def mailing(self, steps, states_per_step=1, marks_children=False):
    """Gains children in `steps`. Returns whether its states have listed exactly those."""
    children, is_whole = self.request.children, True
    for number, count in enumerate(steps):
        children.extend(app.AsyncResult(os.urandom(16).hex()) for _ in range(count))
        task_id = children[-1].id if marks_children else self.request.id
        for _ in range(states_per_step):
            self.update_state(task_id, "PROGRESS", number)
        if number % 5 == 4:
            is_whole &= list_children(task_id) == children
    return is_whole


def report_progress(task_id, count, text, children=()):
    """Stores the states of a task with the argument `text`."""
    echo.push_request(id=task_id, args=[text], kwargs={})
    echo.request.children.extend(children)
    for step in range(count):
        echo.update_state(state="PROGRESS", meta=step)
    echo.pop_request()
