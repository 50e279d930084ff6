"""A function stays in one thread until it is dropped, because libraries such as tenacity keep state in thread-local variables."""

import asyncio
import concurrent.futures
from collections.abc import Callable

from .._threads import Threads
from .run import Run

_MIN_LIMIT = 100  # of threads; further functions share them
_CLOSING_TIME = 5


class Lanes:
    """Only the worker's own thread may use it."""

    def __init__(self, concurrency: int) -> None:
        self._limit = max(concurrency, _MIN_LIMIT)
        self._loads: dict[Threads, int] = {}
        self._lanes: dict[Run, Threads] = {}

    async def call(self, run: Run, function: Callable[[], None]) -> None:
        if run not in self._lanes:
            if all(self._loads.values()) and len(self._loads) < self._limit:
                self._loads[Threads(limit=1)] = 0
            lane = self._lanes[run] = min(self._loads, key=self._loads.__getitem__)
            self._loads[lane] += 1
        await asyncio.wrap_future(self._lanes[run].submit(function))

    def drop(self, run: Run) -> None:
        if lane := self._lanes.pop(run, None):
            self._loads[lane] -= 1
            lane.submit(run.close)

    def close(self) -> None:
        """Waits for the finally blocks of the dropped functions."""
        concurrent.futures.wait([lane.submit(lambda: None) for lane in self._loads], _CLOSING_TIME)
        for lane in self._loads:
            lane.close()
