import asyncio
import logging
import sys
from typing import Any

from .. import _wire
from .._calls import Settings
from .._cause import error_text
from .._locks import Lock, log
from .._time import Duration
from .._worker import Worker
from .attempt import Executors
from .clock import BrokerClock
from .definitions import Definitions, Functions
from .delivery import Delivery
from .failures import milliseconds
from .lanes import Lanes
from .run import Run

_MAX_PARALLEL_STEPS = 100
_MAX_SUSPENDED = 1000


def _reject_green_threads() -> None:
    """asyncio has one running loop for each real thread, and the worker needs several."""
    gevent, eventlet = sys.modules.get("gevent.monkey"), sys.modules.get("eventlet.patcher")
    if (gevent and gevent.is_module_patched("threading")) or (eventlet and eventlet.is_monkey_patched("thread")):
        raise RuntimeError("a workflow worker needs real threads; run it in a process that gevent or eventlet has not patched")


class WorkflowWorker(Worker):
    """Receives tasks, and keeps the functions of the jobs that it has run last."""

    def __init__(
        self,
        settings: Settings,
        queue: str,
        functions: Functions,
        concurrency: int,
        parallel_steps: int,
        mismatch_grace: Duration,
        drain_timeout: Duration,
        loop: asyncio.AbstractEventLoop | None,
    ) -> None:
        super().__init__(settings, queue, concurrency, drain_timeout)
        if type(parallel_steps) is not int or not 1 <= parallel_steps <= _MAX_PARALLEL_STEPS:
            raise ValueError(f"parallel_steps must be an integer from 1 to {_MAX_PARALLEL_STEPS}, got {parallel_steps!r}")
        _reject_green_threads()
        self.parallel_steps = parallel_steps
        self.mismatch_grace = milliseconds("mismatch_grace", mismatch_grace)
        self.definitions = Definitions(functions, settings.json_default)
        self.clock = BrokerClock()
        self.executors = Executors(loop)
        self.lanes = Lanes(concurrency)
        self._suspended: dict[str, Run] = {}  # by uid, oldest first
        self._deliveries: set[asyncio.Task[None]] = set()

    def _route(self) -> str:
        return f"tasks?parallel={self.parallel_steps}"

    def _identify(self, item: _wire.Task, received: Any) -> tuple[str, bool]:
        return item["id"], True

    def _begin(self, item: _wire.Task, lock: Lock) -> None:
        delivery = asyncio.create_task(self._deliver(item, lock))
        self._deliveries.add(delivery)
        delivery.add_done_callback(self._deliveries.discard)

    def _close(self) -> None:
        self.executors.close()
        while self._suspended:
            self.lanes.drop(self._suspended.popitem()[1])
        self.lanes.close()

    async def _deliver(self, job: _wire.Task, lock: Lock) -> None:
        delivery = Delivery(self, job, lock, self._suspended.pop(job["uid"], None))
        is_done, settlement = False, lock.release()
        try:
            is_done = await delivery.work()
        except Exception as error:
            log.exception("%s, job %s: the delivery failed", self.queue, job["id"])
            settlement = lock.abandon(error_text(error))
        run = delivery.run
        if run and run.failure and run.failure["kind"] != "postpone":
            level = logging.WARNING if run.failure["kind"] == "mismatch" else logging.ERROR
            log.log(level, "%s, job %s: %s", self.queue, job["id"], run.failure["message"], exc_info=run.bug)
        await delivery.steps_ended()  # no undo step may overtake one that still runs
        if is_done and run and not run.failure:
            self._suspend(job["uid"], run)
        else:
            delivery.drop_run()
        self.finish(lock, settlement)

    def _suspend(self, uid: str, run: Run) -> None:
        evicted = self._suspended.pop(uid, None)
        if len(self._suspended) >= _MAX_SUSPENDED:
            evicted = self._suspended.pop(next(iter(self._suspended)))
        if evicted:
            self.lanes.drop(evicted)
        self._suspended[uid] = run
