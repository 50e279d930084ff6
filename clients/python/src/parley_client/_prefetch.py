"""The messages that wait for a handler, and how many of them there should be. Only the worker's event loop uses it."""

import asyncio
import time
from collections import deque
from collections.abc import Callable
from typing import Any

from ._locks import MAX_BATCH, Lock

_WORK_AHEAD = 0.025  # a worker holds as many messages as its handlers take so many seconds for
_QUICK_HANDLER = 0.01  # handlers that take longer on average gain little from it
_LONGEST_WAIT = 0.1  # then a message is released to other workers


class Prefetched:
    def __init__(self, concurrency: int, release: Callable[[Lock], None]) -> None:
        self._concurrency = concurrency
        self._release = release
        self._waiting: deque[tuple[float, Any, Lock]] = deque()
        self._mean_time = 0.0
        self._earned = 0  # grows with each handler that ends, so a worker begins without prefetching, and does so again after a setback
        self._is_watched = False

    def __len__(self) -> int:
        return len(self._waiting)

    def wanted(self) -> int:
        if self._mean_time > _QUICK_HANDLER:
            return 0
        return min(self._earned, int(_WORK_AHEAD * self._concurrency / max(self._mean_time, 1e-6)))

    def note_handler(self, seconds: float) -> None:
        self._mean_time = self._mean_time + (seconds - self._mean_time) / 8 if self._mean_time else seconds
        self._earned = min(self._earned + 1, MAX_BATCH)

    def add(self, item: Any, lock: Lock) -> None:
        self._waiting.append((time.monotonic(), item, lock))
        if not self._is_watched:
            self._watch()

    def take(self) -> tuple[Any, Lock]:
        return self._waiting.popleft()[1:]

    def release_all(self) -> None:
        self._earned = 0
        while self._waiting:
            self._release(self.take()[1])

    def _watch(self) -> None:
        left = self._waiting[0][0] + _LONGEST_WAIT - time.monotonic() if self._waiting else 0
        self._is_watched = left > 0
        if self._is_watched:
            asyncio.get_running_loop().call_later(left, self._watch)
        elif self._waiting:
            self.release_all()
