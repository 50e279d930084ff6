"""Steps are matched with the journal by position and name. So a step also records a fingerprint of the values that its body captures,
and a child one of its input.

It has three checksums: of the code, of the ids and strings, and of the times. Other code may capture other values, and is not compared.
"""

import contextlib
import functools
import inspect
import itertools
import re
import sys
import zlib
from collections.abc import Iterable
from datetime import date, time
from decimal import Decimal
from enum import Enum
from pathlib import Path, PurePath
from types import BuiltinMethodType, FunctionType, MethodType, ModuleType
from typing import Any
from uuid import UUID

from .classes import is_model, is_record
from .closures import variables_of
from .libraries import application_packages, is_installed

IDS, TIMES = "ids or strings", "times"

_MAX_VALUES = 200  # of one step, nearest first
_MAX_TEXT = 256
# ISO 8601, also without separators, and Unix time from 2023 to 2039.
_TIME_IN_TEXT = re.compile(
    r"(?=\d)(\d{4}-\d\d-\d\d(?:[T ][\d:.]+)?|\d\d:\d\d:\d\d[.\d]*"
    r"|(?<![\da-f])(?:20\d\d[01]\d[0-3]\d(?:[-_T]?\d{4,12})?|(?:1[7-9]|2[01])\d{8}(?:\d{3}){0,3}(?:\.\d+)?)(?![\da-f]))"
)


def _checksum(parts: Iterable[str]) -> str:
    return format(zlib.crc32("\n".join(parts).encode(errors="replace")), "x")


def _parts_of(value: Any) -> Iterable[object]:
    kind = type(value)  # isinstance would wake a lazy object, such as Django's request.user
    if issubclass(kind, list | tuple):
        return list(value[:_MAX_VALUES])
    if issubclass(kind, dict):
        return itertools.chain.from_iterable(list(itertools.islice(dict.items(value), _MAX_VALUES)))
    if kind is FunctionType:
        return [*variables_of(value).values(), *(value.__defaults__ or ()), *(value.__kwdefaults__ or {}).values()]
    if issubclass(kind, functools.partial):
        return [value.func, *value.args, *value.keywords.values()]
    if kind in (MethodType, BuiltinMethodType):
        return [value.__self__]
    if is_record(kind):
        names = kind.model_fields if is_model(kind) else kind.__dataclass_fields__
        return [getattr(value, name, None) for name in names]
    return ()


class Program:
    """A workflow's function, with the application's modules that it reaches through imports."""

    def __init__(self, function: object) -> None:
        roots: list[Any] = [function]
        for root in roots:  # with its decorators, and the arguments of a factory
            if callable(root):
                roots += [part for part in _parts_of(root) if not any(part is each for each in roots)]
        modules = [module for root in roots if callable(root) and (module := sys.modules.get(getattr(root, "__module__", "")))]
        own_package = getattr(inspect.unwrap(getattr(function, "func", function)), "__module__", "").partition(".")[0]  # type: ignore[arg-type]
        application_packages.add(own_package)
        sources: dict[ModuleType, str] = {}
        self._shared = {id(root): root for root in roots}  # settings and caches, which may differ between processes
        for module in modules:
            path = vars(module).get("__file__") or ""
            is_library = is_installed(path) or module.__name__.startswith("parley_client")
            if module in sources or (is_library and module.__name__.partition(".")[0] != own_package):
                continue
            with contextlib.suppress(OSError):
                sources[module] = f"{zlib.crc32(Path(path).read_bytes())}"
                for value in list(vars(module).values()):
                    self._shared[id(value)] = value
                    if issubclass(type(value), ModuleType):
                        modules.append(value)
                    elif issubclass(type(value), FunctionType | type) and value.__module__ in sys.modules:
                        modules.append(sys.modules[value.__module__])
        arguments = [repr(root) for root in roots if type(root) in (str, int, bool)]
        self._code = _checksum(sorted(sources.values()) + arguments) if sources else ""

    def fingerprint(self, body: object, job_id: str) -> str:
        """A rerun has the journal of another job, whose id its steps may have captured."""
        if not self._code:
            return ""
        values: list[Any] = [body]
        texts, times = [], []
        for value in itertools.islice(values, _MAX_VALUES):
            kind = type(value)
            if kind is int:
                texts.append(str(value % 10**30))
            elif id(value) in self._shared:
                continue
            elif issubclass(kind, str | bytes):
                texts.append(str(value[:_MAX_TEXT]))
            elif issubclass(kind, UUID | Decimal | PurePath):
                texts.append(str(value))
            elif issubclass(kind, Enum):
                texts.append(str(value.name))
            elif issubclass(kind, float | date | time):
                times.append(str(value))
            elif len(values) < _MAX_VALUES:
                values += _parts_of(value)
        pieces = _TIME_IN_TEXT.split("\n".join(texts))
        return " ".join(map(_checksum, ([self._code, job_id], pieces[::2], times + pieces[1::2])))


def change(recorded: str, now: str) -> str | None:
    """What differs under the same code. An old journal has no fingerprint."""
    before, after = recorded.split(), now.split()
    if before == after or before[:1] != after[:1]:
        return None
    return IDS if before[1] != after[1] else TIMES
