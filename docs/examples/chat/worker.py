# SPDX-License-Identifier: LGPL-2.1-or-later
"""Writes the answers of the chat in docs/streaming.md."""
import asyncio
import re
import uuid
from collections.abc import AsyncIterator, Awaitable, Callable

import headway
from permission import Asker, refuse_on_stop


def token(number: int) -> str:
    """Each line has ten numbers, and every second line is indented."""
    if number % 10 != 0:
        return f"{number} "
    return f"{number}\n" if number % 20 == 0 else f"{number}\n    "


async def model(question: str, may_run: Callable[[str], Awaitable[bool]]) -> AsyncIterator[object]:
    """A stand-in for the model, which counts up to the number in the question. For "9000 lines" or
    "50 files", it yields the output of a tool instead, as fast as it can. After the word "push", it
    needs the user's permission.
    """
    found = re.search(r"(\d+) ?(\w*)", question)
    count, unit = (int(found[1]), found[2]) if found else (500, "")
    for number in range(1, count + 1):
        if unit == "lines":
            yield {"line": number}
        elif unit == "files":
            yield {"file": "x" * 100_000}
        else:
            await asyncio.sleep(0.02)
            yield token(number)
    if "push" in question:
        yield "Pushed." if await may_run(f"git push origin count-to-{count}") else "Not pushed."


async def main() -> None:
    async with headway.AsyncClient() as client:
        refuse_on_stop()

        async def answer(job: headway.Job) -> str:
            # A job can run twice after a crash of headwayd, so each run has a topic of its own.
            run = f"{job.topic}.{job.id}.{uuid.uuid4()}"
            asker = Asker(client, job.data["bus"], job.topic, job.id)
            try:
                # A publisher waits as a whole when it is over a rate limit, so answers do not
                # share one.
                async with client.publisher(job.data["bus"]) as publisher:
                    # Cancelling a job cancels its task, so no signal is needed.
                    await publisher.pipe(run, model(job.data["question"], asker.ask), join=0.05)
            except Exception as error:
                # Any other error would return the job to the queue while the worker is stopping.
                raise headway.PermanentFailure("the answer failed") from error
            finally:
                asker.close()
            return run

        await client.work("questions", "writers", answer, concurrency=500, lease=5)


asyncio.run(main())
