"""How a journal names a class. A name is looked up among the loaded modules, and the parts of loaded libraries."""

import collections
import dataclasses
import functools
import sys
import typing
from collections.abc import Callable
from datetime import date, time, timedelta
from decimal import Decimal
from enum import Enum
from pathlib import Path, PurePath
from typing import Any
from uuid import UUID

from .libraries import is_library, load_part_of_library


class MissingClass(Exception):
    pass


def is_model(kind: type) -> bool:
    return hasattr(kind, "model_validate_json")


def is_record(kind: type) -> bool:
    return dataclasses.is_dataclass(kind) or is_model(kind)


def is_data(kind: object) -> bool:
    """A journal can construct only these."""
    if not isinstance(kind, type) or typing.get_origin(kind):
        return False
    if is_record(kind) or (issubclass(kind, tuple) and hasattr(kind, "_fields")):
        return True
    return kind in (int, float, bool) or issubclass(kind, UUID | Decimal | PurePath | date | time | timedelta | Enum)


@functools.cache
def _main_module_name() -> str:
    """The name by which a test imports the worker's script."""
    main = sys.modules["__main__"]
    return main.__spec__.name if main.__spec__ else Path(getattr(main, "__file__", "__main__")).stem


def _name_of(kind: type) -> str | None:
    if issubclass(kind, PurePath):  # its module differs between Python versions
        return "pathlib:Path" if issubclass(kind, Path) else "pathlib:PurePath"
    kind = UUID if issubclass(kind, UUID) else kind  # database drivers have their own
    module = _main_module_name() if kind.__module__ == "__main__" else kind.__module__
    return f"{module}:{kind.__qualname__}" if is_data(kind) else None


name_of: Callable[[type], str | None] = functools.lru_cache(maxsize=1024)(_name_of)


def is_made_per_query(kind: type) -> bool:
    """Whether it is a named tuple that a library defines at run time, as database drivers do for rows."""
    return hasattr(kind, "_fields") and is_library(kind) and loaded_class(name_of(kind) or "") is not kind


@functools.lru_cache(maxsize=1024)
def row_class(name: str, fields: tuple[str, ...]) -> Any:
    module, _, path = name.partition(":")
    return collections.namedtuple(path.rpartition(".")[2], fields, rename=True, module=module)


def _without_parameters(kind: type) -> type:
    return getattr(kind, "__pydantic_generic_metadata__", {}).get("origin") or kind


def stands_for(got: Any, sent: Any) -> bool:
    """Whether a class takes the place of a library's that no name finds."""
    if issubclass(sent, UUID):
        return issubclass(got, UUID)
    if is_model(sent):
        return is_library(sent) and _without_parameters(got) is _without_parameters(sent)
    return is_made_per_query(sent) and got is row_class(name_of(sent), sent._fields)


def aliased_by(kind: Any) -> Any:
    """The type behind a NewType or a type statement, or None."""
    return None if isinstance(kind, type) else getattr(kind, "__supertype__", None) or getattr(kind, "__value__", None)


def _classes_in(annotation: Any) -> list[Any]:
    parts = [annotation]
    for part in parts:
        parts += [inner for inner in (typing.get_origin(part), aliased_by(part), *typing.get_args(part)) if inner and inner not in parts]
    return [part for part in parts if is_data(part) and part not in (int, float, bool)]


def loaded_class(name: str) -> type | None:
    module, _, path = name.partition(":")
    found = sys.modules.get("__main__" if module == _main_module_name() else module)
    for part in path.split("."):
        found = getattr(found, "__dict__", {}).get(part)  # a module's __getattr__ could import
    return found if isinstance(found, type) and name_of(found) else None


def class_named(name: str, annotation: Any) -> Any:
    """The annotation supplies a class that is local, has moved, or is the only one there and so has been renamed."""
    module, _, path = name.partition(":")
    load_part_of_library(module)
    if found := loaded_class(name):
        return found
    annotated = _classes_in(annotation)
    candidates = [kind for kind in annotated if kind.__qualname__ == path] or annotated
    if len(candidates) == 1:
        return candidates[0]
    if "[" in path:  # it exists only once some code has named its parameters, which a replay may skip
        if (generic := loaded_class(name.partition("[")[0])) and is_library(generic):
            return generic
        raise MissingClass(f"the generic class {name} cannot be found by name; annotate the step's function with it, or pass returns=")
    raise MissingClass(f"the class {name} is not loaded; define or import it at the top of a module, or name it with returns=")
