"""One handler for each signal drains all workers, and is installed only while the main thread has one."""

import os
import signal
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from types import FrameType
from typing import Any

from ._worker import Worker

_REPEAT_AFTER = 1  # launchers forward a signal that the process has already got, so only a later one is a second request

_workers: set[Worker] = set()
_in_main_thread: set[Worker] = set()
_previous: dict[int, Any] = {}
_signalled_at: float | None = None


def _on_signal(number: int, frame: FrameType | None) -> None:
    global _signalled_at
    _signalled_at = _signalled_at or time.monotonic()
    for worker in list(_workers):
        worker.drain(impatiently=time.monotonic() - _signalled_at > _REPEAT_AFTER)
    previous = _previous.get(number)
    # The default for SIGINT, and that of asyncio.run, would end the program before its handlers have finished.
    is_asyncio_run = getattr(getattr(previous, "func", None), "__module__", "") == "asyncio.runners"
    if callable(previous) and previous is not signal.default_int_handler and not is_asyncio_run:
        previous(number, frame)


def _restore() -> None:
    global _signalled_at
    for number, previous in _previous.items():
        if signal.getsignal(number) is _on_signal:
            signal.signal(number, signal.SIG_DFL if previous is None else previous)
    _previous.clear()
    _signalled_at = None


def _after_fork() -> None:
    """The child has no workers, and must die of the SIGTERM that multiprocessing sends it."""
    _workers.clear()
    _in_main_thread.clear()
    _restore()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)


@contextmanager
def drain_on_signals(worker: Worker, enabled: bool) -> Iterator[None]:
    installs = enabled and threading.current_thread() is threading.main_thread()
    if enabled:
        _workers.add(worker)
    if installs:
        if not _in_main_thread:
            for number in (signal.SIGINT, signal.SIGTERM):
                _previous[number] = signal.signal(number, _on_signal)
        _in_main_thread.add(worker)
    try:
        yield
    finally:
        _workers.discard(worker)
        _in_main_thread.discard(worker)
        if installs and not _in_main_thread:
            _restore()
