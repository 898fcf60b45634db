# SPDX-License-Identifier: LGPL-2.1-or-later
"""The examples of docs/celery.md, in a Django project with gunicorn, Beat and a worker."""
import http.client
import os
import pathlib
import re
import socket
import sqlite3
import subprocess
import sys

from celery_case import Case, rig, wait_for
from support import long

PAGE = pathlib.Path(rig.ROOT, "docs/celery.md").read_text()
EXAMPLES = dict(re.findall(r"<!-- ([^>\n]+) -->\n```python\n(.*?)```", PAGE, re.DOTALL))
SCRIPTS = dict(re.findall(r"<!-- ([^>\n]+) -->\n```sh\n(.*?)```", PAGE, re.DOTALL))

FILES = {
    "proj/__init__.py": "from .celery import app as celery_app\n",
    "proj/celery.py": EXAMPLES["proj/celery.py"],
    "proj/urls.py": f"""
from django.http import HttpResponse
from django.urls import path
from reports.models import Report
from reports.tasks import send_report
def order(request, customer):
    report = Report.objects.create(customer=customer)
    return HttpResponse({EXAMPLES['tenant'].strip()}.get(20))
urlpatterns = [path('<customer>', order)]
""",
    "reports/__init__.py": "",
    "reports/models.py": """
from django.db import models
class Report(models.Model):
    id = models.AutoField(primary_key=True)
    customer = models.TextField()
    is_sent = models.BooleanField(default=False)
""",
    "reports/tasks.py": """
import os, time
from celery import shared_task
from .models import Report
@shared_task
def send_report(number):
    return Report.objects.filter(id=number).update(is_sent=True)
@shared_task
def tick():
    Report.objects.create(customer='beat')
@shared_task(time_limit=0.5)
def hang():
    time.sleep(1000)
@shared_task
def crash():
    os.kill(os.getpid(), 9)
""",
}
# Beat starts as if it had last run two minutes ago, so the test need not wait for the next minute.
SETTINGS = """
import datetime
from celery.schedules import crontab
ALLOWED_HOSTS = ['*']
INSTALLED_APPS += ['reports']
CELERY_BEAT_SCHEDULE = {'tick': {'task': 'reports.tasks.tick', 'schedule': crontab(),
                                 'last_run_at': datetime.datetime.now(datetime.timezone.utc) - datetime.timedelta(minutes=2)}}
"""


class Project(Case):
    def create_project(self, settings):
        self.execute("-m", "django", "startproject", "proj", ".")
        pathlib.Path(self.folder, "reports").mkdir()
        for name, text in FILES.items():
            pathlib.Path(self.folder, name).write_text(text)
        with open(f"{self.folder}/proj/settings.py", "a") as file:
            file.write(SETTINGS + settings)
        self.execute("manage.py", "migrate", "--run-syncdb")

    def shell(self, script, **variables):
        functions = (
            f'celery() {{ exec {sys.executable} -m celery "$@"; }}\n'
            f'headway() {{ {os.environ["HEADWAY"]} --http=http+unix:{self.daemon.socket} "$@"; }}\n'
        )
        return self.spawn(
            "-c",
            'import os, sys; os.execlp("sh", "sh", "-ec", sys.argv[1])',
            functions + script,
            **variables,
        )

    def django(self, script, **variables):
        return self.execute(
            "-c",
            f"import proj, django; django.setup(); from reports.tasks import *; {script}",
            **variables,
        ).splitlines()

    def reports(self):
        database = sqlite3.connect(f"{self.folder}/db.sqlite3")
        self.addCleanup(database.close)
        return database.execute("SELECT customer, is_sent FROM reports_report").fetchall()


