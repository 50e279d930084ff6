"""A worker's I/O runs on an event loop in a thread of its own, so that no handler can keep it from renewing locks."""

import abc
import asyncio
import concurrent.futures
import contextlib
import threading
import time
from collections.abc import Awaitable, Callable
from typing import Any

from . import _wire, errors
from ._calls import LONG_POLL, Call, Settings, is_denied, is_transient, queue_path
from ._cause import cause_with_stack, error_text
from ._exceptions import DeadLetter, ParleyError, Postpone
from ._exit import release_at_exit
from ._identity import worker_headers
from ._json import to_json
from ._locks import MAX_BATCH, Lock, Locks, clip, lock_duration, log
from ._message import Message
from ._output import OutputWriter
from ._prefetch import Prefetched
from ._time import Duration, backoff, seconds
from ._transport import WorkerTransport
from ._workflow import inputs

# A younger poll may be about to return messages. Cancelling it would leave them locked, and their expiry counts as a failure.
_IDLE_POLL_AGE = 0.5
_INTERRUPT_GRACE = 2  # for interrupted handlers to return, and for their messages to be released
_LEAVE_TIMEOUT = 1


class Attempt:
    """One delivery. A runner calls the handler with message, and then returned or raised, from any thread."""

    def __init__(self, worker: "Worker", message: Message[Any], lock: Lock) -> None:
        self.message = message
        self.lock = lock
        self._worker = worker

    def returned(self, result: object) -> None:
        settlement: _wire.SettlementInput = {"lock_token": self.lock.token, "action": "complete"}
        if self.lock.is_job and result is not None:
            try:
                data = to_json(result, self.message._json_default).encode().decode()  # which rejects unpaired surrogates
                settlement["result"] = inputs.mark_result(data, result, self.message._json_default)
            except Exception as error:
                log.error("%s, message %s: the result is not JSON: %s", self._worker.queue, self.message.id, error)
                settlement = self.lock.dead_letter("InvalidResult", error)
        self._worker.finish(self.lock, settlement)

    def raised(self, error: BaseException) -> None:
        settlement = self.lock.abandon(type(error).__name__)
        with contextlib.suppress(Exception):  # str of an exception can raise
            settlement = self._settlement_for(error)
            wants_cause = self.lock.is_job or "traceparent" in self.message.raw  # for the stack trace of a job or a span
            if wants_cause and settlement["action"] == "abandon":
                settlement["cause"] = to_json(cause_with_stack(error))
        if settlement["action"] == "abandon" and not self.lock.interrupted.is_set():
            log.error("%s, message %s: the handler failed", self._worker.queue, self.message.id, exc_info=error)
        self._worker.finish(self.lock, settlement)

    def _settlement_for(self, error: BaseException) -> _wire.SettlementInput:
        if isinstance(error, DeadLetter):
            settlement = self.lock.dead_letter(error.reason, error.description)
            if error._properties:
                settlement["properties"] = error._properties
            return settlement
        if isinstance(error, Postpone):
            return {"lock_token": self.lock.token, "action": "postpone", "delay": error._delay_text, "description": clip(error.description)}
        return self.lock.abandon(error_text(error))


