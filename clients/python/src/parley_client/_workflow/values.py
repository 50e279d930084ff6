"""Values reach a workflow's function as JSON, in the first run as in a replay. Its annotations turn them back into objects."""

import contextlib
import contextvars
import dataclasses
import functools
import inspect
import json
import re
import sys
import types
import typing
from collections import Counter, OrderedDict, deque
from collections.abc import Awaitable, Callable, Collection, Coroutine, Iterator, Mapping
from datetime import date, time, timedelta
from decimal import Decimal
from enum import Enum
from pathlib import PurePath
from typing import Any
from uuid import UUID

from typing_extensions import get_type_hints, is_typeddict

from .._json import JsonDefault, reject_constant, to_json
from .classes import aliased_by, is_record

_LOOKS_LIKE_JSON = re.compile(
    r"""\s*(?:(?:`{3,}|~{3,})\s*(?:json\w*|js|javascript)?\s*|["'`\u2018\u201c]|\ufffd*\0?)[\[{]""", re.IGNORECASE
)


# From Python 3.14 on, reading annotations evaluates them, and only this format tolerates an undefined name.
_FORWARD_REFERENCES: dict[str, Any] = {"format": 3} if sys.version_info >= (3, 14) else {}


_DECODER = json.JSONDecoder(parse_constant=reject_constant)
_rejects_ties = contextvars.ContextVar("rejects_ties", default=False)


class Tie(Exception):
    """A value fits two classes of a union equally well."""


@contextlib.contextmanager
def rejecting_ties(enabled: bool = True) -> Iterator[None]:
    """Otherwise the first class wins, as it did when an older journal was written."""
    token = _rejects_ties.set(enabled)
    try:
        yield
    finally:
        _rejects_ties.reset(token)


def signature_of(function: Callable[..., object]) -> inspect.Signature:
    return inspect.signature(function, **{"annotation_" + name: value for name, value in _FORWARD_REFERENCES.items()})


def encode(value: object, default: JsonDefault) -> str:
    if inspect.isawaitable(value):
        raise TypeError("a future or a coroutine cannot be written as JSON; await it first")
    return "" if value is None else to_json(value, default).encode().decode()  # which rejects unpaired surrogates


def parse(data: str | bytes, is_input: bool = False) -> Any:
    """Other senders need not write JSON, so other text is a string. An input that only looks like JSON is its sender's mistake."""
    if isinstance(data, bytes):  # they are not UTF-8
        text = data.decode(errors="replace")
        if parse(text, is_input) != text:
            raise ValueError("it is JSON, but not in UTF-8; have its sender encode it as UTF-8")
        return data
    try:
        return _DECODER.decode(data.removeprefix("\ufeff")) if data else None
    except ValueError as error:
        if is_input and _LOOKS_LIKE_JSON.match(data):
            raise ValueError(f"it is malformed JSON ({error})") from None
        return data


def _resolve(annotation: object, names: dict[str, Any]) -> Any:
    """One at a time, since another annotation may name a type that is imported only for the type checker."""
    if annotation is inspect.Signature.empty:
        return Any
    try:
        return get_type_hints(types.SimpleNamespace(__annotations__={"value": annotation}), names)["value"]
    except (NameError, AttributeError, TypeError):
        return Any


def type_of(annotation: object, function: Callable[..., object]) -> Any:
    """Evaluates an annotation of the function."""
    while isinstance(function, functools.partial):
        function = function.func
    kind = _resolve(annotation, getattr(inspect.unwrap(function), "__globals__", {}))
    return typing.get_args(kind)[-1] if typing.get_origin(kind) in (Awaitable, Coroutine) else kind


@functools.lru_cache(maxsize=1024)
def field_types(kind: type) -> dict[str, Any]:
    return {
        name: _resolve(annotation, getattr(sys.modules.get(base.__module__), "__dict__", {}) | {base.__name__: base})
        for base in reversed(kind.__mro__)
        for name, annotation in inspect.get_annotations(base, **_FORWARD_REFERENCES).items()
    }


def _expect(value: object, *kinds: type) -> Any:
    if not isinstance(value, kinds):
        raise TypeError(f"expected {kinds[0].__name__}, got {type(value).__name__}")
    return value