class Manual(Project):
    def test_every_example_is_tested(self):
        self.assertEqual(
            (len(EXAMPLES), sorted(EXAMPLES)),
            (
                PAGE.count("```python"),
                [
                    "priorities",
                    "proj/celery.py",
                    "proj/settings.py",
                    "remote settings",
                    "tasks.py",
                    "tenant",
                ],
            ),
        )
        # tests/packages/test-wheel.py runs `environment`, and tests/system/test-system.py `rules`.
        self.assertEqual(
            (len(SCRIPTS), sorted(SCRIPTS)),
            (
                PAGE.count("```sh"),
                ["buses", "containers", "drain", "environment", "find", "rules", "token", "watch"],
            ),
        )

    def test_a_django_project(self):
        self.create_project(EXAMPLES["proj/settings.py"] + EXAMPLES["priorities"])
        with socket.create_server(("127.0.0.1", 0)) as listener:
            command = [
                sys.executable,
                "-m",
                "gunicorn",
                "--preload",
                "-w2",
                "--threads=2",
                f"-bfd://{listener.fileno()}",
                "proj.wsgi",
            ]
            server = self.enterContext(
                subprocess.Popen(
                    command,
                    env={**self.daemon.environment, **self.variables},
                    cwd=self.folder,
                    pass_fds=[listener.fileno()],
                    stderr=subprocess.PIPE,
                )
            )
            self.addCleanup(server.terminate)
            port = listener.getsockname()[1]
        for words in ("worker", "-c2", "--without-mingle"), ("beat",):
            self.spawn("-m", "celery", "-A", "proj", *words)
        for customer in "acme", "initech":
            connection = http.client.HTTPConnection("127.0.0.1", port, timeout=rig.PATIENCE)
            self.addCleanup(connection.close)
            connection.request("GET", f"/{customer}")
            self.assertEqual(connection.getresponse().read(), b"1")
        self.assertEqual(
            self.django(
                "[print(type(task.delay().get(20, propagate=False)).__name__) for task in (hang, crash)]"
            ),
            ["TimeLimitExceeded", "WorkerLostError"],
        )
        wait_for(
            lambda: {("acme", 1), ("initech", 1), ("beat", 0)} == set(self.reports()),
            "the task of Beat",
        )
        self.assertLessEqual(
            {"celery.acme", "celery.initech", "celery.reports.tasks.tick"},
            {job["event"]["topic"] for job in self.jobs("done")},
        )

        (task_id,) = self.django(
            'result = send_report.apply_async(["x"], priority=7); result.get(20, propagate=False); print(result.id)'
        )
        (job,) = wait_for(
            lambda: [job for job in self.jobs("done") if task_id in str(job)], "the job"
        )
        self.assertEqual(job["priority"], 7)
        found = self.shell(SCRIPTS["find"], ID=task_id)
        self.assertEqual(found.wait_exit(), 0)
        for line, words in zip(
            found.out,
            [
                ("reports.tasks.hang", "TimeLimitExceeded"),
                ("reports.tasks.crash", "WorkerLostError"),
                (f"failure.{task_id}", "in send_report"),
                (f"task.{task_id}", "FAILURE"),
            ],
            strict=True,
        ):
            self.assertRegex(line, ".*".join(words))

        self.assertEqual(self.shell(SCRIPTS["watch"]).wait_exit(), 0)
        (seconds,) = self.django(
            "t = time.monotonic(); [r.get(20) for r in [send_report.delay(1) for _ in range(6)]];"
            "print(time.monotonic() - t)"
        )
        self.assertGreaterEqual(float(seconds), 1)

    def test_another_machine(self):
        self.daemon.arguments += rig.tls_arguments(self.folder)
        self.daemon.restart()
        self.assertEqual(
            self.shell((SCRIPTS["buses"] + SCRIPTS["token"]).replace(" --system", "")).wait_exit(),
            0,
        )
        self.create_project(
            EXAMPLES["remote settings"]
            .replace("https://jobs.example.org:8443", self.daemon.addresses["https"])
            .replace("/etc/proj", self.folder)
        )
        self.variables["SSL_CERT_FILE"] = f"{self.folder}/cert.pem"
        self.spawn("-m", "celery", "-A", "proj", "worker", "-Psolo", "--without-mingle")
        self.assertEqual(self.django("print(send_report.delay(1).get(20))"), ["0"])
        self.assertEqual(
            [job["event"]["principal"] for job in wait_for(lambda: self.jobs("done"), "the job")],
            ["token:proj"],
        )
        self.assertEqual(self.errors, "")


@long
class Containers(Project):
    daemon_arguments = ("--http-address=127.0.0.1:0",)

    def test_the_environment_and_the_metric_for_the_length_of_a_queue(self):
        setup = (SCRIPTS["buses"] + SCRIPTS["token"]).replace(" --system", "")
        setup += SCRIPTS["containers"].replace("http://headway:8787", self.daemon.addresses["http"])
        self.assertEqual(self.shell(setup + "celery -A shop call shop.add").wait_exit(), 0)
        self.assertEqual(
            [job["event"]["principal"] for job in self.jobs("waiting")], ["token:proj"]
        )
        metrics = self.shell("headway metrics")
        self.assertEqual(metrics.wait_exit(), 0)
        selector = re.search(r"`(headway_group_jobs.*?)`", PAGE)[1]
        self.assertIn(selector.replace(",", ',group="celery",') + " 1", metrics.out)


@long
class Draining(Project):
    def test_a_worker_drains_redis_and_stores_its_results_in_headway(self):
        self.create_project(EXAMPLES["proj/settings.py"])
        self.launch(["redis-server", "--port", "0", "--unixsocket", "redis", "--save", ""])
        wait_for(pathlib.Path(self.folder, "redis").exists, "Redis")
        url = f"redis+socket://{self.folder}/redis"
        (task_id,) = self.django("print(send_report.delay(1).id)", CELERY_BROKER_URL=url)
        self.shell(SCRIPTS["drain"], REDIS_URL=url)
        self.assertEqual(self.django(f'print(send_report.AsyncResult("{task_id}").get(20))'), ["0"])
        self.assertEqual(self.daemon.ask("GET", "/bus/celery")[0], 404)


if __name__ == "__main__":
    rig.main()
