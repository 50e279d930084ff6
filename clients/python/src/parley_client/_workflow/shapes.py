"""Splits a value into plain JSON and its shape, and joins them again without running a constructor or a validator of a record.

A shape is None for plain JSON, the name of a class, or a list that begins with its kind:

    ["list" or "tuple", member, …]              the members repeat, and a number stands for the member at that index
    ["dict", [class of the key, member], …]     likewise
    ["named", class, shape of the tuple]
    ["clock", class, time zone, fold]
    ["record", class, {attribute: shape}, the fields that a model has left unset]
    ["annotated"]                               a model's field that only pydantic can read, such as a URL
    ["container", class, shape of the contents, setting]      see containers.py
    ["row", class, shape of the tuple, fields]                a named tuple that a driver has defined for one query
    ["built", shape, unset fields of each model]              for a shape that has the models built by their constructors
"""

import contextlib
import dataclasses
import functools
import inspect
import itertools
import json
import sys
from collections.abc import Iterator, Mapping
from datetime import datetime, time
from enum import Enum
from typing import Any
from zoneinfo import ZoneInfo

from .._json import JsonDefault, convert, convert_scalar, is_converted_by, to_json
from . import containers, values
from .classes import class_named, is_made_per_query, is_model, is_record, name_of, row_class

_ANNOTATED = ["annotated"]


def state_of(record: Any) -> dict[str, Any]:
    """The fields and other attributes, without what cached_property computes again, and without SQLAlchemy's link to a session."""
    kind = type(record)
    if is_model(kind):
        fields, state = kind.model_fields, vars(record) | (record.__pydantic_extra__ or {}) | (record.__pydantic_private__ or {})
    else:
        fields = {field.name: getattr(record, field.name) for field in dataclasses.fields(record)}
        state = fields | {name: member for name, member in getattr(record, "__dict__", {}).items() if name not in fields}
    return {
        name: member for name, member in state.items() if name in fields or not (name.startswith(("__", "_sa_")) or _is_cached(kind, name))
    }


def _is_cached(kind: type, name: str) -> bool:
    return isinstance(inspect.getattr_static(kind, name, None), functools.cached_property)


def _models_in(value: Any) -> Iterator[Any]:
    kind = type(value)
    if is_model(kind):
        yield value
    if is_record(kind):
        value = [getattr(value, name, None) for name in (kind.model_fields if is_model(kind) else kind.__dataclass_fields__)]
    if isinstance(value, Mapping | list | tuple):
        for member in value.values() if isinstance(value, Mapping) else value:
            yield from _models_in(member)


def _unset_fields(model: Any) -> list[str]:
    return [field for field in (*type(model).model_fields, *(model.__pydantic_extra__ or ())) if field not in model.model_fields_set]


def built(value: object, names: Any) -> Any:
    """The shape that unsets fields again after a constructor has set them, or None if no field is unset."""
    unset = [_unset_fields(model) for model in _models_in(value)]
    return ["built", names, unset] if any(unset) else None


def split(value: Any, default: JsonDefault, converts: bool = True) -> tuple[Any, Any]:
    """Returns the JSON and the shape. With converts, a class that no shape describes takes the form that to_json gives it."""
    kind = type(value)
    if value is None or kind in (str, int, float, bool):
        return value, None
    if kind in (list, tuple):
        items = [split(member, default, converts) for member in value]
        return [plain for plain, _ in items], _container(kind.__name__, [shape for _, shape in items])
    if kind is dict:
        members = {key: split(member, default, converts) for key, member in value.items()}
        shapes = [[None if type(key) is str else name_of(type(key)), shape] for key, (_, shape) in members.items()]
        return {key: plain for key, (plain, _) in members.items()}, _container("dict", shapes)
    if (parts := containers.take_apart(value)) and not is_converted_by(default, value):
        plain, shape = split(parts[0], default, converts)
        return plain, ["container", kind.__name__, shape, parts[1]]
    if not (name := name_of(kind)):
        if not converts:
            raise TypeError(f"{kind.__name__} has no shape")
        return split(converted(value, default), default)
    if is_record(kind) and not isinstance(value, Enum):
        return _split_record(value, name, default)
    if hasattr(kind, "_fields"):
        plain, shape = split(tuple(value), default, converts)
        return plain, ["row", name, shape, value._fields] if is_made_per_query(kind) else ["named", name, shape]
    if isinstance(value, datetime | time) and (value.fold or isinstance(value.tzinfo, ZoneInfo)):
        return value.isoformat(), ["clock", name, getattr(value.tzinfo, "key", None), value.fold]
    return convert_scalar(value), name


def converted(value: object, default: JsonDefault) -> object:
    """Like json.dumps, it reads a subclass of a JSON type as that type."""
    if isinstance(value, str | int | float):
        return json.loads(to_json(value))
    for base in list, tuple, dict:
        if isinstance(value, base):
            return base(value)
    return convert(value, default)


