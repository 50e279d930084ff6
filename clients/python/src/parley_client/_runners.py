"""Where handlers run: in threads, or as tasks of the caller's event loop."""

import asyncio
import contextlib
import contextvars
import inspect
from collections.abc import Awaitable, Callable
from concurrent.futures import Future
from typing import Any

from . import _django
from ._handlers import Handlers, HandlerTable
from ._message import Message
from ._threads import Threads
from ._trace import in_trace_of
from ._worker import Attempt

_NEEDS_ASYNC = "an async handler needs AsyncClient"


class ThreadRunner:
    def __init__(self, handler: Handlers[object]) -> None:
        self._table = HandlerTable(handler)
        if any(map(inspect.iscoroutinefunction, self._table.by_type.values())):
            raise TypeError(_NEEDS_ASYNC)
        self._threads = Threads()

    def run(self, attempt: Attempt) -> None:
        def finish(call: Future[object]) -> None:
            if (error := call.exception()) is not None:
                attempt.raised(error)
            else:
                attempt.returned(call.result())

        context = contextvars.Context()  # so that no message inherits another's variables
        self._threads.submit(lambda: context.run(self._call, attempt.message), finish)

    def close(self) -> None:
        self._threads.close()

    def _call(self, message: Message[Any]) -> object:
        with in_trace_of(message.properties, message.raw.get("traceparent")), _django.like_a_request():
            result = self._table.handler_of(message)(message)
        if inspect.iscoroutine(result):  # as from a lambda; the work has not been done
            result.close()
            raise TypeError(_NEEDS_ASYNC)
        return result


class _Exit(Exception):
    """Carries a SystemExit or KeyboardInterrupt, with which a task would end the event loop."""


class TaskRunner:
    def __init__(self, handler: Handlers[Awaitable[object]], handles_signals: bool) -> None:
        self._table = HandlerTable(handler)
        # Unless the worker handles SIGINT, Ctrl-C raises KeyboardInterrupt in the code that is running, which may be a handler.
        self._exits = (SystemExit, KeyboardInterrupt) if handles_signals else (SystemExit,)
        self._loop = asyncio.get_running_loop()
        self._context = contextvars.copy_context()
        self.is_cancelled = False
        self._tasks: dict[Attempt, asyncio.Task[object]] = {}

    def run(self, attempt: Attempt) -> None:
        attempt.lock.on_interrupt = lambda: self._soon(self._cancel, attempt)
        self._soon(self._start, attempt)

    def _soon(self, callback: Callable[[Attempt], None], attempt: Attempt) -> None:
        with contextlib.suppress(RuntimeError):  # the loop is closed
            self._loop.call_soon_threadsafe(callback, attempt, context=self._context)

    def _start(self, attempt: Attempt) -> None:
        task = self._tasks[attempt] = self._loop.create_task(self._call(attempt.message))
        task.add_done_callback(lambda _: self._finish(attempt))

    def _cancel(self, attempt: Attempt) -> None:
        if task := self._tasks.get(attempt):
            task.cancel()

    def _finish(self, attempt: Attempt) -> None:
        task = self._tasks.pop(attempt)
        if task.cancelled() and self.is_cancelled:  # asyncio.run cancels every task at its end, which is no fault of the message
            attempt.lock.interrupted.set()
        try:
            result = task.result()
        except _Exit as carrier:
            attempt.raised(carrier.args[0])
        except BaseException as error:
            attempt.raised(error)
        else:
            attempt.returned(result)

    async def _call(self, message: Message[Any]) -> object:
        try:
            with in_trace_of(message.properties, message.raw.get("traceparent")):
                async with _django.like_an_async_request():
                    result = self._table.handler_of(message)(message)
                    return await result if inspect.isawaitable(result) else result
        except self._exits as error:
            raise _Exit(error) from None
