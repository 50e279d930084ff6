"""One job's function, from its start until the worker drops it. One thread at a time may use a Run."""

import asyncio
import base64
import contextvars
import json
import math
import random
import traceback
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path
from typing import Any, cast

from .. import _wire
from .._cause import leaves
from .._exceptions import DeadLetter
from .._json import JsonDefault
from .._locks import clip, log
from .._time import Duration
from . import captures, inputs, losses, rebuilt, results, values
from .classes import MissingClass
from .failures import encode_thrown, failure_of, is_bug, milliseconds
from .interest import ChildOutcome, Outcome, held_up_by, is_cancelling, is_lost
from .loop import SHARED_STATE, WorkflowLoop
from .recorded import recorded_failure
from .sameness import Changed
from .step import Body

NO_TIMEOUT = -1
_OWN_FOLDER = str(Path(__file__).parent.parent)
_STANDARD_LIBRARY = str(Path(traceback.__file__).parent)
_JSON_HINT = "; values travel as JSON, so annotate the input or the step's function with the class, or pass returns="


@dataclass(eq=False)
class Pending:
    """A call that has no outcome yet."""

    call: _wire.TaskCall
    outcome: Outcome[Any]
    returns: Any
    read: Callable[[bytes], object] | None = None
    """Of a call on a dialog: returns its result, or raises its error."""


def wait_of(name: str, duration: Duration) -> int:
    """The time until a date that has passed is no error."""
    number = duration.total_seconds() if isinstance(duration, timedelta) else duration
    return 0 if isinstance(number, int | float) and number < 0 else milliseconds(name, number)


def timeout_of(timeout: Duration | None) -> int:
    return NO_TIMEOUT if timeout is None or timeout == math.inf else wait_of("timeout", timeout)


def describe(call: _wire.TaskCall | _wire.TaskEvent) -> str:
    name, queue = call.get("name"), call.get("queue")
    return call["kind"] + (f' "{name}"' if name else "") + (f" on {queue}" if queue else "")


def _dialog_mismatch(recorded: _wire.TaskEvent, made: _wire.TaskCall) -> str | None:
    """Says how a call names another service or contract than the dialog that the recorded one began."""
    if "service" not in recorded:
        return None
    named = json.loads(made["data"])
    service, contract = named["service"], named.get("contract") or "DEFAULT"
    if (service, contract) == (recorded["service"], recorded["contract"]):
        return None
    name, began = made["name"].split(":", 2)[2], f'service "{recorded["service"]}" and contract "{recorded["contract"]}"'
    return f'dialog "{name}" began with {began}, but the code now names "{service}" and "{contract}"'


def _data_of(event: _wire.TaskEvent) -> str | bytes:
    return base64.b64decode(event["data_base64"]) if "data_base64" in event else event.get("data", "")


def _place(stack: traceback.StackSummary) -> str:
    """Names the innermost line of the user's code, which may itself be an installed package."""
    foreign = [frame for frame in stack if not frame.filename.startswith(_OWN_FOLDER)]
    installed = [frame for frame in foreign if "-packages" in frame.filename]
    frames = [frame for frame in foreign if frame not in installed and not frame.filename.startswith(_STANDARD_LIBRARY)] or installed
    return f" ({Path(frames[-1].filename).name}:{frames[-1].lineno})" if frames else ""


