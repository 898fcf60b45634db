# SPDX-License-Identifier: LGPL-2.1-or-later
"""The Python package as users install it, running the examples of its README outside the checkout.
"""
import glob
import pathlib
import re
import shutil
import signal
import subprocess
import sys

import rig
from rig import PYTHON_PACKAGE, ROOT, wait_for
from support import long


class Installed(rig.Case):
    def setUp(self):
        super().setUp()
        self.start_daemon(*rig.tls_arguments(self.folder))
        self.python = f"{self.folder}/venv/bin/python"
        # httpx, pip and setuptools are those of the system, so nothing is downloaded.
        self.execute(
            sys.executable, "-m", "venv", "--without-pip", "--system-site-packages", "venv"
        )
        readme = pathlib.Path(PYTHON_PACKAGE, "README.md").read_text()
        examples = re.findall(r"<!-- (\S+) -->\n```python\n(.*?)```", readme, re.DOTALL)
        self.assertEqual(len(examples), readme.count("```python"))
        for name, text in examples:
            pathlib.Path(self.folder, name).write_text(text)

    def execute(self, *command, **variables):
        done = subprocess.run(
            command,
            cwd=self.folder,
            env={**self.daemon.environment, **variables},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=200,
        )
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def install(self, source):
        self.execute(
            self.python,
            "-m",
            "pip",
            "install",
            "--no-index",
            "--no-build-isolation",
            "--no-cache-dir",
            source,
        )

    def install_wheel(self):
        self.execute(f"{ROOT}/scripts/packages.sh", "packages", "python")
        # On Debian 13, kombu declares that it needs this package, but uses the zones of the system.
        zones = (
            next(pathlib.Path(self.python).parents[1].glob("lib/*/site-packages"))
            / "tzdata-2100.dist-info"
        )
        zones.mkdir(exist_ok=True)
        (zones / "METADATA").write_text("Metadata-Version: 2.1\nName: tzdata\nVersion: 2100\n")
        self.install(glob.glob(f"{self.folder}/packages/*.whl")[0] + "[celery,speedups]")

    def run_examples(self, scheme=None):
        variables = (
            {}
            if scheme is None
            else {
                "HEADWAY_ADDRESS": self.daemon.addresses[scheme],
                "SSL_CERT_FILE": f"{self.folder}/cert.pem",
                "HEADWAY_TOKEN": pathlib.Path(self.folder, "headway/token").read_text().strip(),
            }
        )
        worker = self.launch([self.python, "worker.py"], **variables)
        wait_for(
            lambda: self.daemon.ask("GET", "/bus/photos/groups/thumbnails")[0] == 200 or worker.err,
            "the group",
        )
        self.assertEqual(worker.err, [])
        reader = self.launch([self.python, "-u", "subscribe.py"], **variables)
        self.assertEqual(
            self.execute(self.python, "publish.py", **variables),
            "{'width': 128, 'file': 'cat.jpg'}\n",
        )
        self.assertEqual(
            self.execute(self.python, "publish_async.py", **variables),
            "{'width': 128, 'file': 'dog.jpg'}\n",
        )
        last = self.daemon.call("GET", "/bus/photos")["lastEventId"]
        self.assertEqual(
            reader.wait_lines(2),
            [
                f"{last - 1} image.new {{'file': 'cat.jpg'}}",
                f"{last} image.new {{'file': 'dog.jpg'}}",
            ],
        )
        worker.process.send_signal(signal.SIGTERM)
        self.assertEqual((worker.wait_exit(), worker.err), (0, []))
        self.daemon.call("DELETE", "/bus/photos")
        self.assertEqual((reader.wait_exit(), reader.err), (0, []))
        wait_for(lambda: self.daemon.ask("GET", "/bus/photos")[0] == 404, "the end of the bus")

    def run_celery(self, has_import):
        """Without the import, Celery finds the backend by the entry point of the package."""
        page = pathlib.Path(ROOT, "docs/celery.md").read_text().partition("## In containers")[0]
        example = re.search(r"<!-- tasks.py -->\n```python\n(.*?)```", page, re.DOTALL)[1]
        variables = (
            {} if has_import else dict(re.findall(r"^export (CELERY_\w+)=(.*)", page, re.MULTILINE))
        )
        if not has_import:
            example = re.sub(r"import headway.celery|, broker=.*(?=\))", "", example)
            self.assertNotIn("headway", example)
        pathlib.Path(self.folder, "tasks.py").write_text(example)
        worker = self.launch([self.python, "-m", "celery", "-A", "tasks", "worker"], **variables)
        program = "import celery, tasks; print(celery.chord([tasks.add.s([1], [2]).set(ignore_result=True)], tasks.add.s([3]))().get(30))"
        self.assertEqual(self.execute(self.python, "-c", program, **variables), "[[1, 2], 3]\n")
        worker.process.terminate()
        self.assertEqual(worker.wait_exit(), 0)
        self.execute(self.python, "-c", 'import sys, headway; assert "celery" not in sys.modules')


