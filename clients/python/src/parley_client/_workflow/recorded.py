"""Rebuilds an exception from the cause in a journal, as an instance of both StepFailed or ChildFailed and the original's class."""

import asyncio
import contextlib
import json
import sys
from collections.abc import Iterator
from typing import Any, NoReturn

from .. import _wire
from .._cause import PYTHON_DETAIL, class_names, full_name
from .._exceptions import DeadLetter, Postpone, RetryAfter
from . import shapes


def _not_kept(error: BaseException, name: str) -> NoReturn:
    raise AttributeError(f"{name} was not kept with this {type(error).__name__}; catch the error in the step, and return what you need")


class _Recorded(Exception):
    code: str | int | None = None
    """The first code among the causes."""
    cause: dict[str, Any] | None = None
    """The original error's name, message, code, details and cause."""

    def __str__(self) -> str:
        return Exception.__str__(self)  # that of the original's class may need attributes that were not recorded

    def __repr__(self) -> str:
        return Exception.__repr__(self)


class StepFailed(_Recorded):
    """A step has used its attempts, or raised Fatal. It is also an instance of the original's class, with its JSON attributes."""


class ChildFailed(_Recorded):
    """A child has failed. It is also an instance of the original's class, with its JSON attributes."""


class ChildCancelled(ChildFailed):
    """A child was cancelled."""


def timeout_cause(message: str) -> str:
    details = {PYTHON_DETAIL: {"timeout": True}}
    return json.dumps(
        {"name": "DeadlineExceeded", "code": "DeadlineExceeded", "message": f"DeadlineExceeded: {message}", "details": details}
    )


def _subclasses(kind: type) -> Iterator[type]:
    for subclass in type.__subclasses__(kind):
        if not issubclass(subclass, _Recorded | DeadLetter | Postpone | RetryAfter | StopIteration | StopAsyncIteration):
            yield subclass
            yield from _subclasses(subclass)


def _short(names: list[str]) -> list[str]:
    return [name.rpartition(".")[2] for name in names]


def _candidates(cause: dict[str, Any], python: dict[str, Any]) -> Iterator[list[type]]:
    """Yields the loaded classes that may stand for the original, best first: its own, one that has moved, and then its bases."""
    if python.get("timeout"):
        yield list(dict.fromkeys([TimeoutError, asyncio.TimeoutError]))  # they differ in Python 3.10
    loaded, recorded = list(dict.fromkeys(_subclasses(Exception))), python.get("classes", [])
    named = [kind for kind in loaded if kind.__name__ == cause.get("name")]
    yield [kind for kind in named if full_name(kind) == cause.get("details", {}).get("python_class")]
    if len(named) == 1 and cause["name"] != "Error" and (not recorded or _short(class_names(named[0])) == _short(recorded)):
        yield named
    for start in range(1, len(recorded)):
        yield [kind for name in recorded[start:] for kind in loaded if full_name(kind) == name]


def _instance(kind: Any, base: type[_Recorded], cause: dict[str, Any], python: dict[str, Any]) -> _Recorded:
    """Runs no constructor of the user's."""
    error: _Recorded
    if group := next((each for each in kind.__mro__ if each.__name__ == "BaseExceptionGroup"), None):
        members = [_rebuild(base, member["message"], member) for member in cause["members"]]
        error = group.__new__(kind, cause["message"], members)
    elif hasattr(kind, "from_exception_data"):
        title, errors = python["errors"]
        custom = sys.modules["pydantic_core"].PydanticCustomError
        error = kind.from_exception_data(title, [{"type": custom(*each[::2]), "loc": tuple(each[1]), "input": None} for each in errors])
    else:
        error = (OSError if issubclass(kind, OSError) else Exception).__new__(kind)
    return error


def _attributes(details: dict[str, Any], python: dict[str, Any]) -> tuple[dict[str, Any], set[str]]:
    """Returns those that were kept, and the names of the others."""
    kept, lost = {name: value for name, value in details.items() if not name.startswith("_")}, set(python.get("lost", ()))
    for name, stored in python.get("values", {}).items():
        shape, *own = stored[-2:]
        try:
            kept[name] = shapes.join(own[0] if own else kept.pop(name), shape)
        except Exception:  # its class is gone
            lost.add(name)
    return kept, lost


def _rebuild(base: type[_Recorded], message: str, cause: dict[str, Any]) -> _Recorded:
    recorded, python = cause, cause.get("details", {}).get(PYTHON_DETAIL, {})
    if "group" in python:
        cause = {**cause, **python["group"]}
        python = cause["details"][PYTHON_DETAIL]
    kept, lost = _attributes(cause.get("details", {}), python)
    # The class shadows what would otherwise give a plausible default, such as errno or a class attribute.
    namespace: dict[str, Any] = {"__module__": "parley_client", "__getattr__": _not_kept}
    namespace |= {name: property(lambda error, name=name: _not_kept(error, name)) for name in lost - {"code", "cause"}}  # type: ignore[misc]
    namespace |= dict.fromkeys(kept)
    name = cause.get("name", "Error") if base is _Recorded else base.__name__
    error: _Recorded = type(name, (base,), namespace)()
    for classes in filter(None, _candidates(cause, python)):
        with contextlib.suppress(Exception):  # not every class can be extended
            error = _instance(type(name, (base, *classes), namespace), base, cause, python)
            break
    vars(BaseException)["args"].__set__(error, (message,))  # for str; the class may shadow args, or be a frozen dataclass
    attributes = vars(error)
    if inner := cause.get("cause"):
        Exception.__setattr__(error, "__cause__", _rebuild(_Recorded, inner.get("message", ""), inner))
        attributes.update({name: value for name, value in vars(error.__cause__).items() if not name.startswith("_")})
    if "code" in cause:
        attributes["code"] = cause["code"]
    attributes.update(kept, cause=recorded or None, _recorded_cause=cause if "members" in cause else recorded)
    return error


def recorded_failure(call: str, event: _wire.TaskEvent) -> Exception:
    kinds: dict[str, type[_Recorded]] = {"ChildFailed": ChildFailed, "ChildCancelled": ChildCancelled}
    return _rebuild(kinds.get(event["reason"], StepFailed), f"{call} failed: {event.get('data', '')}", json.loads(event.get("cause", "{}")))
