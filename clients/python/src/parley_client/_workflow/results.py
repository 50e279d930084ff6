"""How a step's result is stored. Before it commits, it is decoded and compared with the original.

    JSON                                                      read by the step's annotation, if it has one
    {"$python":names,"value":JSON}                            without an annotation; a record is built by its constructor
    {"$python":[shape, own JSON?],"$python":names,"value":JSON}   see shapes.py

Workers of earlier releases accept only those two members, and of a repeated one they read the last. So they can share a job with this one.
"""

import contextlib
import json
import types
import typing
from collections.abc import Iterator, Mapping
from typing import Any

from typing_extensions import is_typeddict

from .._json import JsonDefault, to_json
from . import shapes, values
from .classes import aliased_by, is_data, name_of
from .sameness import Comparison

_PREFIX = '{"$python":'
_DECODER = json.JSONDecoder()


def _is_vague(kind: Any) -> bool:
    return kind in (Any, object, dict, list, tuple) or any(map(_is_vague, typing.get_args(kind)))


def _names_in(value: object) -> Any:
    """The part of the shapes that earlier releases know."""
    members: list[Any]
    if value is None or type(value) in (str, int, float, bool):
        return None
    if isinstance(value, dict):
        kind, members = "dict", [[name_of(type(key)), _names_in(member)] for key, member in value.items()]
    elif isinstance(value, list | tuple) and not hasattr(value, "_fields"):
        kind, members = "list" if isinstance(value, list) else "tuple", [_names_in(member) for member in value]
    else:
        return name_of(type(value))
    if kind != "tuple" and all(member in (None, [None, None]) for member in members):
        return None
    return [kind, *(members[:1] if all(member == members[0] for member in members) else members)]


def _fits(value: Any, kind: Any) -> bool:
    """False if the annotation asks for a conversion, as returns=Order does for a dict. No class is converted into another."""
    if value is None or kind in (Any, object):
        return True
    origin, arguments = typing.get_origin(kind) or kind, typing.get_args(kind)
    if origin in (int, float, bool):
        return not isinstance(value, str | list | dict)
    if origin in (typing.Union, types.UnionType):
        return any(_fits(value, member) for member in arguments)
    if origin is typing.Literal:
        return value in arguments
    if inner := arguments[0] if origin is typing.Annotated else aliased_by(kind):
        return _fits(value, inner)
    if is_typeddict(origin):
        return isinstance(value, dict) and all(_fits(member, values.field_types(origin).get(key, Any)) for key, member in value.items())
    if not isinstance(origin, type) or getattr(origin, "_is_protocol", False):
        return True
    if is_data(origin) or not isinstance(value, origin):
        return is_data(origin) and is_data(type(value)) and type(value) not in (int, float, bool)
    first, second, *_ = *arguments, Any, Any
    if isinstance(value, Mapping):
        return all(_fits(key, first) and _fits(member, second) for key, member in value.items())
    if isinstance(value, tuple) and origin is tuple and arguments and ... not in arguments:
        return all(map(_fits, value, arguments))
    return not isinstance(value, list | tuple) or all(_fits(member, first) for member in value)


def _forms(value: object, default: JsonDefault, inferred: str, rest: str) -> Iterator[tuple[str, bool]]:
    """Yields the ways to store the value, best first, each with whether it may convert a class."""
    plain, shape = shapes.split(value, default)
    shape_text = to_json(shape) if shape else "null"
    has_records = '["record",' in shape_text
    for converts in False, True:
        if not has_records:
            yield inferred, converts
        yield f'{_PREFIX}[{shape_text}],"$python":{rest}', converts
        yield f'{_PREFIX}[{shape_text},{to_json(plain)}],"$python":{rest}', converts
        if has_records and not converts:
            yield inferred, converts  # a constructor can rebuild what no shape describes, such as a private attribute


def encode(value: object, declared: Any, default: JsonDefault) -> str:
    data = values.encode(value, default)
    if not data:
        return data
    names = _names_in(value) if _is_vague(declared) else None
    rest = f'{to_json(names) if names else "null"},"value":{data}}}'
    inferred = _PREFIX + rest if names or data.startswith(_PREFIX) else data
    if not names and not _fits(value, declared):
        try:
            with values.rejecting_ties():
                decode(inferred, declared)
        except Exception as error:
            raise TypeError(f"the result does not fit {declared}: {error}") from None
        return inferred
    problem: Exception | None = None
    try:
        for form, converts in _forms(value, default, inferred, rest):
            try:
                Comparison(converts, default=default).check(value, decode(form, declared), "result")
                return form
            except Exception as error:
                problem = error
    except Exception as error:  # it has no shape, but its constructor may rebuild it
        problem = error
        with contextlib.suppress(Exception):
            Comparison(True, default=default).check(value, decode(inferred, declared), "result")
            return inferred
    raise TypeError(f"{problem}; return plain data in its place")


def decode(data: str, declared: Any) -> Any:
    value, names = values.parse(data), None
    if data.startswith(_PREFIX):
        names, value = value.values()
        first, end = _DECODER.raw_decode(data, len(_PREFIX))
        if data.startswith(',"$python":', end):
            shape, *own = first
            return shapes.join(own[0] if own else value, shape, declared)
    if names and _is_vague(declared):
        return shapes.join(value, names)
    return value if value is None or declared is Any else values.restore(value, declared)