class Worker(abc.ABC):
    """Polls, keeps locks and drains. A subclass works on what it receives, and calls finish for each item."""

    def __init__(self, settings: Settings, queue: str, concurrency: int, drain_timeout: Duration) -> None:
        if not isinstance(concurrency, int) or concurrency < 1:
            raise ValueError(f"concurrency must be an integer above 0, got {concurrency!r}")
        self.queue = queue
        self.done: concurrent.futures.Future[None] = concurrent.futures.Future()
        self.done.set_running_or_notify_cancel()
        self.path = queue_path(queue)
        self._concurrency = concurrency
        self._drain_timeout = seconds("drain_timeout", drain_timeout)
        self.transport = WorkerTransport(settings)
        self.locks = Locks(self.transport, queue, self.path + "/settle", self.headers)
        self._changes = self.locks.changes
        self._loop: asyncio.AbstractEventLoop | None = None
        self._polling: set[asyncio.Task[Any]] = set()  # the tasks that await a poll
        self._requested = 0  # how many messages the receives in flight may bring
        self._has_backlog = False  # the last receive got all that it asked for
        self._running = 0
        self._prefetched = Prefetched(concurrency, self._release)
        self._began: dict[Lock, float] = {}  # of the handlers whose speed decides about prefetching
        self._has_connected = False
        self._last_failure = ""
        self._polled_at = 0.0
        self.is_stopping = False
        self._is_impatient = False

    @abc.abstractmethod
    def _route(self) -> str:
        """Of a poll, below the queue's path and with a query."""

    @abc.abstractmethod
    def _identify(self, item: Any, received: Any) -> tuple[str, bool]:
        """Returns the item's id, and whether it is a job."""

    @abc.abstractmethod
    def _begin(self, item: Any, lock: Lock) -> None: ...

    def _close(self) -> None:  # noqa: B027
        """Runs last in the worker's thread."""

    def start(self) -> None:
        threading.Thread(target=self._thread, name=f"parley {self.queue}", daemon=True).start()

    def drain(self, impatiently: bool = False) -> None:
        """May be called from any thread, and from a signal handler."""
        self.is_stopping = True
        self._is_impatient |= impatiently
        self._soon(self._changes.notify)

    def finish(self, lock: Lock, settlement: _wire.SettlementInput) -> None:
        was_interrupted = lock.interrupted.is_set()  # then the handler may have returned with its work half done

        def settle() -> None:
            if self.is_stopping and self._polling:  # the last poll would receive the message again, or the next of its session
                next(iter(self._polling)).add_done_callback(lambda _: settle())
                return
            if lock.output and lock.output.sending:
                lock.output.sending.add_done_callback(lambda _: settle())
                return
            self._running -= 1
            outcome = lock.release() if was_interrupted else settlement
            if lock.output and lock.output.failure and outcome["action"] == "complete":
                log.error("%s, message %s: its output was not stored: %s", self.queue, lock.message_id, lock.output.failure)
                outcome = lock.abandon(f"the job's output was not stored: {lock.output.failure}")
            self.locks.settle(lock, outcome)
            if began := self._began.pop(lock, None):
                self._prefetched.note_handler(time.monotonic() - began)
            self._start_prefetched()

        self._soon(settle)

    def _release(self, lock: Lock) -> None:
        self._running += 1  # finish counts it as ended
        self.finish(lock, lock.release())

    def _start_prefetched(self) -> None:
        while self._prefetched and self._running < self._concurrency:
            self._start_one(*self._prefetched.take())

    def _start_one(self, item: Any, lock: Lock) -> None:
        if self.is_stopping or lock.interrupted.is_set():
            self._release(lock)
        else:
            self._running += 1
            self._begin(item, lock)

    def headers(self) -> dict[str, str]:
        return worker_headers(self._running)

    def open_output(self, lock: Lock) -> OutputWriter:
        return OutputWriter(self.transport, self.path, lock, self._soon)

    def _soon(self, callback: Callable[[], None]) -> None:
        with contextlib.suppress(RuntimeError):  # the worker has ended
            if self._loop:
                self._loop.call_soon_threadsafe(callback)

    def _thread(self) -> None:
        try:
            try:
                asyncio.run(self._main())
            finally:
                self._close()
        except BaseException as error:
            self.done.set_exception(error)
        else:
            self.done.set_result(None)

    async def _main(self) -> None:
        self._loop = asyncio.get_running_loop()
        receiving = [asyncio.create_task(self._receive(is_second)) for is_second in (False, True)]
        tasks = [*receiving, asyncio.create_task(self.locks.send_due()), asyncio.create_task(self.locks.schedule_renewals())]
        for task in tasks:
            task.add_done_callback(lambda _: self._changes.notify())

        def failure() -> BaseException | None:
            return next(filter(None, (task.exception() for task in tasks if task.done() and not task.cancelled())), None)

        def has_stopped_receiving() -> bool:
            return all(task.done() for task in receiving)

        def is_drained() -> bool:
            return has_stopped_receiving() and self._running == 0 and (not self.locks.held or failure() is not None)

        try:
            await self._changes.until(lambda: self.is_stopping or failure())
            self.is_stopping = True
            self._prefetched.release_all()
            self._changes.notify()
            await at_most(self._polled_at + _IDLE_POLL_AGE - time.monotonic(), self._changes.until(has_stopped_receiving))
            while polling := [task for task in self._polling if task.cancel()]:  # httpx can swallow a cancellation
                await asyncio.wait(polling, timeout=0.1)
            await at_most(self._drain_timeout, self._changes.until(lambda: is_drained() or self._is_impatient or failure()))
            self.locks.interrupt_all()
            await at_most(_INTERRUPT_GRACE, self._changes.until(is_drained))
            if error := failure():
                raise error
            if left := len(self.locks.held):
                log.warning(
                    "%s: %d unfinished messages will be delivered again when the process exits or their locks expire", self.queue, left
                )
                release_at_exit(self.transport.settings, self.path + "/settle", [lock for lock in self.locks.held if not lock.settlement])
            if self._has_connected:
                with contextlib.suppress(ParleyError):  # then the worker only stays listed for longer
                    await self.transport.once(Call("DELETE", self.path + "/worker", headers=self.headers()), _LEAVE_TIMEOUT)
        finally:
            while pending := [task for task in tasks if task.cancel()]:
                await asyncio.wait(pending, timeout=0.1)
            await self.transport.close()

    def _free_handlers(self) -> int:
        """How many of the next messages would start at once."""
        return self._concurrency - self._running - len(self._prefetched) - self._requested

    def _room(self) -> int:
        """Receiving overlaps settling, but stops when settlements fall behind. It waits for room for half a prefetch."""
        ahead = self._prefetched.wanted() if self._has_backlog else 0
        room = min(self._free_handlers() + ahead, 2 * (self._concurrency + ahead) - len(self.locks.held) - self._requested)
        return 0 if self._free_handlers() <= 0 and room < ahead / 2 else min(room, MAX_BATCH)

    async def _receive(self, is_second: bool) -> None:
        """During a backlog a second loop serves the handlers that become free while a receive is in flight.

        Only the first makes long polls. A single handler has only the first, so that it gets the messages in their order.
        """

        def may_receive() -> bool:
            return self._room() > 0 and (not is_second or (self._has_backlog and self._concurrency > 1))

        failures = 0
        while True:
            await self._changes.until(lambda: may_receive() or self.is_stopping)
            if self.is_stopping:
                return
            # The first poll returns at once, to tell a wrong queue name from one that is deleted later.
            most, polled_at = self._room(), time.monotonic()
            ahead = most - min(most, max(self._free_handlers(), 0))
            wait = LONG_POLL if self._has_connected and not is_second and not ahead else 0
            self._polled_at = polled_at
            self._requested += most
            try:
                received = await self._poll(most, ahead, wait)
            except ParleyError as error:
                self._has_backlog = False
                if is_denied(error) or not (self._has_connected or is_transient(error) or isinstance(error, errors.QueueDisabled)):
                    raise
                if error.code != self._last_failure:
                    log.warning("%s: receiving failed, and is retried: %s: %s", self.queue, error.code, error)
                self._last_failure, failures = error.code, 1 if time.monotonic() - polled_at > LONG_POLL / 4 else failures + 1
            else:
                is_cut_short = not received["items"] and time.monotonic() - polled_at < wait / 2  # by a host that shuts down
                self._has_connected, self._last_failure, failures = True, "", failures + 1 if is_cut_short else 0
                self._has_backlog = len(received["items"]) == most
                await self._start(received, polled_at)
            finally:
                self._requested -= most
                self._changes.notify()
            if failures:
                await at_most(backoff(failures), self._changes.until(lambda: self.is_stopping))

    async def _poll(self, most: int, ahead: int, wait: int) -> _wire.ListMessage:
        task = asyncio.current_task()
        assert task
        self._polling.add(task)
        try:
            prefetch = f"&prefetch={ahead}" if ahead else ""
            call = Call("POST", f"{self.path}/{self._route()}&max={most}&wait={wait}s{prefetch}", headers=self.headers())
            received: _wire.ListMessage = await self.transport.once(call, wait + self.transport.settings.attempt_timeout)
            return received
        finally:
            self._polling.remove(task)

    async def _start(self, received: _wire.ListMessage, polled_at: float) -> None:
        if not received["items"]:
            return
        duration = lock_duration(received["items"][0]["locked_until"], received["time"])
        # The locks began at some time since the poll did, and the answer may have waited unread while the process was suspended.
        renewed_at = max(polled_at, time.monotonic() - duration / 2)
        locks = [Lock(raw["lock_token"], *self._identify(raw, received), duration, renewed_at) for raw in received["items"]]
        self.locks.held.update(locks)
        self._changes.notify()
        if renewed_at > polled_at:
            await self.locks.confirm(locks)
        for raw, lock in zip(received["items"], locks, strict=True):
            if self.is_stopping or (self._running < self._concurrency and not self._prefetched):
                self._start_one(raw, lock)
            else:
                self._prefetched.add(raw, lock)


class MessageWorker(Worker):
    def __init__(self, settings: Settings, queue: str, run: Callable[[Attempt], None], concurrency: int, drain_timeout: Duration) -> None:
        super().__init__(settings, queue, concurrency, drain_timeout)
        self._run = run

    def _route(self) -> str:
        return "receive?one_per_group=true"

    def _identify(self, item: _wire.Message, received: _wire.ListMessage) -> tuple[str, bool]:
        return item["message_id"], received.get("are_jobs", False)

    def _begin(self, item: _wire.Message, lock: Lock) -> None:
        try:
            message: Message[Any] = Message(item, lock, self.transport.settings.json_default)
        except DeadLetter as malformed:
            log.error("%s, message %s: %s: %s", self.queue, lock.message_id, malformed.reason, malformed.description)
            self.finish(lock, lock.dead_letter(malformed.reason, malformed.description))
        else:
            lock.output = self.open_output(lock) if lock.is_job else None
            self._began[lock] = time.monotonic()
            self._run(Attempt(self, message, lock))


async def at_most(limit: float, waiting: Awaitable[None]) -> None:
    with contextlib.suppress(asyncio.TimeoutError):
        await asyncio.wait_for(waiting, max(limit, 0.001))
