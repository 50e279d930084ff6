"""The Python side of the scenarios in internal/testkit/clients. The argument asyncio selects AsyncClient."""

import asyncio
import base64
import contextlib
import contextvars
import json
import logging
import os
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from typing import Any

from opentelemetry import context, propagate, trace

from parley_client import AsyncClient, Client, DeadLetter, Message, ParleyError, Postpone, enqueue, errors, verify_push

IS_ASYNC = sys.argv[1:] == ["asyncio"]
output = threading.Lock()
clients: dict[str, Any] = {}
seen: set[tuple[str, str]] = set()
stops: dict[str, Any] = {}


class CardError(Exception):
    def __init__(self, code: str, left: int) -> None:
        self.code, self.left = code, left


def tag(value: Any) -> Any:
    if isinstance(value, bytes):
        return {"$bytes": base64.b64encode(value).decode()}
    if isinstance(value, dict):
        return {name: tag(member) for name, member in value.items()}
    if isinstance(value, list):
        return [tag(member) for member in value]
    return {"$int": str(value)} if isinstance(value, int) and abs(value) >= 2**53 else value


def untag(value: dict[str, Any]) -> Any:
    return base64.b64decode(value["$bytes"]) if "$bytes" in value else int(value["$int"]) if "$int" in value else value


def emit(**line: Any) -> None:
    with output:
        print(json.dumps(tag(line)), flush=True)


class Errors(logging.Handler):
    def emit(self, record: logging.LogRecord) -> None:
        assert isinstance(record.args, tuple)
        emit(queue=record.args[0], event="error", body=self.format(record))


def converted(options: dict[str, Any]) -> dict[str, Any]:
    durations = {
        name: options[name] / 1000 for name in ("delay", "time_to_live", "debounce", "timeout", "drain_timeout") if name in options
    }
    times = {name: datetime.fromisoformat(options[name]) for name in ("scheduled_time",) if name in options}
    return options | durations | times


def begin(queue: str, message: Message, default_ms: int) -> float:
    """Returns how long the handler then waits."""
    span = trace.get_current_span().get_span_context()
    fields = {name: getattr(message, name) for name in ("id", "session_id", "body", "properties", "attempt")}
    fields["span_id"] = f"{span.span_id:016x}"
    emit(queue=queue, event="started", trace_id=f"{span.trace_id:032x}" if span.is_valid else "", **fields)
    seconds: float = message.properties.get("ms", default_ms) / 1000
    is_new = (queue, message.id) not in seen
    seen.add((queue, message.id))
    match message.properties.get("do"):
        case "crash":
            os._exit(137)
        case "throw":
            raise RuntimeError("no luck: größe \ud800")
        case "decline":
            raise CardError("declined", 2) from ValueError("below zero")
        case "dead-letter":
            raise DeadLetter("Hopeless", "it will never work", properties={"line": 7, "field": "größe"})
        case "mislabel":
            raise DeadLetter("Hopeless", "why", properties={"parley.mine": 1})
        case "postpone" if int(message.properties.get("parley.postponements", 0)) < 2:
            raise Postpone(seconds, "busy")
        case "block" | "ignore":
            time.sleep(seconds)
            return 0
        case "output":
            for byte in message.body.encode():
                message.output(bytes([byte]))
            if is_new:
                raise Postpone(0.001, "busy")
        case "progress":
            message.progress({"step": 1})
    return seconds if is_new else 0


def end(queue: str, message: Message) -> object:
    emit(queue=queue, event="interrupted" if message.cancelled.is_set() else "finished", id=message.id)
    match message.properties.get("do"):
        case "progress":
            message.progress({"step": 2})
        case "bad-result":
            return print
        case "large-result":
            return "x" * message.properties["size"]
    return message.body


def start(client: Any, order: dict[str, Any]) -> Any:
    """Does what both clients do alike. That of AsyncClient still has to be awaited."""
    queue, body, name, options = order["queue"], order.get("body"), order.get("name", ""), converted(order.get("options", {}))
    match order["op"]:
        case "send" | "start_job":
            return getattr(client, order["op"])(queue, body, **options)
        case "start_and_signal":
            return client.start_and_signal_job(queue, 1, order["signal"], body, id=name)
        case "send_batch":
            return client.send_batch(queue, map(converted, order["body"]), **options)
        case "result" | "cancel":
            return getattr(client.job(queue, name, order.get("uid")), order["op"])(**options)
        case "signal":
            return client.job(queue, name, order.get("uid")).signal(order["signal"], body, **options)
        case "set_schedule":
            return client.set_schedule(name, queue, body, **options)
        case "cancel_scheduled":
            return client.cancel_scheduled(queue, body)
        case "delete_schedule":
            return client.delete_schedule(name)
        case "verify":
            return verify_push(name, order["headers"], order["body"])
    raise NotImplementedError(order["op"])


