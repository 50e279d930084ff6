"""What a workflow's function calls. An argument has an effect or is rejected."""

import contextlib
import contextvars
import functools
import inspect
import json
import logging
import math
from collections.abc import Awaitable, Callable, Iterator, Mapping
from datetime import datetime, timedelta, timezone
from random import SystemRandom
from types import FunctionType
from typing import Any, Literal, NoReturn, overload
from uuid import UUID

from typing_extensions import Required, TypedDict, TypeVar, Unpack

from .. import _wire
from .._outgoing import Properties, outgoing
from .._time import Duration
from .advice import advise
from .captures import Program
from .closures import Closures, variables_of
from .dialog import Dialog
from .failures import milliseconds
from .interest import Outcome
from .run import Run, describe, timeout_of, wait_of
from .step import Body, Step
from .values import signature_of, type_of

_Value = TypeVar("_Value", default=Any)
_Body = Callable[[Step], _Value] | Callable[[], _Value]

_EPOCH = datetime.fromtimestamp(0, timezone.utc)
_PROPERTY_TYPES = {int: 1, float: 2, bool: 3}


class Backoff(TypedDict, total=False):
    initial: Required[Duration]
    max: Duration
    multiplier: float
    jitter: float


class UndoOptions(TypedDict, total=False):
    timeout: Duration | None
    backoff: Duration | Backoff | None


class StepOptions(UndoOptions, total=False):
    attempts: int | None
    returns: object


class ChildOptions(TypedDict, total=False):
    type: str | None
    properties: Properties | None
    priority: int | None
    await_retry: bool
    version: Literal["parent", "deployed"] | None


def _check_names(options: Mapping[str, object], allowed: Any) -> None:
    known = allowed.__required_keys__ | allowed.__optional_keys__
    if unknown := options.keys() - known:
        raise TypeError(f"there is no option {min(unknown)}, only {', '.join(sorted(known))}")


def _backoff(backoff: Any) -> dict[str, float]:
    if not isinstance(backoff, Mapping):
        delay = milliseconds("backoff", backoff)
        return {"initial": delay, "multiplier": 1} if delay else {}
    _check_names(backoff, Backoff)
    if "initial" not in backoff:
        raise TypeError("a backoff needs the option initial")
    options = {name: milliseconds(name, value) if name in ("initial", "max") else float(value) for name, value in backoff.items()}
    if 0 in (options.get("max"), options.get("multiplier")) or not all(map(math.isfinite, options.values())):
        raise ValueError("a backoff needs finite numbers, and a max and a multiplier above 0")
    return options


def _step_options(given: Mapping[str, Any]) -> dict[str, Any]:
    options: dict[str, Any] = {}
    if given.get("timeout") is not None:
        options["timeout"] = milliseconds("timeout", given["timeout"])
        if not options["timeout"]:
            raise ValueError("timeout must be above 0; leave it out for no limit")
    if given.get("backoff") is not None:
        options["backoff"] = _backoff(given["backoff"])
    return options


def _check_wrapped(wrapper: Any, given: int = 0) -> None:
    """*args does not tell whether to pass the step. It is passed unless a function inside could take it for an optional argument."""
    while isinstance(wrapper, functools.partial) or inspect.ismethod(wrapper):
        if isinstance(wrapper, functools.partial):
            wrapper, given = wrapper.func, given + len(wrapper.args)
        else:
            wrapper, given = wrapper.__func__, given + 1
    functions, needs = [wrapper], []
    for function in functions:
        inner = [*variables_of(function).values(), *getattr(function, "__dict__", {}).values()]
        functions += [each for each in inner if inspect.isroutine(each) and each not in functions]
        if function is not wrapper and not inspect.isbuiltin(function):
            positional = [each for each in signature_of(function).parameters.values() if each.kind < each.VAR_POSITIONAL]
            needs.append([each.default is each.empty for each in positional[given : given + 1]])
    if needs and ([False] in needs or [True] not in needs):
        raise TypeError("a decorator hides whether the body takes the step; add functools.wraps to it, or write lambda: body()")


