"""How values become JSON."""

import contextlib
import dataclasses
import json
from collections.abc import Callable, Mapping
from datetime import date, time, timedelta
from decimal import Decimal
from enum import Enum
from pathlib import PurePath
from typing import Any
from uuid import UUID

JsonDefault = Callable[[Any], object] | None
"""Like the argument default of json.dumps: it converts a value, or raises TypeError."""


def reject_constant(text: str) -> None:
    raise ValueError(f"{text} is not JSON")


def packages_of(value: object) -> set[str]:
    """Tells which libraries an object is from, without importing them."""
    return {kind.__module__.partition(".")[0] for kind in type(value).__mro__}


def convert_scalar(value: object) -> object:
    if isinstance(value, UUID | Decimal | PurePath):
        return str(value)
    if isinstance(value, date | time):
        return value.isoformat()
    if isinstance(value, timedelta):
        return value.total_seconds()
    if isinstance(value, Enum):
        return value.value
    raise TypeError(f"Object of type {type(value).__name__} is not JSON serializable; convert it, or pass the option json_default")


def is_converted_by(default: JsonDefault, value: object) -> bool:
    if not default or isinstance(value, str | int | float | list | tuple | dict):  # json asks it only about other classes
        return False
    try:
        default(value)
    except TypeError:
        return False
    return True


def _fields_of(record: Any) -> dict[str, object]:
    try:
        return {field.name: getattr(record, field.name) for field in dataclasses.fields(record)}
    except Exception as error:
        if "sqlalchemy" not in packages_of(error):
            raise
        remedy = "load them while its session is open, or give the session expire_on_commit=False"
        raise TypeError(f"the fields of {type(record).__name__} cannot be read; {remedy}: {error}") from error


def _dump_model(model: Any) -> object:
    try:
        return model.model_dump(mode="json", by_alias=True)
    except UnicodeDecodeError as error:
        remedy = "set ser_json_bytes and val_json_bytes to 'base64' in its model_config"
        raise ValueError(f"a bytes field in {type(model).__name__} is not UTF-8; {remedy}") from error


def convert(value: Any, default: JsonDefault) -> object:
    if default:
        with contextlib.suppress(TypeError):
            return default(value)
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        return _fields_of(value)
    if isinstance(value, Mapping):
        return dict(value)
    packages = packages_of(value)
    if "pydantic" in packages and hasattr(type(value), "model_dump"):
        return _dump_model(value)
    if "numpy" in packages and hasattr(value, "tolist") and value.dtype.kind in "biufU":
        return value.tolist()
    if "django" in packages and type(value).__name__ == "__proxy__":  # a lazy translation
        return str(value)
    return convert_scalar(value)


def with_plain_keys(value: object, default: JsonDefault) -> object:
    if isinstance(value, dict):
        return {
            with_plain_keys(key, default) if not isinstance(key, tuple) else key: with_plain_keys(member, default)
            for key, member in value.items()
        }
    if isinstance(value, list | tuple):
        return [with_plain_keys(member, default) for member in value]
    return value if isinstance(value, str | int | float | None) else with_plain_keys(convert(value, default), default)


def to_json(value: object, default: JsonDefault = None) -> str:
    encoder = json.JSONEncoder(separators=(",", ":"), allow_nan=False, ensure_ascii=False, default=lambda part: convert(part, default))
    try:
        return encoder.encode(value)
    except TypeError as error:
        if not str(error).startswith("keys must be"):  # json does not call default for keys
            raise
    return encoder.encode(with_plain_keys(value, default))
