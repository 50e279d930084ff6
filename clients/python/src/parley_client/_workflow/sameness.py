"""Compares a value with what its JSON gives back. == is too lax: 1 == True, and a model ignores which of its fields are set."""

import dataclasses
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import date, datetime, time
from decimal import Decimal
from enum import Enum
from typing import Any

from .._json import JsonDefault, is_converted_by, packages_of
from . import containers
from .classes import is_model, is_record, name_of, stands_for
from .libraries import is_library
from .shapes import converted, state_of

_JSON_TYPES = (str, int, float, bool, list, tuple, dict, type(None))


class Changed(TypeError):
    """Its message has no values, which may be secret."""


class _ChangedClass(Changed):
    pass


@dataclass(frozen=True)
class Comparison:
    allows_conversions: bool = False
    """Those that the manual states, such as a NumPy array to a list, and the loss of a library's bookkeeping."""
    is_input: bool = False
    """An input is plain JSON, which has no names of time zones, and sets every field."""
    default: JsonDefault = None
    conversions: list[str] = dataclasses.field(default_factory=list)
    """Has a warning for each that check has allowed, or "" if a program cannot be misled by it."""

    def check(self, sent: Any, got: Any, path: str) -> None:
        kind = type(sent)
        if sent is got:
            return
        if kind is not type(got) and not stands_for(type(got), kind):
            self._check_conversion(sent, got, path)
        elif is_record(kind) and not isinstance(sent, Enum):
            self._check_record(sent, got, path)
        elif kind not in _JSON_TYPES and not self.is_input and (parts := containers.take_apart(sent)):
            self._check_container(parts, containers.take_apart(got), path)
        elif isinstance(sent, dict):
            if len(sent) != len(got):
                raise Changed(f"{path} has keys that are the same in JSON")
            for (key, member), (got_key, got_member) in zip(sent.items(), got.items(), strict=True):
                self.check(key, got_key, f"a key of {path}")
                self.check(member, got_member, f"{path}[{key!r}]")
        elif isinstance(sent, list | tuple) and len(sent) == len(got):
            for index, member in enumerate(sent):
                self.check(member, got[index], f"{path}[{index}]")
        elif self._essence(sent) != self._essence(got):
            raise Changed(f"{path} would arrive with another value")
        elif isinstance(sent, datetime) and _has_daylight_saving(sent) and not _has_daylight_saving(got):
            self.conversions.append(f"{path} arrives with a fixed offset, without daylight saving time; give it a ZoneInfo")

    def _check_container(self, parts: tuple[Any, Any], got_parts: tuple[Any, Any] | None, path: str) -> None:
        if not got_parts or parts[1] != got_parts[1]:
            raise Changed(f"{path} would arrive with another default_factory or maxlen")
        self.check(parts[0], got_parts[0], path)

    def _essence(self, value: Any) -> object:
        if isinstance(value, float | Decimal):
            return repr(value)
        if isinstance(value, date | time):
            return value.isoformat(), self.is_input or (getattr(getattr(value, "tzinfo", None), "key", None), getattr(value, "fold", 0))
        if value.__class__.__eq__ is object.__eq__:  # such as a lock that __post_init__ makes
            return getattr(value, "__dict__", None)
        return value.tolist() if "numpy" in packages_of(value) else value

    def _check_conversion(self, sent: Any, got: Any, path: str) -> None:
        if self.is_input and type(sent) in _JSON_TYPES and not is_record(type(got)):
            return  # the field's annotation asks for the conversion
        kind = type(sent)
        is_stated = isinstance(sent, Mapping) or not isinstance(sent, _JSON_TYPES) or is_library(kind)
        if not self.allows_conversions or not is_stated or kind in _JSON_TYPES or name_of(kind):
            raise _ChangedClass(f"{path} is a {kind.__name__}, and would arrive as a {type(got).__name__}")
        self.check(converted(sent, self.default), got, path)
        is_scalar_wrapper = packages_of(sent) & {"numpy", "django"} and not isinstance(got, list | tuple | dict)
        warning = f"{path} is a {kind.__name__}, and arrives as a {type(got).__name__}; convert it in the step"
        self.conversions.append("" if is_scalar_wrapper or is_converted_by(self.default, sent) else warning)

    def _check_record(self, sent: Any, got: Any, path: str) -> None:
        state, got_state = state_of(sent), state_of(got)
        for name in state | got_state:
            try:
                if name not in state or name not in got_state:
                    raise Changed(f"{path}.{name} would be lost")
                self.check(state[name], got_state[name], f"{path}.{name}")
            except Exception as error:
                # No sender can change a library's annotations, and a reader of the plain JSON needs none.
                is_untyped_input = self.is_input and isinstance(error, _ChangedClass) and is_library(type(sent))
                if not is_untyped_input and not (self.allows_conversions and _is_bookkeeping(sent, name)):
                    raise
                misleads = hasattr(got, name)  # otherwise a read raises AttributeError
                self.conversions.append(f"{path}.{name} is not stored, and arrives with another value; return it too" if misleads else "")
        if is_model(type(sent)) and not self.is_input:
            excluded = {name for name, field in type(sent).model_fields.items() if field.exclude}
            if others := (sent.model_fields_set ^ got.model_fields_set) - excluded:
                raise Changed(f"{path}.{min(others)} is unset, and would arrive set")


def _has_daylight_saving(clock: datetime) -> bool:
    return clock.tzinfo is not None and len({clock.replace(month=month, day=15).utcoffset() for month in (1, 7)}) > 1


def _is_bookkeeping(record: Any, name: str) -> bool:
    """Whether an attribute is a library's, which leaves it out of the record's JSON. It belongs to the first class that declares it."""
    kind = record.__class__
    if is_model(kind):
        is_written = not kind.model_fields[name].exclude if name in kind.model_fields else name in (record.__pydantic_extra__ or {})
    else:
        is_written = any(field.name == name for field in dataclasses.fields(record))
    declarers = [base for base in kind.__mro__ if name in getattr(base, "__private_attributes__", ()) or name in _fields_of(base)]
    return not is_written and is_library(declarers[-1] if declarers else kind)


def _fields_of(kind: Any) -> Any:
    return kind.model_fields if is_model(kind) else ()
