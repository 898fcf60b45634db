# SPDX-License-Identifier: LGPL-2.1-or-later
"""The Celery application of the tests. SETTINGS in the environment is a Python expression with further settings."""
import os
import time

import headway.celery  # noqa: F401
from celery import Celery
from celery.exceptions import Reject
from kombu import Exchange, Queue
from kombu.common import Broadcast

app = Celery('shop', broker='headway://', backend='headway://')
app.conf.update(eval(os.environ.get('SETTINGS', '{}'), {'Queue': Queue, 'Exchange': Exchange, 'Broadcast': Broadcast}))
if 'LEASE' in os.environ:
    headway.celery._sources.LEASE = float(os.environ['LEASE'])


def record(text):
    with open('runs', 'a') as file:
        file.write(f'{text}\n')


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
def fail(size):
    raise ValueError('x' * size)


@app.task
def make(size):
    return 'x' * size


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
    while not os.path.exists('go'):
        time.sleep(0.02)


@app.task(bind=True)
def steps(self):
    for number in 1, 2:
        self.update_state(state='PROGRESS', meta={'step': number})
        while not os.path.exists(f'step{number}'):
            time.sleep(0.02)
    return 'done'


@app.task(bind=True)
def flaky(self):
    if self.request.retries < 2:
        raise self.retry(countdown=0.05)
    return self.request.retries


@app.task(bind=True, acks_late=True)
def reject(self, requeue):
    if os.path.exists('rejected'):
        return self.request.delivery_info['redelivered']
    open('rejected', 'w').close()
    raise Reject(requeue=requeue)


@app.task(bind=True, acks_late=True, ignore_result=True)
def hold_and_tell(self, text):
    hold.run(f'{text} {self.request.delivery_info["redelivered"]}')
