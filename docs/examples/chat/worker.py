# SPDX-License-Identifier: LGPL-2.1-or-later
"""Writes the answers of the chat in docs/streaming.md."""
import asyncio
import logging
import re
import uuid
from collections.abc import AsyncIterator

import headway


async def model(question: str) -> AsyncIterator[str]:
    """A stand-in for the model, which counts up to the number in the question."""
    found = re.search(r"\d+", question)
    for number in range(int(found[0]) if found else 500):
        await asyncio.sleep(0.02)
        yield f"{number + 1} "


async def main() -> None:
    async with headway.AsyncClient() as client, client.publisher("answers") as publisher:

        async def answer(job: headway.Job) -> str:
            # A job can run twice after a crash of headwayd, so each run has a topic of its own.
            run = f"{job.topic}.{uuid.uuid4()}"
            try:
                await publisher.pipe(run, model(job.data), join=0.05)
            except Exception:
                # The visitor can read the reason of a failed job, so only the log gets the error.
                logging.exception(job.topic)
                raise RuntimeError("the answer failed") from None
            return run

        await client.work("questions", "writers", answer, concurrency=50, lease=5)


asyncio.run(main())
