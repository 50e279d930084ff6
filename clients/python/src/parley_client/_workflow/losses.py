"""What a record's JSON lacks: excluded fields, secrets, and the types of what is in an untyped field."""

import typing
from collections.abc import Iterator, Mapping
from typing import Any

from . import values
from .classes import is_model, is_record
from .sameness import Changed
from .shapes import state_of

MASKED_SECRET = "*" * 10
_JSON_TYPES = (str, int, float, bool, list, tuple, dict, type(None))


def _is_untyped(annotation: Any) -> bool:
    return annotation in (Any, object, dict, list, tuple) or any(map(_is_untyped, typing.get_args(annotation)))


def _parts(value: Any, path: str, is_untyped: bool, seen: set[int]) -> Iterator[tuple[str, Any, bool]]:
    """Yields each part with its path, and whether it is in a field whose annotation cannot rebuild it."""
    yield path, value, is_untyped
    if id(value) in seen:
        return
    seen.add(id(value))
    if isinstance(value, Mapping | list | tuple):
        for key, member in value.items() if isinstance(value, Mapping) else enumerate(value):
            yield from _parts(member, f"{path}[{key!r}]", is_untyped, seen)
    elif is_record(type(value)):
        annotations = values.field_types(value.__class__)
        for name, member in state_of(value).items():
            yield from _parts(member, f"{path}.{name}", _is_untyped(annotations.get(name)), seen)


def loses_types(result: object) -> bool:
    return any(is_untyped and type(part) not in _JSON_TYPES for _, part, is_untyped in _parts(result, "result", False, set()))


def check(rebuilt: object, has_lost_types: bool) -> None:
    """For a result that its writer's class could not rebuild. A reader whose class has none of the lost fields passes."""
    for path, part, is_untyped in _parts(rebuilt, "result", False, set()):
        revealed = part.get_secret_value() if hasattr(part, "get_secret_value") else part
        text = revealed.decode(errors="replace") if isinstance(revealed, bytes) else revealed
        if isinstance(text, str) and text == MASKED_SECRET:
            raise Changed(f"{path} is a secret, which was masked")
        if has_lost_types and is_untyped and type(part) in (str, int, float):
            raise Changed(f"{path} may have lost its type, since its annotation does not name one")
        for name, field in part.__class__.model_fields.items() if is_model(type(part)) else ():
            if field.exclude and name not in part.model_fields_set:
                raise Changed(f"{path}.{name} is excluded, and would arrive with its default")