class Wheel(Installed):
    def test_the_examples_run_over_the_socket_and_https(self):
        self.install_wheel()
        [info] = pathlib.Path(self.folder).glob("venv/lib/*/site-packages/headway*.dist-info")
        self.assertEqual(
            info.name,
            f'headway_client-{self.daemon.call("GET", "/capabilities")["server"]["version"]}.dist-info',
        )
        self.assertIn("Provides-Extra: speedups", (info / "METADATA").read_text())
        self.assertTrue((info.parent / "headway/py.typed").exists() and list(info.rglob("COPYING")))
        self.run_examples()
        self.run_examples("https")
        self.assertEqual(self.execute(self.python, "stream.py"), "Hello, world")
        self.run_celery(has_import=False)
        self.execute(self.python, "-m", "unittest", "test_handler.py", "test_queue.py")
        self.execute(
            self.python,
            "-c",
            """import asyncio, headway, lifespan
async def main():
    async with lifespan.lifespan(None), headway.AsyncClient() as client:
        await client.create_bus('mail', queue=True)
        assert await client.wait('mail', await client.publish('mail', 't'), timeout=30) == 'sent'
asyncio.run(main())""",
        )


@long
class Elsewhere(Installed):
    def test_it_installs_from_a_git_url(self):
        # A repository of its own has the uncommitted changes too, and exists even if the checkout
        # is a tarball.
        shutil.copytree(PYTHON_PACKAGE, f"{self.folder}/repository/src/clients/python")
        for words in (
            "init",
            "add .",
            "-c user.name=Test -c user.email=test@example.org commit --message=Test",
        ):
            self.execute("git", "-C", "repository", *words.split())
        self.install(
            f"headway-client[celery] @ git+file://localhost{self.folder}/repository#subdirectory=src/clients/python"
        )
        self.run_examples("http")
        self.run_celery(has_import=True)

    def test_it_loads_beside_the_bindings_of_libheadway(self):
        self.install_wheel()
        program = (
            "import gi, headway; gi.require_version('Headway', '1'); from gi.repository import Headway\n"
            f"Headway.Client(uri='http+unix:{self.daemon.socket}').publish('b', 't', [1])\n"
            "print(headway.Client().history('b')[0].data, headway.Error is Headway.Error)"
        )
        self.assertEqual(self.execute(self.python, "-c", program), "[1] False\n")

    def test_mypy_checks_programs_against_it(self):
        self.install_wheel()
        pathlib.Path(self.folder, "wrong.py").write_text(
            'import headway\nname: str = headway.Client().publish("b", 7)\n'
        )
        programs = glob.glob("*.py", root_dir=self.folder)
        done = subprocess.run(
            ["mypy", f"--python-executable={self.python}", *programs],
            cwd=self.folder,
            capture_output=True,
            text=True,
        )
        self.assertEqual(
            sorted(re.findall(r"(?m)^(\S+): error: .*\[(.*)\]$", done.stdout)),
            [("wrong.py:2", "arg-type"), ("wrong.py:2", "assignment")],
            done.stdout + done.stderr,
        )


if __name__ == "__main__":
    rig.main()