class Run:
    def __init__(
        self, job_id: str, start: Callable[["Run", str | bytes], Awaitable[object]], context: contextvars.Context, json_default: JsonDefault
    ) -> None:
        self.json_default = json_default
        self.stamp = ""
        self.seed = ""
        self.clock = 0
        self.broker_time: Callable[[], int] = lambda: self.clock  # a worker knows better; a replay runs no step
        self.random = random.Random(0)
        self.bodies: dict[int, Body] = {}
        self.unflushed: dict[str, bool] = {}  # in order, the dialogs with a send that their service may have yet to handle
        self.unconfirmed: dict[int, _wire.TaskCall] = {}
        self.failure: _wire.TaskFailure | None = None
        """Fails the attempt, even if the function catches it."""
        self.bug: BaseException | None = None
        self._start = start
        self._context = context.copy()
        self._loop = WorkflowLoop(self, job_id)  # type: ignore[abstract]
        self._made = 0
        self._fed = 0
        self._has_ended = False
        self._has_succeeded = False
        self._recorded: dict[int, _wire.TaskEvent] = {}
        self._pending: dict[int, Pending] = {}
        self._signals: dict[int, Pending] = {}
        self._closed_waits: dict[Pending, int] = {}  # signals that lost a race, with their deadlines

    # What the worker calls.

    def advance(self, task: _wire.Task) -> None:
        events = task.get("events", [])
        self.stamp = task.get("stamp", "")
        self._recorded = {event["call"]: event for event in events if event["type"] == "call"}
        for event in events:
            if self.failure:
                break
            if event["type"] == "call":
                self._confirm(event)
            else:
                self.feed(event)
        self._recorded = {}

    def feed(self, event: _wire.TaskEvent) -> None:
        self.clock, self._fed = max(self.clock, event.get("time", 0)), event.get("call", 0)
        self._loop.run_until_blocked(lambda: self._begin(event) if event["type"] == "start" else self._conclude(event))
        self._reopen_waits()
        self._reject_polls()
        if self._has_succeeded and (ignored := self._loop.ignored_error()):
            self.invalid(f"the workflow ended with an error that nothing has handled ({ignored!r}); await its task, or catch it")

    def lost(self) -> list[int]:
        known: dict[object, bool] = {}
        return [
            number
            for number, pending in self._pending.items()
            if pending.call["kind"] != "child"
            and (pending.outcome.done() if pending.call["kind"] == "sleep" else is_lost(pending.outcome, known))
        ]

    def idle(self) -> list[int]:
        known: dict[object, bool] = {}
        return [
            number
            for number, pending in self._pending.items()
            if pending.call["kind"] == "sleep" and not pending.outcome.done() and is_lost(pending.outcome, known)
        ]

    def cancelled_children(self) -> list[int]:
        return [number for number, pending in self._pending.items() if is_cancelling(pending.outcome)]

    def has_cancelled(self, number: int) -> bool:
        return number in self._pending and self._pending[number].outcome.cancelled()

    def close(self) -> None:
        self._has_ended = True
        self._loop.close()

    # What the function calls.

    @property
    def is_replaying(self) -> bool:
        return self.is_caller and (self._has_ended or self._made + 1 in self._recorded)

    @property
    def is_caller(self) -> bool:
        """Whether the function itself runs now, and not one of its steps."""
        return self._loop.is_running()

    def check_caller(self) -> None:
        if self.is_caller:
            return
        if isinstance(other := asyncio._get_running_loop(), WorkflowLoop):
            raise other._owner.invalid(SHARED_STATE)
        raise DeadLetter("InvalidWorkflow", "w was used inside a step or a thread; only the workflow's function may use it")

    def issue(
        self, call: _wire.TaskCall, returns: Any = Any, body: Body | None = None, read: Callable[[bytes], object] | None = None
    ) -> Outcome[Any]:
        outcome: Outcome[Any] = ChildOutcome(loop=self._loop) if call["kind"] == "child" else Outcome(loop=self._loop)
        self._add(Pending(call, outcome, returns, read), body)
        return outcome

    def changed(self, label: str) -> bool:
        call: _wire.TaskCall = {"kind": "changed", "name": label}
        recorded = self._recorded.get(self._made + 1)
        if recorded and describe(recorded) != describe(call):
            return False
        self.issue(call)
        return True

    def start_timer(self, delay: float) -> "asyncio.Future[None]":
        if delay == math.inf:
            return self._loop.create_future()
        return self.issue({"kind": "sleep", "name": "asyncio", "number": milliseconds("delay", max(delay, 0))})

    def encode(self, value: object, is_input: bool = False) -> str:
        try:
            encode = inputs.encode if is_input and not self.is_replaying else values.encode
            return encode(value, self.json_default)
        except Exception as error:
            raise self.invalid(str(error), "InvalidResult") from error

    def invalid(self, message: str, reason: str = "") -> Exception:
        """Makes a dead letter, and returns the error to raise."""
        self.fail({"kind": "invalid", "reason": reason, "message": clip(message) + _place(traceback.extract_stack())})
        return TypeError(message)

    def unhandled(self, error: BaseException) -> None:
        """An error that nothing awaits yet may be awaited days later, so until the end only bugs count."""
        for leaf in leaves(error):
            if type(leaf).__name__ == "SynchronousOnlyOperation":
                self.invalid("Django's ORM was used outside a step; move it into w.step", "EffectOutsideStep")
            elif type(leaf) is RuntimeError and any(words in str(leaf) for words in ("a different loop", "a different event loop")):
                self.invalid(SHARED_STATE)
            elif is_bug(leaf):
                failure = failure_of(leaf, in_step=False, within=error)
                if failure["kind"] == "error":
                    lost_its_class = isinstance(leaf, AttributeError) and type(leaf.obj) in (dict, str, list)
                    failure["message"] += _place(traceback.extract_tb(leaf.__traceback__)) + (_JSON_HINT if lost_its_class else "")
                self.fail(failure, leaf)

    def fail(self, failure: _wire.TaskFailure, bug: BaseException | None = None) -> None:
        if not self.failure:
            self.failure, self.bug = failure, bug

    def after_flush(self, dialogs: list[str], issue: Callable[[], Outcome[Any]]) -> Outcome[Any]:
        """Makes a call once the services of those dialogs have handled what was sent."""
        if not dialogs:
            return issue()
        flushes = self._flush(dialogs)

        async def issue_later() -> Any:
            for flush in flushes:
                await flush
            return await issue()

        return cast("Outcome[Any]", asyncio.create_task(issue_later()))

    def _flush(self, dialogs: list[str]) -> list[Outcome[Any]]:
        return [self.issue({"kind": "signal", "name": calls, "data": "flush"}) for calls in dialogs]

    def _add(self, pending: Pending, body: Body | None = None) -> None:
        if self._has_ended or self.failure:
            return
        self._made += 1
        kind = pending.call["kind"]
        self._has_succeeded = kind in ("return", "restart")
        self.unconfirmed[self._made] = {**pending.call, "after": self._fed}
        self._has_ended = kind in ("return", "throw", "restart")
        if body:
            self.bodies[self._made] = body
        if kind in ("step", "sleep", "signal", "child"):
            self._pending[self._made] = pending
        if kind == "signal":
            self._signals[self._made] = pending

    def _confirm(self, recorded: _wire.TaskEvent) -> None:
        made = self.unconfirmed.pop(recorded["call"], None)
        if not made or describe(made) != describe(recorded):
            now = f"has {describe(made)}" if made else "does not make it"
            self.fail(
                {"kind": "mismatch", "message": f"call {recorded['call']} in the journal is {describe(recorded)}, but the code {now}"}
            )
        elif mismatch := _dialog_mismatch(recorded, made):
            self.fail({"kind": "mismatch", "message": mismatch})
        elif made["kind"] in ("step", "undo", "child"):
            verb, fingerprint = ("has", made["cause"]) if made["kind"] == "child" else ("captures", made["data"])
            if not (change := captures.change(recorded.get("data", ""), fingerprint)):
                return
            message = (
                f"call {recorded['call']}, {describe(made)}, {verb} other {change} than in the first run, although the code is the same"
            )
            if change == captures.TIMES:
                log.warning("%s; use w.now(), or read the clock in a step", message)
            else:
                self.fail({"kind": "mismatch", "message": message + "; outside steps, sort a set, and use w.uuid() and w.random()"})

    def _begin(self, event: _wire.TaskEvent) -> None:
        self.seed = event["seed"]
        self.random.seed(self.seed)
        self._context.run(self._loop.create_task, self._main(_data_of(event)))

    async def _main(self, data: str | bytes) -> None:
        try:
            result = await self._start(self, data)
            for flush in self._flush(list(self.unflushed)):
                await flush
        except BaseException as error:
            if not self._has_ended:
                self.unhandled(error)
                message = "; ".join(str(leaf) or type(leaf).__name__ for leaf in leaves(error))
                self.issue({"kind": "throw", "data": clip(message), "cause": encode_thrown(error)})
        else:
            if not self._has_ended:
                self.issue({"kind": "return", "data": inputs.mark_result(self.encode(result), result, self.json_default)})

    def _conclude(self, event: _wire.TaskEvent) -> None:
        self.bodies.pop(event["call"], None)
        self._signals.pop(event["call"], None)
        pending = self._pending.pop(event["call"], None)
        if not pending or pending.outcome.done():
            return
        if event["type"] == "resolved" and pending.read:
            data = _data_of(event)
            try:
                pending.outcome.set_result(pending.read(data.encode() if isinstance(data, str) else data))
            except Exception as error:
                pending.outcome.set_exception(error)
        elif event["type"] == "resolved":
            self._resolve(pending, event)
        elif event["reason"] == "Lost":
            self._closed_waits[pending] = int(event.get("data") or 0)
        elif event["reason"] == "ChildCancelled" and is_cancelling(pending.outcome):
            asyncio.Future.cancel(pending.outcome)
        elif event["reason"] == "Timeout":
            pending.outcome.set_result(None)
        else:
            pending.outcome.set_exception(recorded_failure(describe(pending.call), event))
            self._loop.failed.append(pending.outcome)

    def _resolve(self, pending: Pending, event: _wire.TaskEvent) -> None:
        data, is_signal = event.get("data", ""), pending.call["kind"] == "signal"
        try:
            if pending.call["kind"] == "step":
                value = results.decode(data, pending.returns)
            elif (value := values.parse(_data_of(event) or ("true" if is_signal else ""))) is not None:
                with values.rejecting_ties(not self.is_replaying):
                    plain, value = value, values.restore(value, pending.returns)
                if value is not plain and data.endswith(inputs.NOT_REBUILDABLE) and not self.is_replaying:
                    rebuilt.check(plain, value, pending.returns)
                    losses.check(value, has_lost_types=data.endswith(inputs.LOSES_TYPES))
            pending.outcome.set_result(value)
        except values.Tie as tie:
            self.fail({"kind": "invalid", "message": f"the value of {describe(pending.call)}: {tie}"})
        except Changed as changed:
            message = f"returns= changes what {describe(pending.call)} returned: {changed}; change the field, or leave returns= out"
            self.fail({"kind": "invalid", "reason": "InvalidResult", "message": clip(message)})
        except MissingClass as missing:
            self.fail({"kind": "mismatch", "message": f"the result of {describe(pending.call)}: {missing}"})
        except Exception as cause:
            error = TypeError(f"the value of {describe(pending.call)} does not fit {pending.returns}: {cause}")
            if is_signal:  # its sender's mistake, which the function may catch
                pending.outcome.set_exception(error)
            else:
                self.unhandled(error)

    def _reject_polls(self) -> None:
        """A closed wait is not done even if its signal has come. That misleads a function that neither awaits nor cancels it next."""
        polled, self._loop.polled = self._loop.polled, set()
        for pending in self._closed_waits if polled else ():
            if polled & held_up_by(pending.outcome):
                message = (
                    f"{describe(pending.call)} stopped listening when asyncio.wait left it pending, so done() and result() cannot tell "
                    "whether it has come; call await asyncio.wait([it], timeout=0) first"
                )
                self.fail({"kind": "invalid", "message": message})

    def _reopen_waits(self) -> None:
        known: dict[object, bool] = {}
        for pending in self._signals.values():
            is_lost(pending.outcome, known)  # notes what is awaited now, in a replay as in the first run
        for pending, deadline in list(self._closed_waits.items()):
            if not is_lost(pending.outcome, known):
                del self._closed_waits[pending]
                pending.call = {"kind": pending.call["kind"], "name": pending.call["name"]}
                if deadline:
                    pending.call["options"] = {"until": deadline}
                else:
                    pending.call["number"] = NO_TIMEOUT
                self._add(pending)