def _inspect_body(body: Callable[..., object]) -> tuple[bool, Any]:
    """Returns whether it takes the step, and the type of its result. The parameter of lambda item=item: … is not for the step."""
    if type(body) is FunctionType and body.__name__ == "<lambda>" and not vars(body):  # a signature is slow to build
        code = body.__code__
        required = code.co_argcount - len(body.__defaults__ or ())
        if required <= 1 and not code.co_kwonlyargcount and not code.co_flags & (inspect.CO_VARARGS | inspect.CO_GENERATOR):
            return required == 1, Any
    if inspect.iscoroutine(body):
        body.close()
    if not callable(body) or inspect.isgeneratorfunction(body) or inspect.isasyncgenfunction(body):
        raise TypeError("the body must be a function that returns, such as lambda s: work(s.key), and not its result")
    try:
        signature = signature_of(body)
    except ValueError:  # a built-in, such as time.time
        return False, Any
    for arguments in (), (None,):
        try:
            signature.bind(*arguments)
        except TypeError:
            continue
        is_wrapper = any(parameter.kind is parameter.VAR_POSITIONAL for parameter in signature.parameters.values())
        if is_wrapper and not arguments:
            _check_wrapped(body)
        return bool(arguments) or is_wrapper, type_of(signature.return_annotation, body)
    raise TypeError("the body takes only the step; bind other arguments with a lambda or functools.partial")


class _Logger(logging.LoggerAdapter):  # type: ignore[type-arg]
    run: Run

    def isEnabledFor(self, level: int) -> bool:
        return not self.run.is_replaying and super().isEnabledFor(level)


