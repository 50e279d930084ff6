"""What only Python can get wrong. TestClients in internal/testkit/clients runs it against a host that has its queues."""

import asyncio
import multiprocessing
import os
import pickle
import signal
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from datetime import datetime
from decimal import Decimal
from typing import Any, TypedDict
from uuid import UUID

from exceptiongroup import ExceptionGroup

from parley_client import AsyncClient, Client, Message, Postpone, errors
from parley_client._calls import result_of

parley = Client()


class Sum(TypedDict):
    terms: list[int]


def send_named(name: str) -> None:
    for i in range(20):
        assert parley.send("edges", i, id=f"{name}{i}")["message_id"] == f"{name}{i}"


@dataclass
class Invoice:
    due: datetime
    lines: dict[UUID, Decimal]
    tags: set[str]


class Edges(unittest.TestCase):
    def test_common_types_are_written_everywhere(self) -> None:
        client, stop, key = Client(json_default=sorted), threading.Event(), UUID(int=1)
        invoice = Invoice(datetime(2030, 1, 2), {key: Decimal("1.10")}, {"b", "a"})
        written = {"due": "2030-01-02T00:00:00", "lines": {str(key): "1.10"}, "tags": ["a", "b"]}

        def handle(message: Message) -> object:
            stop.set()
            message.progress(invoice)
            return [message.body, message.properties["tenant"], invoice]

        client.start_job("edge-jobs", invoice, id=key, properties={"tenant": key})
        client.work("edge-jobs", handle, stop=stop)
        state = client.job("edge-jobs", key).state()
        self.assertEqual((state["result"], state["progress"]), ([written, str(key), written], written))
        with self.assertRaisesRegex(TypeError, "set .* json_default"):
            parley.send("edges", invoice)

    def test_job_cancelled_has_the_warnings_of_the_job(self) -> None:
        state: Any = {"id": "a", "status": "cancelled"}
        with self.assertRaisesRegex(errors.JobCancelled, "was cancelled$"):
            result_of(state)
        state["warnings"] = ["before its start"]
        with self.assertRaisesRegex(errors.JobCancelled, "was cancelled: before its start$"):
            result_of(state)

    def test_workers_share_a_queue_each_for_its_own_types(self) -> None:
        jobs = [parley.start_job("one-try", i, type="double" if i % 2 else "negate") for i in range(40)]

        async def negate(message: Message[int]) -> int:
            return -message.body

        async def results() -> list[object]:
            async with AsyncClient() as client:
                worker = asyncio.create_task(client.work("one-try", {"negate": negate}, handle_signals=False))
                found = [await asyncio.to_thread(job.result) for job in jobs]
                worker.cancel()
                await asyncio.wait([worker])
                return found

        stop = threading.Event()
        with ThreadPoolExecutor() as pool:
            pool.submit(lambda: parley.work("one-try", {"double": lambda message: 2 * message.body}, stop=stop, handle_signals=False))
            try:
                while not (error := jobs[0].state()["error"]):
                    pass
                self.assertEqual(error["code"], "UnknownMessageType")
                self.assertEqual(asyncio.run(results()), [2 * i if i % 2 else -i for i in range(40)])
            finally:
                stop.set()
        with self.assertRaisesRegex(TypeError, "AsyncClient"):
            parley.work("one-try", {"negate": negate})
        with self.assertRaisesRegex(ValueError, "each message type"):
            parley.work("one-try", {})

    def test_forked_processes_share_no_connection(self) -> None:
        send_named("warm")
        children = [multiprocessing.get_context("fork").Process(target=send_named, args=[name]) for name in "abc"]
        for child in children:
            child.start()
        send_named("parent")
        for child in children:
            child.join()
        self.assertEqual([child.exitcode for child in children], [0, 0, 0])

    def test_an_async_client_outlives_its_event_loop(self) -> None:
        client = AsyncClient()
        numbers = [asyncio.run(client.send("edges", i))["sequence_number"] for i in range(2)]
        self.assertEqual(numbers[1], numbers[0] + 1)

    def test_a_worker_leaves_no_threads_and_chains_signal_handlers(self) -> None:
        seen = []
        before = signal.signal(signal.SIGTERM, lambda *_: seen.append("own handler"))
        self.addCleanup(signal.signal, signal.SIGTERM, before)
        own = signal.getsignal(signal.SIGTERM)

        def add(message: Message[Sum]) -> int:
            os.kill(os.getpid(), signal.SIGTERM)
            return sum(message.body["terms"])

        job = parley.start_job("edge-jobs", Sum(terms=[2**63, 1]))
        parley.work("edge-jobs", add, 4)
        self.assertEqual((job.result(), seen, signal.getsignal(signal.SIGTERM)), (2**63 + 1, ["own handler"], own))
        for thread in threading.enumerate():
            if thread.name.startswith("parley"):
                thread.join()

    def test_a_child_of_a_handler_dies_of_sigterm(self) -> None:
        stop = threading.Event()

        def terminate_child(_: Message) -> int | None:
            fork = multiprocessing.get_context("fork")
            started = fork.Event()
            child = fork.Process(target=lambda: (started.set(), time.sleep(20)))  # type: ignore[func-returns-value]
            child.start()
            started.wait()
            child.terminate()
            child.join()
            stop.set()
            return child.exitcode

        job = parley.start_job("edge-jobs", None)
        parley.work("edge-jobs", terminate_child, stop=stop)
        self.assertEqual(job.result(), -signal.SIGTERM)

    def test_a_handler_that_computes_keeps_its_lock(self) -> None:
        stop = threading.Event()

        def compute(message: Message) -> int:
            end = time.monotonic() + 3.5
            while time.monotonic() < end:
                pass
            stop.set()
            return message.attempt

        job = parley.start_job("short-locks", None)
        with ThreadPoolExecutor() as pool:
            pool.submit(parley.work, "short-locks", compute, stop=stop).result()
        self.assertEqual(job.state()["result"], 1)

    def failure_of(self, error: BaseException, handle_signals: bool = True) -> str:
        async def fail(_: Message) -> None:
            raise error

        async def main() -> str:
            async with AsyncClient() as client:
                job = await client.start_job("one-try", None)
                working = asyncio.create_task(client.work("one-try", fail, handle_signals=handle_signals))
                with self.assertRaises(errors.JobFailed) as caught:
                    await job.result(30)
                self.assertFalse(working.done())
                return str(caught.exception)

        try:
            return asyncio.run(main())
        except (SystemExit, KeyboardInterrupt) as escaped:
            return f"the loop ended with {escaped!r}"

    def test_no_exception_of_a_handler_ends_the_event_loop(self) -> None:
        for kind in SystemExit, KeyboardInterrupt, GeneratorExit, asyncio.CancelledError, BaseException:
            with self.subTest(kind):
                self.assertIn(f"HandlerError: {kind.__name__}", self.failure_of(kind(3)))

    def test_ctrl_c_ends_a_worker_that_does_not_handle_signals(self) -> None:
        self.assertEqual(self.failure_of(KeyboardInterrupt(), handle_signals=False), "the loop ended with KeyboardInterrupt()")

    def test_a_jobs_error_has_the_members_of_an_exception_group(self) -> None:
        group = ExceptionGroup("all failed", [ValueError("first"), ExceptionGroup("inner", [OSError("second")])])
        self.assertRegex(self.failure_of(group), "all failed.*ValueError: first; .*inner.*OSError: second")

    def test_a_stopping_worker_does_not_receive_the_message_that_it_releases(self) -> None:
        stop = threading.Event()

        def wait(message: Message) -> None:
            time.sleep(0.1)  # for the next poll to open
            stop.set()
            message.cancelled.wait()

        job = parley.start_job("released", None)
        parley.work("released", wait, 2, stop=stop, drain_timeout=0)
        self.assertEqual(job.state()["attempts"], 1)

        async def main() -> None:  # asyncio.run then cancels the worker and its handler at once
            started = asyncio.Event()

            async def hang(_: Message) -> None:
                started.set()
                await asyncio.Event().wait()

            working = asyncio.create_task(AsyncClient().work("released", hang, 2))
            await started.wait()
            await asyncio.sleep(0.1)
            self.assertFalse(working.done())

        asyncio.run(main())
        self.assertEqual(job.state()["attempts"], 2)

    def test_mistakes_are_rejected_before_any_request(self) -> None:
        async def asynchronous(_: Message) -> None: ...

        self.assertRaisesRegex(TypeError, "AsyncClient", parley.work, "edges", asynchronous)
        self.assertRaisesRegex(ValueError, "time zone", parley.send, "edges", 1, scheduled_time=datetime(2100, 1, 1))
        self.assertRaisesRegex(ValueError, "JSON", parley.send, "edges", float("nan"))
        self.assertRaisesRegex(ValueError, "delay must be at most 292 years", Postpone, 1e12)
        self.assertRaisesRegex(ValueError, "PARLEY_URL", Client, "localhost:8080")
        self.assertRaisesRegex(ValueError, "PARLEY_TOKEN", Client, token="")

    def test_an_error_crosses_processes(self) -> None:
        with self.assertRaises(errors.MessagingEntityNotFound) as caught:
            parley.send("no-such-queue", 1)
        copy = pickle.loads(pickle.dumps(caught.exception))
        self.assertEqual((type(copy), copy.code, copy.status), (errors.MessagingEntityNotFound, "MessagingEntityNotFound", 404))
