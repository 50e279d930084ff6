"""Compares a value with what its JSON gives back. == is too lax: 1 == True, and a model ignores which of its fields are set."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import date, time
from decimal import Decimal
from enum import Enum
from typing import Any
from uuid import UUID

from .._json import JsonDefault, packages_of
from .classes import is_model, is_record, name_of
from .shapes import converted, state_of

_JSON_TYPES = (str, int, float, bool, list, tuple, dict, type(None))


class Changed(TypeError):
    """Its message has no values, which may be secret."""


@dataclass(frozen=True)
class Comparison:
    allows_conversions: bool = False
    """Those that the manual states, such as a NumPy array to a list."""
    is_input: bool = False
    """An input is plain JSON, which has no names of time zones, and sets every field."""
    default: JsonDefault = None

    def check(self, sent: Any, got: Any, path: str) -> None:
        kind = type(sent)
        if sent is got:
            return
        if kind is not type(got) and not (isinstance(sent, UUID) and isinstance(got, UUID)):
            self._check_conversion(sent, got, path)
        elif is_record(kind) and not isinstance(sent, Enum):
            self._check_record(sent, got, path)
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
        is_stated = isinstance(sent, Mapping) or not isinstance(sent, _JSON_TYPES) or packages_of(sent) & {"numpy", "django"}
        if not self.allows_conversions or not is_stated or type(sent) is dict or name_of(type(sent)):
            raise Changed(f"{path} is a {type(sent).__name__}, and would arrive as a {type(got).__name__}")
        self.check(converted(sent, self.default), got, path)

    def _check_record(self, sent: Any, got: Any, path: str) -> None:
        state, got_state = state_of(sent), state_of(got)
        if missing := state.keys() ^ got_state.keys():
            raise Changed(f"{path}.{min(missing)} would be lost")
        for name, member in state.items():
            self.check(member, got_state[name], f"{path}.{name}")
        if is_model(type(sent)) and not self.is_input:
            excluded = {name for name, field in type(sent).model_fields.items() if field.exclude}
            if others := (sent.model_fields_set ^ got.model_fields_set) - excluded:
                raise Changed(f"{path}.{min(others)} is unset, and would arrive set")
