"""The workflows of workflows_test.go in internal/testkit/clients. Its argument is the queue: python, or asyncio for AsyncClient."""

import asyncio
import logging
import math
import sys
from collections.abc import Callable
from dataclasses import dataclass
from datetime import timedelta
from typing import Any

from parley_client import AsyncClient, ChildFailed, Client, DialogError, Fatal, Step, StepFailed, Workflow


class CardError(Fatal):
    code = "declined"


@dataclass
class Family:
    queues: list[str]
    type: str
    input: object


def note(w: Workflow, text: object) -> Callable[[Step], None]:
    return lambda s: s.send("notes", f"{w.id} {text}")


async def echo(w: Workflow, input: object) -> object:
    return await w.step("echo", lambda: asyncio.sleep(0, input))


async def hex(w: Workflow, input: bytes) -> str:
    return (input + bytes(await w.child("more", "latin1"))).hex()


async def count(w: Workflow, steps: int) -> int:
    return sum([await w.step("add", lambda: i) for i in range(1, steps + 1)])


async def retry(w: Workflow, attempts: int) -> str:
    async def flaky(s: Step) -> str:
        note(w, f"attempt {s.attempt}")(s)
        if s.attempt < 4:
            raise ConnectionError("outage")
        return "done"

    try:
        return await w.step("flaky", flaky, attempts=attempts or None, backoff=0.001)
    except StepFailed as error:
        return type(error).__name__


async def order(w: Workflow, is_declined: bool) -> None:
    def charge(s: Step) -> None:
        if is_declined:
            raise CardError("no funds")
        note(w, "charge")(s)

    w.undo("release", note(w, "release"))
    await w.step("reserve", note(w, "reserve"))
    w.undo("refund", note(w, "refund"))
    await w.step("charge", charge)
    await w.sleep("delivery", timedelta(days=1))


async def timers(w: Workflow) -> bool:
    began, pause = w.now(), timedelta(seconds=0.1)
    await w.sleep("nap", pause)
    await w.sleep_until("alarm", w.now() + pause)
    return await w.signal("never", timeout=pause) is None and w.now() - began >= 3 * pause


async def review(w: Workflow) -> str:
    while True:
        approval, comment = w.signal("approve", returns=str), w.signal("comment")
        await asyncio.wait([approval, comment], return_when=asyncio.FIRST_COMPLETED)
        if approval.done():
            return approval.result()
        await w.step("forward", note(w, comment.result()))


async def steer(w: Workflow, queue: str) -> None:
    def body(s: Step) -> None:
        s.signal(queue, f"{w.id}/review", "approve", "a step")
        s.cancel(queue, f"{w.id}/order")

    await w.step("steer", body)


async def parent(w: Workflow, family: Family) -> list[object]:
    results = await asyncio.gather(
        *(w.child("child", queue, family.input, type=family.type) for queue in family.queues), return_exceptions=True
    )
    return [f"{type(result).__name__} {result.code}" if isinstance(result, ChildFailed) else result for result in results]


async def countdown(w: Workflow, left: int) -> str:
    await w.step("tick", note(w, left))
    if left > 0:
        await w.restart(left - 1)
    return w.type


async def digest(w: Workflow, queue: str) -> None:
    items: list[str] = []
    while len(items) < 20 and (item := await w.signal("add", timeout=0)) is not None:
        items.append(item)
    await w.step("send", lambda s: s.send(queue, " ".join(items)))
    if len(items) == 20:
        await w.restart(queue)


async def replay(w: Workflow) -> str:
    drawn = f"{w.now()} {w.random()} {w.uuid()} {w.changed('new')}"
    await w.step("before", note(w, drawn))
    await w.signal("go")
    return drawn


async def haggle(w: Workflow, last: str) -> list[str]:
    seller, other = w.dialog("seller", "Seller", contract="Sale"), w.dialog("seller", "Seller", contract="Sale", lifetime=math.inf)
    offer = await seller.request({"cents": 7}, type="a 100% offer")
    heard = [f"{offer.type} {offer.json()['cents']}", str(await seller.receive(timeout=0.001) or "timeout")]
    await asyncio.wait([seller.receive()], timeout=0.001)
    for patience in 0.001, 0.5:
        await asyncio.wait([seller.request("quiet")], timeout=patience)
        try:
            await seller.request("early")
        except RuntimeError:
            heard.append("due")
        await seller.send("late")
        await seller.receive()
    binary = await seller.request(b"\xff\n")
    heard.append(f"{binary.type} {binary.body.hex()}")
    heard.append(" ".join(reply.text() for reply in await asyncio.gather(seller.request("a"), asyncio.create_task(other.request("b")))))
    await other.end()
    if last == "wait":
        await w.step("note", note(w, "waits"))
        await seller.receive()
    for is_first in True, False:
        try:
            await (seller.request(last) if is_first else seller.send())
        except DialogError as error:
            heard.append(f"{error.code} {len(error.description)}")
    return heard


async def unread(w: Workflow, ending: str) -> int:
    w.undo("release", note(w, "release"))
    seller = w.dialog("seller", "Seller", contract="Sale")
    await seller.send(f"{w.id} rejected")
    if ending == "restart":
        await w.restart("return")
    try:
        if ending == "end":
            await seller.end()
    except DialogError as error:
        await seller.end()
        return error.code
    return 0


async def nested(w: Workflow) -> None:
    await w.step("outer", lambda: w.step("inner", lambda: 1))


first_results = [math.nan]
"""A second run of the step would succeed, and so show."""


async def nan(w: Workflow) -> None:
    def again(s: Step) -> float:
        s.send("notes", "lost")
        return first_results.pop() if first_results else 1.0

    await asyncio.gather(w.step("divide", lambda: math.nan), w.step("again", again))


logging.getLogger("parley_client").disabled = True
flows: dict[str, Any] = {
    flow.__name__: flow
    for flow in (echo, hex, count, retry, order, timers, review, steer, parent, countdown, digest, replay, nested, nan, haggle, unread)
}
if sys.argv[1] == "asyncio":
    asyncio.run(AsyncClient().workflow("asyncio", flows, mismatch_grace=0))
else:
    Client().workflow("python", flows, mismatch_grace=0)
