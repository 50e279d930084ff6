"""A child's result is plain JSON, and most readers want only that. So the parent that rebuilds a class from it makes the check.

It does so only for a result that its writer has marked, since plain data is meant to be validated. The parent's class may be another one.
"""

import json
from typing import Any

from .._json import convert, with_plain_keys
from . import values
from .classes import is_model
from .losses import MASKED_SECRET
from .sameness import Comparison


def _dump(value: object, exclude_unset: bool = False) -> Any:
    def default(part: Any) -> object:
        try:
            return part.model_dump(mode="json", by_alias=True, exclude_unset=exclude_unset) if is_model(type(part)) else convert(part, None)
        except (TypeError, ValueError):  # it has no JSON to compare
            return None

    try:
        return json.loads(json.dumps(with_plain_keys(value, default)))
    except (TypeError, RecursionError):  # a tuple as a key, or a reference to a parent
        return None


def _updated(plain: Any, dumped: Any) -> Any:
    """Returns plain with the values that differ in dumped. Other members, another type and the order of a set are no difference."""
    if type(plain) is not type(dumped) and {type(plain), type(dumped)} != {int, float}:
        return plain
    if isinstance(plain, dict):
        return {key: _updated(member, dumped.get(key)) for key, member in plain.items()}
    if isinstance(plain, list) and len(plain) == len(dumped):
        return plain if sorted(map(repr, plain)) == sorted(map(repr, dumped)) else list(map(_updated, plain, dumped))
    return plain if dumped in (plain, MASKED_SECRET) else dumped


def check(plain: object, rebuilt: object, kind: Any) -> None:
    """Raises Changed, which names the field."""
    once = _updated(plain, _dump(rebuilt))
    if once == plain:
        return
    Comparison().check(_updated(plain, _dump(rebuilt, exclude_unset=True)), once, "result")  # written under a name that is not read
    try:
        twice = _updated(once, _dump(values.restore(once, kind)))
    except Exception:  # the class rejects what it has made, so the first change is the fault
        twice = plain
    Comparison().check(once, twice, "result")
