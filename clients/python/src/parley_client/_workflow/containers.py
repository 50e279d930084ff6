"""The standard library's containers, as plain contents and one setting. Sets are not here, since their order differs in a replay."""

from collections import ChainMap, Counter, OrderedDict, UserDict, defaultdict, deque
from decimal import Decimal
from types import MappingProxyType
from typing import Any

_MAPPINGS: tuple[Any, ...] = (Counter, OrderedDict, UserDict, MappingProxyType)
_FACTORIES: tuple[Any, ...] = (int, float, bool, str, list, tuple, dict, set, Decimal, Counter, OrderedDict, deque)
_BY_NAME = {kind.__name__: kind for kind in (*_MAPPINGS, *_FACTORIES)}


def take_apart(value: Any) -> tuple[Any, Any] | None:
    """None for any other class, and for a defaultdict whose factory has no name that a journal could hold, such as a lambda."""
    kind = type(value)
    if kind in _MAPPINGS:
        return dict(value), None
    if kind is defaultdict and (value.default_factory is None or value.default_factory in _FACTORIES):
        return dict(value), value.default_factory and value.default_factory.__name__
    if kind is deque:
        return list(value), value.maxlen
    return (value.maps, None) if kind is ChainMap else None


def assemble(name: str, contents: Any, setting: Any) -> Any:
    if name == "defaultdict":
        return defaultdict(_BY_NAME.get(setting), contents)
    if name == "deque":
        return deque(contents, setting)
    return ChainMap(*contents) if name == "ChainMap" else _BY_NAME[name](contents)