def perform(client: Client, order: dict[str, Any]) -> Any:
    queue, options = order["queue"], converted(order.get("options", {}))

    def handle(message: Message) -> object:
        message.cancelled.wait(begin(queue, message, order.get("ms", 0)))
        return end(queue, message)

    match order["op"]:
        case "work":
            client.work(queue, handle, stop=stops.setdefault(queue, threading.Event()), **options)
        case "stop":
            stops.pop(queue).set()
        case "at_once":
            with ThreadPoolExecutor(len(order["body"])) as threads:
                calls = [threads.submit(contextvars.copy_context().run, start, client, each | {"queue": queue}) for each in order["body"]]
            return [getattr(call.exception(), "code", "stored") for call in calls]
        case "output":
            return list(client.job(queue, order["name"]).output(**options))
        case "watch":
            for state in client.job(queue, order["name"]).watch():
                emit(queue=queue, event="state", status=state["status"], body=state["progress"])
        case "enqueue":
            import psycopg

            with psycopg.connect(order["database"]) as connection:
                enqueue(connection, queue, order["body"], **options)
                connection.execute(order["name"])
        case _:
            return start(client, order)


async def perform_async(client: AsyncClient, order: dict[str, Any]) -> Any:
    queue, options = order["queue"], converted(order.get("options", {}))

    async def handle(message: Message) -> object:
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.sleep(begin(queue, message, order.get("ms", 0)))
        return end(queue, message)

    match order["op"]:
        case "work":
            stops[queue] = asyncio.current_task()
            with contextlib.suppress(asyncio.CancelledError):
                await client.work(queue, handle, **options)
        case "stop":
            stops.pop(queue).cancel()
        case "at_once":
            ended = await asyncio.gather(*(start(client, each | {"queue": queue}) for each in order["body"]), return_exceptions=True)
            return [getattr(outcome, "code", "stored") for outcome in ended]
        case "output":
            return [event async for event in client.job(queue, order["name"]).output(**options)]
        case "watch":
            async for state in client.job(queue, order["name"]).watch():
                emit(queue=queue, event="state", status=state["status"], body=state["progress"])
        case "enqueue":
            import psycopg

            async with await psycopg.AsyncConnection.connect(order["database"]) as connection:
                await enqueue(connection, queue, order["body"], **options)
                await connection.execute(order["name"])
        case _:
            started = start(client, order)
            return started and await started


@contextlib.contextmanager
def answering(order: dict[str, Any]) -> Any:
    """Yields the order's client, and the function that replies."""

    def reply(value: Any) -> None:
        emit(
            reply=order["number"], body={"id": value.id, "uid": value.uid, "duplicate": value.duplicate} if hasattr(value, "uid") else value
        )

    context.attach(propagate.extract(order))
    if (key := json.dumps(order["client"])) not in clients:
        clients[key] = (AsyncClient if IS_ASYNC else Client)(**converted(order["client"]), httpx_options={"verify": False})
    try:
        yield clients[key], reply
    except ParleyError as error:
        assert type(error) is getattr(errors, error.code)
        emit(reply=order["number"], code=error.code, body=str(error), idempotency_key=error.idempotency_key)
    except (TypeError, ValueError) as error:
        emit(reply=order["number"], code="Rejected", body=str(error))


def answer(order: dict[str, Any]) -> None:
    with answering(order) as (client, reply):
        reply(perform(client, order))


async def answer_async(order: dict[str, Any]) -> None:
    with answering(order) as (client, reply):
        reply(await perform_async(client, order))


async def main_async() -> None:
    tasks = []
    while line := await asyncio.to_thread(sys.stdin.readline):
        tasks.append(asyncio.create_task(answer_async(json.loads(line, object_hook=untag))))
    await asyncio.gather(*tasks)


def main() -> None:
    for line in sys.stdin:
        order = json.loads(line, object_hook=untag)
        if order.get("last"):  # in the main thread, which alone gets signals
            answer(order)
        else:
            threading.Thread(target=answer, args=[order]).start()


logging.getLogger("parley_client").addHandler(Errors())
if IS_ASYNC:
    asyncio.run(main_async())
else:
    main()