def restore(value: Any, kind: Any, exact: bool = False) -> Any:
    """Reverses to_json. Plain types are checked only if exact, to choose among the members of a union."""
    origin, arguments = typing.get_origin(kind) or kind, typing.get_args(kind)
    if origin in (typing.Union, types.UnionType):
        return _restore_union(value, arguments, exact)
    if origin is typing.Annotated:
        return restore(value, arguments[0], exact)
    if origin is typing.Literal:
        choices = [choice for choice in arguments if getattr(choice, "value", choice) == value]
        if exact and not choices:
            raise ValueError(f"expected one of {arguments}")
        return choices[0] if choices else value
    if not isinstance(origin, type):
        aliased = aliased_by(kind)
        return restore(value, aliased, exact) if aliased else value
    if isinstance(value, bytes) and origin not in (Any, object, bytes):
        raise TypeError(f"it is not UTF-8, so it arrives as bytes and not as {origin.__name__}; send UTF-8, or annotate it as str | bytes")
    if origin in (str, int, float, bool, types.NoneType):
        return _expect(value, origin, int if origin is float else origin) if exact else value
    return _restore_instance(value, origin, arguments, exact)


def _restore_union(value: Any, members: tuple[Any, ...], exact: bool) -> Any:
    if type(value) in members:
        return value

    def unknown_fields(member: Any) -> int:
        return len(value.keys() - field_types(member).keys()) if isinstance(value, dict) and isinstance(member, type) else 0

    candidates = sorted((member for member in members if member is not types.NoneType), key=unknown_fields)

    def fitting() -> Iterator[Any]:
        for member in candidates:
            with contextlib.suppress(TypeError, ValueError, ArithmeticError):
                yield restore(value, member, exact=True)

    for first in (fits := fitting()):
        for other in fits if _rejects_ties.get() and is_record(type(first)) else ():
            if type(other) is not type(first) and is_record(type(other)) and _field_names(other) == _field_names(first):
                raise Tie(f"it fits both {type(first).__name__} and {type(other).__name__}; add a Literal field to each")
        return first
    return restore(value, candidates[0], exact)


def _field_names(record: Any) -> set[str]:
    return set(field_types(record.__class__))


def _restore_instance(value: Any, kind: Any, arguments: tuple[Any, ...], exact: bool) -> Any:
    if hasattr(kind, "model_validate_json"):
        return kind.model_validate_json(json.dumps(value))
    if dataclasses.is_dataclass(kind) or is_typeddict(kind):
        return _restore_record(_expect(value, dict), kind, arguments, exact)
    if issubclass(kind, Enum):
        return kind(value)
    if issubclass(kind, UUID | PurePath | Decimal):
        return kind(str(_expect(value, str, int, float)))
    if issubclass(kind, date | time):  # Python 3.10 reads neither Z nor every length of a fraction
        return kind.fromisoformat(re.sub(r"\.\d+", lambda digits: digits[0].ljust(7, "0")[:7], _expect(value, str).replace("Z", "+00:00")))
    if issubclass(kind, timedelta):
        return kind(seconds=value)
    if issubclass(kind, tuple) and hasattr(kind, "_fields"):
        kinds = [field_types(kind).get(name, Any) for name in kind._fields]
        return kind(*map(restore, _expect(value, list), kinds))
    if kind is tuple and arguments and arguments[-1] is not ...:
        return tuple(restore(item, each, exact) for item, each in zip(_expect(value, list), arguments, strict=True))
    first, second, *_ = *arguments, Any, Any
    if issubclass(kind, Mapping):
        members = {restore_key(key, first): restore(member, second, exact) for key, member in _expect(value, dict).items()}
        return kind(members) if kind in (Counter, OrderedDict) else members
    if kind in (list, tuple, set, frozenset, deque) or (arguments and issubclass(list, kind) and issubclass(kind, Collection)):
        items = [restore(item, first, exact) for item in _expect(value, list)]
        return items if inspect.isabstract(kind) else kind(items)
    return value


def restore_key(key: str, kind: Any) -> Any:
    kind = getattr(kind, "__supertype__", kind)
    is_numbered = isinstance(kind, type) and issubclass(kind, Enum) and not any(member.value == key for member in kind)
    return restore(json.loads(key) if is_numbered or kind in (int, float, bool) else key, kind)


def _restore_record(value: dict[str, Any], kind: Any, arguments: tuple[Any, ...], exact: bool) -> Any:
    """A dataclass ignores members that it no longer has, so that old journals replay."""
    variables = dict(zip(getattr(kind, "__parameters__", ()), arguments, strict=False))
    members = dict(value)
    for name, field_type in field_types(kind).items():
        if variables and typing.get_origin(field_type) and (parameters := getattr(field_type, "__parameters__", ())):
            field_type = field_type[tuple(variables.get(parameter, Any) for parameter in parameters)]
        if value.get(name) is not None:
            members[name] = restore(value[name], variables.get(field_type, field_type), exact)
    if is_typeddict(kind):
        return members
    fields = [field for field in dataclasses.fields(kind) if field.name in members]
    record = kind(**{field.name: members[field.name] for field in fields if field.init})
    for field in fields:
        if not field.init:
            object.__setattr__(record, field.name, members[field.name])
    return record
