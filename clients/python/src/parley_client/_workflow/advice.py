"""Warns of code that does not do what it seems to. What reads the caller's source is only for parley dev."""

import ast
import functools
import inspect
import linecache
import os
import re
import traceback

from .._locks import log

_NOT_AWAITED = "w.sleep is not awaited, so the workflow does not wait; put await before it"
_IN_FINALLY = "a cancel skips this step, because it is in finally; register it with w.undo too"
_INDEXES = re.compile(r"\[.*?\]|\d+")
_MAX_WARNINGS = 1000
_warned: set[str] = set()


def warn_once(where: str, warning: str) -> None:
    """The rows of a list, and steps whose names differ only by a number, share one warning."""
    key = _INDEXES.sub("", where + warning)
    if key not in _warned and len(_warned) < _MAX_WARNINGS:
        _warned.add(key)
        log.warning("%s: %s", where, warning)


@functools.cache
def _suspect_lines(path: str) -> dict[tuple[str, int], str]:
    """By the kind of call and the line. A warning is removed once it has been logged."""
    warnings: dict[tuple[str, int], str] = {}
    try:
        tree = ast.parse("".join(linecache.getlines(path)))
    except SyntaxError:  # the file is being edited
        return warnings
    for node in ast.walk(tree):
        if isinstance(node, ast.Expr) and isinstance(node.value, ast.Call) and getattr(node.value.func, "attr", "").startswith("sleep"):
            warnings["sleep", node.lineno] = _NOT_AWAITED
        for statement in getattr(node, "finalbody", ()):
            warnings |= {("step", line): _IN_FINALLY for line in range(statement.lineno, statement.end_lineno + 1)}
    return warnings


def advise(kind: str) -> None:
    if os.environ.get("PARLEY_DEV") != "1":
        return
    for frame, line in traceback.walk_stack(inspect.currentframe()):
        if frame.f_globals.get("__name__") == "asyncio.events":  # the function's stack ends here
            return
        if warning := _suspect_lines(frame.f_code.co_filename).pop((kind, line), None):
            log.warning("%s:%d: %s", frame.f_code.co_filename, line, warning)