class Workflow:
    """The first argument of a workflow's function.

    The function runs again whenever a worker does not have it in memory. So outside its steps it may depend only on its input and on
    what it awaits. A call begins when it is made, and returns a future.
    """

    def __init__(self, run: Run, id: str, message_type: str, program: Program) -> None:
        self.id = id
        """The job's id."""
        self.type = message_type
        """The message type with which the job was started."""
        self.logger = _Logger(logging.getLogger("parley_client.workflow"), {"job_id": id})
        """Drops the lines of a replay."""
        self.logger.run = self._run = run
        self._closures = Closures()
        self._program = program
        self._dialogs: dict[str, int] = {}

    @overload
    def step(self, name: str, body: _Body[Awaitable[_Value]], **options: Unpack[StepOptions]) -> Outcome[_Value]: ...
    @overload
    def step(self, name: str, body: _Body[_Value], **options: Unpack[StepOptions]) -> Outcome[_Value]: ...
    def step(self, name: str, body: _Body[Any], **options: Unpack[StepOptions]) -> Outcome[Any]:
        """Runs body until it succeeds, and records its result: a plain function in a thread, an async one on an event loop.

        It raises StepFailed after attempts failures or Fatal. Without attempts, a step that keeps failing is dead-lettered, and the job
        waits for a retry. The result travels as JSON, and comes back as its own type, or as the one that returns names.
        """
        return self._issue_body({"kind": "step", "name": name}, body, options)

    def undo(self, name: str, body: _Body[object], **options: Unpack[UndoOptions]) -> None:
        """Registers a step that runs, last first, if the workflow raises or is cancelled. Register it before the step that it undoes."""
        self._issue_body({"kind": "undo", "name": name}, body, options)

    def sleep(self, name: str, duration: Duration) -> Outcome[None]:
        with self._checking({"kind": "sleep", "name": name}) as call:
            call["number"] = wait_of("duration", duration)
        return self._run.issue(call)

    def sleep_until(self, name: str, time: datetime) -> Outcome[None]:
        """A time that has passed ends the sleep at once."""
        with self._checking({"kind": "sleep", "name": name}) as call:
            if not isinstance(time, datetime) or time.utcoffset() is None:
                raise TypeError(f"it needs a datetime with a time zone, such as timezone.utc; got {time!r}")
            call["options"] = {"until": math.ceil((time - _EPOCH) / timedelta(milliseconds=1))}
        return self._run.issue(call)

    @overload
    def signal(self, name: str, *, returns: Callable[..., _Value] | None = None) -> Outcome[_Value]: ...
    @overload
    def signal(self, name: str, *, timeout: Duration | None, returns: Callable[..., _Value] | None = None) -> Outcome[_Value | None]: ...
    def signal(self, name: str, *, timeout: Duration | None = None, returns: object = None) -> Outcome[Any]:
        """Awaits the next signal of that name, which is True if it has no value, or None after the timeout. returns is the value's type."""
        with self._checking({"kind": "signal", "name": name}) as call:
            call["number"] = timeout_of(timeout)
        return self._run.issue(call, returns)

    def child(
        self, name: str, queue: str, input: object = None, *, returns: Callable[..., _Value] | None = None, **options: Unpack[ChildOptions]
    ) -> Outcome[_Value]:
        """Starts a job, and awaits its result, whose type is returns. With await_retry, its dead letter is not yet a ChildFailed."""
        with self._checking({"kind": "child", "name": name, "queue": queue}) as call:
            _check_names(options, ChildOptions)
            call["number"] = 1 if options.pop("await_retry", False) else 0
            version = options.pop("version", None)
            _, fields = outgoing(None, options, self._run.json_default)
            properties = fields.get("properties", {})
            typed = {key: value for key, value in properties.items() if not isinstance(value, str)}
            if any(type(value) not in _PROPERTY_TYPES for value in typed.values()):
                raise TypeError("a property must be a string, a number or a boolean")
            call["options"] = {
                "type": fields.get("message_type", ""),
                "priority": fields.get("priority", 0),
                "properties": properties | {key: json.dumps(value) for key, value in typed.items()},
                "property_types": {key: _PROPERTY_TYPES[type(value)] for key, value in typed.items()},
            }
            if version is not None:
                call["options"]["version"] = version
        call["data"] = self._run.encode(input, is_input=True)
        call["cause"] = self._program.fingerprint(input, self.id)  # data is taken
        return self._run.issue(call, returns)

    def dialog(self, name: str, service: str, *, contract: str | None = None, lifetime: Duration = 0) -> Dialog:
        """Returns a new dialog with a service, which begins with its first message.

        If the workflow fails or is cancelled, the service gets an Error. So do both sides after lifetime, if it has one.
        """
        with self._checking({"kind": "step", "name": name}) as call:
            lasts = -1 if lifetime == math.inf else milliseconds("lifetime", lifetime)
        name = call["name"]
        self._dialogs[name] = self._dialogs.get(name, 0) + 1
        return Dialog(self._run, self._checking, name, self._dialogs[name], {"service": service, "contract": contract, "lifetime": lasts})

    def changed(self, label: str) -> bool:
        """False for a job that passed this point before the call was added, so that new code can replay its journal."""
        with self._checking({"kind": "changed", "name": label}):
            return self._run.changed(label)

    def restart(self, input: object = None) -> Outcome[NoReturn]:
        """Begins again with that input and an empty journal. Await it; it never returns."""
        self._run.check_caller()
        call: _wire.TaskCall = {"kind": "restart", "data": self._run.encode(input, is_input=True)}
        return self._run.after_flush(list(self._run.unflushed), lambda: self._run.issue(call))

    def now(self) -> datetime:
        """The time of the last outcome, in UTC. It is the same in every replay. Inside a step it is the broker's time."""
        return _EPOCH + timedelta(milliseconds=self._run.clock if self._run.is_caller else self._run.broker_time())

    def random(self) -> float:
        """From 0 to below 1, and the same in every replay. It is not fit for secrets."""
        return (self._run.random if self._run.is_caller else SystemRandom()).random()

    def uuid(self) -> UUID:
        """The same in every replay. It is not fit for secrets."""
        return UUID(bytes=bytes(int(256 * self.random()) for _ in range(16)), version=4)  # only random() is stable across Python versions

    @contextlib.contextmanager
    def _checking(self, call: _wire.TaskCall) -> Iterator[_wire.TaskCall]:
        """No retry helps an invalid argument, so it makes a dead letter at once."""
        self._run.check_caller()
        try:
            if not isinstance(call["name"], str) or not isinstance(call.get("queue", ""), str):
                raise TypeError("its name, and a child's queue, must be strings")
            call["name"] = call["name"].encode().decode()  # of a str Enum, the value
            if "queue" in call:
                call["queue"] = call["queue"].encode().decode()
            advise(call["kind"])
            yield call
        except (TypeError, ValueError) as error:
            raise self._run.invalid(f"{describe(call)}: {error}") from None

    def _issue_body(self, call: _wire.TaskCall, function: Callable[..., object], options: Mapping[str, Any]) -> Outcome[Any]:
        is_undo = call["kind"] == "undo"
        with self._checking(call):
            _check_names(options, UndoOptions if is_undo else StepOptions)
            if (attempts := options.get("attempts")) is not None:
                if type(attempts) is not int or attempts < 1:
                    raise ValueError("attempts must be a whole number above 0; leave it out for the queue's limit")
                call["number"] = attempts
            call["options"] = _step_options(options)
            takes_step, annotated = _inspect_body(function)
            function = self._closures.bind(function, is_undo)
        call["data"] = self._program.fingerprint(function, self.id)
        returns = options.get("returns") or annotated
        body = Body(call["name"], describe(call), function, takes_step, is_undo, returns, call["options"], contextvars.copy_context())
        return self._run.issue(call, returns, body)