def _container(kind: str, members: list[Any]) -> Any:
    if kind != "tuple" and all(member in (None, [None, None]) for member in members):
        return None
    if all(member == members[0] for member in members):
        return [kind, *members[:1]]
    first: dict[str, int] = {}
    indexes = [first.setdefault(repr(member), index) for index, member in enumerate(members)]
    return [kind, *(member if indexes[index] == index else indexes[index] for index, member in enumerate(members))]


def _split_record(record: Any, name: str, default: JsonDefault) -> tuple[Any, Any]:
    """Private attributes and excluded fields often hold secrets, so they stay out of the journal."""
    kind, plain, shapes = record.__class__, {}, {}
    fields = kind.model_fields if is_model(kind) else kind.__dataclass_fields__
    for attribute, member in state_of(record).items():
        if getattr(fields.get(attribute), "exclude", False) or (attribute.startswith("_") and attribute not in fields):
            continue
        try:
            plain[attribute], shape = split(member, default, converts=not is_model(kind))
        except TypeError as error:
            if not is_model(kind) or attribute not in fields:
                raise TypeError(f"{kind.__name__}.{attribute}: {error}") from None
            plain[attribute], shape = _adapter(kind, attribute).dump_python(member, mode="json"), _ANNOTATED
        if shape:
            shapes[attribute] = shape
    return plain, ["record", name, shapes, _unset_fields(record) if is_model(kind) else []]


@functools.lru_cache(maxsize=1024)
def _adapter(model: Any, field: str) -> Any:
    return sys.modules["pydantic"].TypeAdapter(model.model_fields[field].annotation)


def join(plain: Any, shape: Any, annotation: Any = Any) -> Any:
    if not isinstance(shape, list):
        return values.restore(plain, class_named(shape, annotation)) if shape else plain
    kind, *parts = shape
    if kind == "record":
        return _join_record(plain, class_named(parts[0], annotation), parts[1], parts[2])
    if kind == "named":
        return class_named(parts[0], annotation)(*join(plain, parts[1]))
    if kind == "row":
        return row_class(parts[0], tuple(parts[2]))(*join(plain, parts[1], annotation))
    if kind == "container":
        return containers.assemble(parts[0], join(plain, parts[1], annotation), parts[2])
    if kind == "built":
        value = join(plain, parts[0], annotation)
        for model, unset in zip(_models_in(value), parts[1], strict=False):
            model.model_fields_set.difference_update(unset)
        return value
    if kind == "clock":
        clock = join(plain, parts[0], annotation)
        return clock.replace(tzinfo=ZoneInfo(parts[1]) if parts[1] else clock.tzinfo, fold=parts[2])
    members = itertools.cycle(parts[part] if isinstance(part, int) else part for part in parts)
    if kind == "dict":
        return {
            values.restore_key(key, key_name and class_named(key_name, annotation)): join(plain[key], member, annotation)
            for key, (key_name, member) in zip(plain, members, strict=False)
        }
    items = [join(item, member, annotation) for item, member in zip(plain, members, strict=False)]
    return tuple(items) if kind == "tuple" else items


def _join_record(plain: dict[str, Any], kind: Any, shapes: dict[str, Any], unset: list[str]) -> Any:
    """A field that the class has gained since gets its default."""
    state = {}
    for name, member in plain.items():
        if shapes.get(name) != _ANNOTATED:
            state[name] = join(member, shapes.get(name), values.field_types(kind).get(name, Any))
        elif name in kind.model_fields:
            state[name] = _adapter(kind, name).validate_json(json.dumps(member))
    record = kind.__new__(kind)
    if is_model(kind):
        _fill_model(record, state, unset)
        _instrument(record)
        return record
    _instrument(record)
    for field in dataclasses.fields(kind):
        if field.name not in state:
            if field.default is field.default_factory:  # both are MISSING
                raise TypeError(f"the journal has no {kind.__name__}.{field.name}; give the field a default")
            state[field.name] = field.default_factory() if callable(field.default_factory) else field.default
    for name, member in state.items():
        with contextlib.suppress(AttributeError):  # a field that the class has lost
            object.__setattr__(record, name, member)
    return record


def _instrument(record: object) -> None:
    """Does for a class that SQLAlchemy maps what its constructor would, without which no attribute can be read."""
    if manager := getattr(type(record), "_sa_class_manager", None):
        manager.mapper.registry.configure(cascade=True)
        manager.setup_instance(record)


def _fill_model(model: Any, state: dict[str, Any], unset: list[str]) -> None:
    """model_construct would read the names as aliases."""
    kind, fields, given = type(model), {}, state.keys() - unset
    for name, field in kind.model_fields.items():
        if name not in state and field.is_required():
            raise TypeError(f"the journal has no {kind.__name__}.{name}; give the field a default, and do not exclude it")
        fields[name] = state.pop(name) if name in state else field.get_default(call_default_factory=True)
    extra = state if kind.model_config.get("extra") == "allow" else None
    fields_set = given & (fields.keys() | (extra or {}).keys())
    model.__setstate__(
        {"__dict__": fields, "__pydantic_fields_set__": fields_set, "__pydantic_extra__": extra, "__pydantic_private__": None}
    )
    if kind.__private_attributes__:
        model.model_post_init(None)
