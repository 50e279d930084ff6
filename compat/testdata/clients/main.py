"""A program for the Python client of a release, with a worker in threads and one in asyncio. main.mjs does the same."""

import asyncio
import contextlib
import threading

from parley_client import AsyncClient, Client, DeadLetter, errors

parley, last_mail = Client(), threading.Event()


def mail(message):
    print(message.body, message.attempt)
    if message.body == "bad":
        raise DeadLetter("BadAddress", "no such user")
    if message.body == "retried" and message.attempt == 1:
        raise RuntimeError("try again")
    if message.body == "last":
        last_mail.set()


async def run_jobs():
    client, endless = AsyncClient(), asyncio.Event()

    async def report(message):
        message.progress("begun")
        if "pages" in message.body:
            return {"sheets": message.body["pages"] // 2}
        endless.set()
        await asyncio.sleep(3600)

    reporter = asyncio.create_task(client.work("reports", report))
    print("sheets", (await (await client.start_job("reports", {"pages": 6})).result())["sheets"])
    job = await client.start_job("reports", {}, id="endless")
    await endless.wait()
    await job.cancel()
    try:
        await job.result()
    except errors.JobCancelled as error:
        print(error.code)
    reporter.cancel()
    with contextlib.suppress(asyncio.CancelledError):
        await reporter


parley.send("mails", "bad", session_id="s")
parley.send_batch("mails", [{"body": "retried", "session_id": "s"}, {"body": "last", "session_id": "s"}])
parley.work("mails", mail, stop=last_mail)
asyncio.run(run_jobs())
parley.set_schedule("yearly", "mails", "greetings", cron="@yearly")
