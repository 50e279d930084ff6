"""Tells a library's classes from the application's. Its author can change the latter, so only they must arrive exactly."""

import contextlib
import importlib
import sys
import sysconfig

_FOLDERS = tuple(sysconfig.get_path(name) for name in ("stdlib", "purelib", "platlib"))
_CLASS_FACTORIES = ("types", "abc")  # make_dataclass and type() give their classes these modules

application_packages = {"__main__"}
"""Those that define a workflow. pip may have installed them beside the libraries."""


def is_installed(path: str) -> bool:
    return path.startswith(_FOLDERS) or "-packages" in path


def _file_of(module: object) -> str:
    return getattr(module, "__dict__", {}).get("__file__") or ""


def is_library(kind: type) -> bool:
    package = kind.__module__.partition(".")[0]
    if package in application_packages or package in _CLASS_FACTORIES:
        return False
    return package in sys.builtin_module_names or any(is_installed(_file_of(sys.modules.get(name))) for name in (kind.__module__, package))


def load_part_of_library(module: str) -> None:
    """API clients import a resource's classes at its first call, which a replay skips. No other module is imported for a journal."""
    if module in sys.modules or "__" in module:  # __main__ would run a program
        return
    parts = module.split(".")
    parents = [sys.modules.get(".".join(parts[:end])) for end in range(1, len(parts))]
    is_third_party = any("-packages" in _file_of(parent) for parent in parents)
    if is_third_party and parts[0] not in application_packages:
        with contextlib.suppress(ImportError):
            importlib.import_module(module)
