"""Each job's function has an event loop of its own, which has no I/O and no real clock. So it knows when the function has blocked."""

import asyncio
import contextvars
import inspect
import itertools
import sys
import zlib
from collections import deque
from collections.abc import Awaitable, Callable
from types import FrameType
from typing import Any, NoReturn, Protocol

from .interest import Task, TaskObserver

_MAX_CALLBACKS = 500_000  # between two outcomes
_CANCEL_ROUNDS = 20

SHARED_STATE = (
    "the workflow uses an asyncio object of another job or event loop; create a lock, semaphore or queue inside the workflow's function, "
    "and use clients and pools only inside steps"
)


class Owner(Protocol):
    clock: int

    def start_timer(self, delay: float) -> "asyncio.Future[None]": ...
    def invalid(self, message: str, reason: str = "") -> Exception: ...
    def unhandled(self, error: BaseException) -> None: ...


async def _awaiting(future: Awaitable[Any]) -> Any:
    return await future


def _unretrieved(future: "asyncio.Future[Any]") -> BaseException | None:
    """Reads the private fields, because exception() would count as retrieving it."""
    return future._exception if future._log_traceback else None


def _set_starter(frame: FrameType | None) -> FrameType | None:
    while frame and frame.f_globals.get("__name__") == "asyncio.tasks":
        if frame.f_code.co_name in ("as_completed", "wait"):
            return frame
        frame = frame.f_back
    return None


class WorkflowLoop(asyncio.AbstractEventLoop):
    def __init__(self, owner: Owner, job_id: str) -> None:
        self.serials = itertools.count(zlib.crc32(job_id.encode()))  # asyncio keeps the tasks of all jobs in one set
        self.polled: set[object] = set()  # pending futures whose done or result the function has called since it last blocked
        self.failed: list[asyncio.Future[Any]] = []  # tasks and calls whose error the function may not have seen
        self.is_closing = False
        self._unstarted: deque[object] = deque()  # coroutines of the current as_completed
        self._owner = owner
        self._ready: deque[asyncio.Handle] = deque()
        self._timers: dict[int, asyncio.Future[None]] = {}  # by id, because handles with the same time and callback are equal
        self._tasks: dict[asyncio.Future[Any], None] = {}  # asyncio's own references are weak
        self._ended: list[asyncio.Future[Any]] = []

    def run_until_blocked(self, first: Callable[[], object]) -> None:
        """The thread must have no running loop."""
        asyncio._set_running_loop(self)
        try:
            first()
            for _ in range(_MAX_CALLBACKS):
                if not self._ready:
                    break
                if not (handle := self._ready.popleft()).cancelled():
                    handle._run()
            else:
                self._owner.invalid("the workflow polls in a loop that never waits; await an asyncio.Event, or sleep for more than 0 s")
        except BaseException as error:  # asyncio lets SystemExit and KeyboardInterrupt through
            self._owner.unhandled(error)
        finally:
            asyncio._set_running_loop(None)
        for task in self._ended:
            if unretrieved := _unretrieved(task):
                self.failed.append(task)
                self._owner.unhandled(unretrieved)
        self._ended.clear()

    def ignored_error(self) -> BaseException | None:
        return next(filter(None, map(_unretrieved, self.failed)), None)

    def close(self) -> None:
        """Unwinds the tasks now. The garbage collector would run their finally blocks in the middle of some other job."""
        self.is_closing = True
        for _ in range(_CANCEL_ROUNDS):
            if self._tasks:
                self.run_until_blocked(lambda: [task.cancel() for task in list(self._tasks)])

    def create_future(self) -> "asyncio.Future[Any]":
        return asyncio.Future(loop=self)

    def create_task(self, coro: Any, **options: Any) -> Task:
        """Also takes the future of a call, so that create_task(w.step(…)) works."""
        if starter := _set_starter(sys._getframe(1)):
            coro = self._next_in_order(starter.f_locals.get("fs")) or coro
        given = {name: value for name, value in options.items() if value is not None}
        task = Task(_awaiting(coro) if asyncio.isfuture(coro) else coro, loop=self, **given)

        def ended() -> None:
            del self._tasks[task]
            self._ended.append(task)
            if asyncio.isfuture(coro):
                coro.cancel()  # the task may have been cancelled before it began

        self._tasks[task] = None
        task.add_done_callback(TaskObserver(ended))
        return task

    def _next_in_order(self, given: object) -> object:
        """as_completed starts coroutines in the order of their addresses, so each is swapped for the next one of its argument."""
        if not self._unstarted and isinstance(given, list | tuple | dict):
            unstarted = [each for each in dict.fromkeys(given) if not asyncio.isfuture(each) or each.done()]
            if all(map(asyncio.iscoroutine, unstarted)):  # addresses would also decide the order of futures that are done
                self._unstarted.extend(unstarted)
        if self._unstarted:
            return self._unstarted.popleft()
        self._owner.invalid("these coroutines would start in another order in a replay; wrap each in create_task")
        return None

    def call_soon(self, callback: Any, *args: Any, context: contextvars.Context | None = None) -> asyncio.Handle:  # type: ignore[override]
        if not self.is_running():
            self._owner.invalid(SHARED_STATE)
        self._ready.append(handle := asyncio.Handle(callback, args, self, context))
        return handle

    call_soon_threadsafe = call_soon  # type: ignore[assignment]

    def call_later(self, delay: float, callback: Any, *args: Any, context: Any = None) -> asyncio.TimerHandle:  # type: ignore[override]
        """A timer is a durable sleep, and so are asyncio.sleep, wait_for and timeout."""
        handle = asyncio.TimerHandle(self.time() + delay, callback, args, self, context)
        sleep = self._timers[id(handle)] = self._owner.start_timer(delay)

        def fire(_: object) -> None:
            if self._timers.pop(id(handle), None):
                self._ready.append(handle)

        sleep.add_done_callback(fire)
        return handle

    def call_at(self, when: float, callback: Any, *args: Any, context: Any = None) -> asyncio.TimerHandle:  # type: ignore[override]
        return self.call_later(round(when - self.time(), 3), callback, *args, context=context)

    def _timer_handle_cancelled(self, handle: asyncio.TimerHandle) -> None:
        if sleep := self._timers.pop(id(handle), None):
            sleep.cancel()

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        if "handle" in context:  # the other reports come from the garbage collector, at times that a replay cannot repeat
            self._owner.unhandled(context["exception"])

    def reject_effect(self, what: str) -> NoReturn:
        raise self._owner.invalid(f"{what} outside a step would be repeated by every replay; move it into w.step", "EffectOutsideStep")

    def time(self) -> float:
        return self._owner.clock / 1000

    def is_running(self) -> bool:
        return asyncio._get_running_loop() is self

    def is_closed(self) -> bool:
        return False

    def get_debug(self) -> bool:
        return False

    def get_task_factory(self) -> None:
        return None


def _rejecting(name: str) -> Callable[..., NoReturn]:
    return lambda loop, *_, **__: WorkflowLoop.reject_effect(loop, f"I/O or a thread ({name})")


for _name, _ in inspect.getmembers(asyncio.AbstractEventLoop, inspect.isfunction):
    if _name not in vars(WorkflowLoop):
        setattr(WorkflowLoop, _name, _rejecting(_name))
