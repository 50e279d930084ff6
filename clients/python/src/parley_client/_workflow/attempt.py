"""Runs a step's body, away from the worker's own event loop: in a thread, and what it leaves to await on the steps' loop."""

import asyncio
import concurrent.futures
import contextlib
import inspect
import threading
import time
from collections.abc import Awaitable, Callable
from typing import Any

from .. import _django, _wire
from .._locks import clip, log
from .._threads import Threads
from .._trace import in_trace_of_step
from . import results
from .advice import warn_once
from .failures import failure_of, with_discarded
from .recorded import timeout_cause
from .step import Body, Step

_CLEANUP_TIME = 1  # for an async body that has timed out
_Ending = str | _wire.TaskFailure  # the result as JSON, or why there is none


class Executors:
    """Without a loop of the caller's, async bodies get one in a thread."""

    def __init__(self, loop: asyncio.AbstractEventLoop | None) -> None:
        self.threads = Threads()
        self._loop = loop
        self._closed: concurrent.futures.Future[None] = concurrent.futures.Future()

    async def in_thread(self, function: Callable[[], Any]) -> Any:
        return await asyncio.wrap_future(self.threads.submit(function))

    def loop(self) -> asyncio.AbstractEventLoop:
        if not self._loop:
            started: concurrent.futures.Future[asyncio.AbstractEventLoop] = concurrent.futures.Future()

            async def serve() -> None:
                started.set_result(asyncio.get_running_loop())
                await asyncio.wrap_future(self._closed)

            threading.Thread(target=asyncio.run, args=[serve()], name="parley steps", daemon=True).start()
            self._loop = started.result()
        return self._loop

    def close(self) -> None:
        self.threads.close()
        with contextlib.suppress(concurrent.futures.InvalidStateError):
            self._closed.set_result(None)


class StepAttempt:
    def __init__(self, executors: Executors, job: _wire.Task, body: Body, step: Step, is_stopping: Callable[[], bool]) -> None:
        self.body = body
        self.step = step
        self._executors = executors
        self._job = job
        self._is_stopping = is_stopping
        self._context = body.context.copy()
        self._abortion: _wire.TaskFailure | None = None
        self._task: asyncio.Task[_Ending] | None = None
        self._is_async = False
        self._keeps_result = False

    def abort(self, failure: _wire.TaskFailure, *, keeps_result: bool = False) -> None:
        """The failure usually replaces the outcome, because a body that stops early may return with its work half done."""
        if self._abortion or self.step._has_ended:
            return
        self._abortion, self._keeps_result = failure, keeps_result
        self.step.cancelled.set()
        if self._is_async:
            with contextlib.suppress(RuntimeError):  # the loop is closed
                self._executors.loop().call_soon_threadsafe(lambda: self._task and self._task.cancel())

    async def run(self, result: _wire.TaskResult) -> None:
        """Fills in how the attempt ended."""
        began, timeout = time.monotonic(), self.body.options.get("timeout")
        running = asyncio.create_task(self._run_body())
        await asyncio.wait([running], timeout=timeout and timeout / 1000)
        if not running.done():
            message = f"the step took longer than its timeout of {timeout} ms"
            self.abort({"kind": "error", "reason": "DeadlineExceeded", "message": message, "cause": timeout_cause(message)})
            if self._is_async:
                await asyncio.wait([running], timeout=_CLEANUP_TIME)
        self.step._has_ended = True
        ending = running.result() if self._keeps_result and running.done() else self._abortion or running.result()
        result["duration"] = int(1000 * (time.monotonic() - began))
        if isinstance(ending, str):
            result["data"], result["effects"] = ending, self.step._effects
        else:
            result["failure"] = with_discarded(ending, self.step._effects)
        if "backoff" in self.body.options:
            result["backoff"] = self.body.options["backoff"]

    async def _run_body(self) -> _Ending:
        if inspect.iscoroutinefunction(self.body.function):
            return await self._on_loop(self._call)
        ending: _Ending | Awaitable[object] = await self._executors.in_thread(lambda: self._context.run(self._call_in_thread))
        return await self._on_loop(lambda: ending) if inspect.isawaitable(ending) else ending

    def _call(self) -> Any:
        return self.body.function(self.step) if self.body.takes_step else self.body.function()

    def _in_trace(self) -> contextlib.AbstractContextManager[None]:
        return in_trace_of_step(self._job.get("traceparent"))

    def _call_in_thread(self) -> _Ending | Awaitable[object]:
        try:
            with self._in_trace(), _django.like_a_request():
                value = self._call()
                return value if inspect.isawaitable(value) else self._returned(value)
        except BaseException as error:
            failure = self._raised(error)
            if type(error) is RuntimeError and "event loop" in failure["message"]:
                failure["message"] += "; a lambda runs in a thread, so make the body an async def"
            return failure

    async def _on_loop(self, call: Callable[[], Any]) -> _Ending:
        ended: concurrent.futures.Future[_Ending] = concurrent.futures.Future()
        ended.set_running_or_notify_cancel()

        def start() -> None:
            self._task = asyncio.create_task(self._await(call))
            self._task.add_done_callback(lambda task: ended.set_result({"kind": "skipped"} if task.cancelled() else task.result()))
            if self._abortion:
                self._task.cancel()

        self._is_async = True
        try:
            self._executors.loop().call_soon_threadsafe(start, context=self._context)
        except RuntimeError:  # the loop is closed
            return {"kind": "skipped"}
        return await asyncio.wrap_future(ended)

    async def _await(self, call: Callable[[], Any]) -> _Ending:
        try:
            with self._in_trace():
                async with _django.like_an_async_request():
                    return self._returned(await call())
        except asyncio.CancelledError as error:
            await asyncio.sleep(0)  # asyncio.run cancels every task at its end, and the worker's own may come after this one
            return {"kind": "skipped"} if self._is_stopping() else self._raised(error)
        except BaseException as error:
            return self._raised(error)

    def _returned(self, value: object) -> _Ending:
        try:
            return results.encode(value, self.body.returns, self.step._json_default, self._warn)
        except Exception as error:
            return "" if self.body.is_undo else {"kind": "invalid", "message": clip(error)}  # only the timeline shows an undo's result

    def _warn(self, warning: str) -> None:
        if not self.body.is_undo:
            warn_once(self.body.description, warning)

    def _raised(self, error: BaseException) -> _wire.TaskFailure:
        failure = failure_of(error, in_step=True)
        if failure["kind"] == "error" and not self._abortion:
            log.error("job %s: attempt %d of %s failed", self._job["id"], self.step.attempt, self.body.description, exc_info=error)
        return failure
