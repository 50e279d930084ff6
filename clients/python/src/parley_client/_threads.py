import math
import queue
import threading
from collections.abc import Callable
from concurrent.futures import Future
from typing import Any

from . import _django


class Threads:
    """A growing pool. Unlike ThreadPoolExecutor's, its threads are daemons, so one that hangs cannot keep the process alive."""

    def __init__(self, limit: float = math.inf) -> None:
        self._limit = limit
        self._calls: queue.SimpleQueue[tuple[Callable[[], object], Future[Any]] | None] = queue.SimpleQueue()
        self._idle = threading.Semaphore(0)
        self._count = 0

    def submit(self, function: Callable[[], object], then: Callable[[Future[Any]], None] | None = None) -> Future[Any]:
        """then runs in the same thread."""
        future: Future[Any] = Future()
        future.set_running_or_notify_cancel()
        if then:
            future.add_done_callback(then)
        if not self._idle.acquire(blocking=False) and self._count < self._limit:
            self._count += 1
            threading.Thread(target=self._thread, name=f"parley handler {self._count}", daemon=True).start()
        self._calls.put((function, future))
        return future

    def close(self) -> None:
        for _ in range(self._count):
            self._calls.put(None)

    def _thread(self) -> None:
        while call := self._calls.get():
            self._run(*call)
            del call  # an idle thread must not keep a large result alive
        _django.close_connections()

    def _run(self, function: Callable[[], object], future: Future[Any]) -> None:
        try:
            result = function()
        except BaseException as error:
            self._idle.release()
            future.set_exception(error)
        else:
            self._idle.release()
            future.set_result(result)
