"""How a step's result is stored. Before it commits, it is decoded and compared with the original.

    JSON                                                        read by the step's annotation, if it has one
    {"$python":names,"value":JSON}                              without an annotation; a record is built by its constructor
    {"$python":[shape, own JSON?],"$python":null,"value":JSON}  see shapes.py

The member is repeated to tell a shape from names. Old journals repeat it more often, and the last but one is the exact shape.
"""

import json
import types
import typing
from collections import deque
from collections.abc import Callable, Iterator, Mapping
from typing import Any, NamedTuple

from typing_extensions import is_typeddict

from .._json import JsonDefault, convert, is_converted_by, to_json
from . import shapes, values
from .classes import aliased_by, is_data, name_of
from .sameness import Comparison

_PREFIX = '{"$python":'
_REPEATED = ',"$python":'
_DECODER = json.JSONDecoder()


def _is_vague(kind: Any) -> bool:
    return kind in (Any, object, dict, list, tuple) or any(map(_is_vague, typing.get_args(kind)))


def _names_in(value: object) -> Any:
    """The classes that an annotation would have named."""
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


class _Form(NamedTuple):
    text: str
    runs_constructors: bool = False


def _with_deques(default: JsonDefault) -> JsonDefault:
    return lambda part: list(part) if type(part) is deque and not is_converted_by(default, part) else convert(part, default)


def _forms(value: object, default: JsonDefault, data: str, inferred: str) -> Iterator[_Form]:
    """Yields the ways to store the value, best first. It ends with an error if the value has no shape."""

    def stored(*described: Any) -> str:
        return f'{_PREFIX}{to_json(described)}{_REPEATED}null,"value":{data}}}'

    def by_constructors() -> Iterator[_Form]:
        """They can rebuild what no shape describes, such as a private attribute."""
        yield _Form(inferred, runs_constructors=True)
        if built := shapes.built(value, _names_in(value)):
            yield _Form(stored(built), runs_constructors=True)

    try:
        plain, shape = shapes.split(value, default)
    except Exception:
        yield from by_constructors()
        raise
    has_records = '["record",' in to_json(shape)
    if not has_records:
        yield _Form(inferred)
    yield _Form(stored(shape))
    if to_json(plain) != data:
        yield _Form(stored(shape, plain))
    if has_records:
        yield from by_constructors()


def encode(value: object, declared: Any, default: JsonDefault, warn: Callable[[str], None] = lambda _: None) -> str:
    data = values.encode(value, _with_deques(default))
    if not data:
        return data
    names = _names_in(value) if _is_vague(declared) else None
    inferred = f'{_PREFIX}{to_json(names)},"value":{data}}}' if names or data.startswith(_PREFIX) else data
    if not names and not _fits(value, declared):
        try:
            with values.rejecting_ties():
                decode(inferred, declared)
        except Exception as error:
            raise TypeError(f"the result does not fit {declared}: {error}") from None
        return inferred
    form, conversions = _choose(_forms(value, default, data, inferred), value, declared, default)
    for warning in filter(None, conversions):
        warn(warning)
    return form.text


def _choose(forms: Iterator[_Form], value: object, declared: Any, default: JsonDefault) -> tuple[_Form, list[str]]:
    """Returns the first exact form, or else the one with the fewest conversions."""
    inexact: list[tuple[_Form, list[str]]] = []
    problem: Exception | None = None
    try:
        for form in forms:
            comparison = Comparison(allows_conversions=True, default=default)
            try:
                comparison.check(value, decode(form.text, declared), "result")
            except Exception as error:
                problem = problem if form.runs_constructors else error  # a validator's message may have a secret
                continue
            if not comparison.conversions:
                return form, []
            inexact.append((form, comparison.conversions))
    except Exception as error:
        problem = error
    if not inexact:
        raise TypeError(f"{problem}; return plain data in its place")
    # A constructor at least gives a library's object the bookkeeping of a new one.
    return min(inexact, key=lambda each: (len(each[1]), not each[0].runs_constructors))


def decode(data: str, declared: Any) -> Any:
    value, names = values.parse(data), None
    if data.startswith(_PREFIX):
        names, value = value.values()
        member, end = _DECODER.raw_decode(data, len(_PREFIX))
        described = None
        while data.startswith(_REPEATED, end):
            described = member
            member, end = _DECODER.raw_decode(data, end + len(_REPEATED))
        if described:
            shape, *own = described
            return shapes.join(own[0] if own else value, shape, declared)
    if names and _is_vague(declared):
        return shapes.join(value, names)
    return value if value is None or declared is Any else values.restore(value, declared)
