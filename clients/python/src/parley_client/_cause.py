"""An exception as data, for the workflow whose step or child has raised it.

The details are for every runtime. Their member _python has what only Python can use:

    classes   the full names of its class and of the bases
    values    by attribute, its shape, and its JSON unless the details have that; old journals may have both twice
    lost      the names of attributes that were not kept
    errors    of a pydantic ValidationError: its title, and the type, place and message of each error
    group     of an ExceptionGroup: its own cause, with members. The cause around it is that of its first member
"""

import contextlib
import json
import re
import traceback
import types
from typing import Any

from ._json import to_json
from ._locks import clip
from ._workflow import shapes
from ._workflow.sameness import Comparison

PYTHON_DETAIL = "_python"

_MAX_CAUSES = 5
_MAX_STACK = 7500
_MAX_STACK_PART = 500  # a frame or a message
_MAX_DETAILS = 4000  # the host drops the largest details above 4 KiB
_MAX_FIELD = 1000  # args repeat the message, and must leave room for the details of inner causes
_MAX_MEMBER_DETAILS = 700
_MAX_MEMBER_MESSAGE = 200
# HTTP and database libraries attach the whole call to an error, with its credentials.
_NOT_DETAILS = ("config", "options", "request", "headers", "obj", "object")
_OF_A_GROUP = ("_message", "_exceptions")  # in its backport
_CREDENTIALS = re.compile(r'"(?:authorization|cookie|headers)":|\["(?:authorization|cookie)",', re.IGNORECASE)
_ONLY_FOR_PYTHON = re.compile(r'\["record",|\["container","ChainMap",')  # shapes whose JSON means nothing without them


def full_name(kind: type) -> str:
    return f"{kind.__module__}.{kind.__qualname__}"


def class_names(kind: type) -> list[str]:
    return [full_name(base) for base in kind.__mro__ if issubclass(base, Exception) and base is not Exception]


def members_of(error: BaseException) -> tuple[BaseException, ...]:
    """Of an ExceptionGroup, or of its backport to Python 3.10."""
    is_group = any(base.__name__ == "BaseExceptionGroup" for base in type(error).__mro__)
    return error.exceptions if is_group else ()  # type: ignore[attr-defined]


def leaves(error: BaseException) -> list[BaseException]:
    return [leaf for member in members_of(error) for leaf in leaves(member)] or [error]


def _size(value: object) -> int:
    return len(to_json(value).encode())


def stack_of(error: BaseException) -> str:
    """Includes causes and the members of groups. Outer frames are dropped until they all fit."""
    for limit in (None, -10, -3, -1):
        parts = traceback.format_exception(error, limit=limit)
        stack = "".join(part if len(part) <= _MAX_STACK_PART else part[:_MAX_STACK_PART] + "…\n" for part in parts)
        if len(stack) <= _MAX_STACK:
            break
    else:
        stack = stack[: _MAX_STACK // 2] + "\n…\n" + stack[-_MAX_STACK // 2 :]
    return stack.encode(errors="replace").decode()


def cause_with_stack(error: BaseException, within: BaseException | None = None) -> dict[str, Any]:
    """The host keeps the stack trace apart from the cause. within is the group that error is a member of."""
    return {**cause_of(error), "stack": stack_of(within or error)}


def cause_of(error: BaseException, depth: int = _MAX_CAUSES, room: int = _MAX_DETAILS) -> dict[str, Any]:
    if not members_of(error):
        return _single(error, depth, room)
    cause = _single(leaves(error)[0], depth, _MAX_MEMBER_DETAILS)
    details = cause["details"] = dict(cause.get("details", {}))
    details[PYTHON_DETAIL] = {**details.get(PYTHON_DETAIL, {}), "group": _member(error, room - _size(details))}
    return cause


def _member(error: BaseException, room: int) -> dict[str, Any]:
    cause = _single(error, 1, _MAX_MEMBER_DETAILS)
    cause["message"] = clip(getattr(error, "message", "") if members_of(error) else cause["message"])[:_MAX_MEMBER_MESSAGE]
    members = members_of(error)
    room -= _size(cause) + 150  # for the member that stands for the rest
    for index, member in enumerate(members):
        kept = _member(member, room)
        if (room := room - _size(kept) - 1) < 0:
            kept = {"name": "Error", "message": f"{len(members) - index} more errors of the group were not kept"}
        cause.setdefault("members", []).append(kept)
        if room < 0:
            break
    return cause


def _single(error: BaseException, depth: int, room: int) -> dict[str, Any]:
    if recorded := vars(error).get("_recorded_cause"):  # a failure that is passed on stands for its original
        return {name: part for name, part in recorded.items() if name != "members"}
    cause: dict[str, Any] = {"name": type(error).__name__, "message": clip(error), "details": _details_of(error, room)}
    if isinstance(code := getattr(error, "code", None), str | int):
        cause["code"] = clip(getattr(code, "value", code))  # of an Enum
    if error.__cause__ is not None and depth > 1:
        cause["cause"] = cause_of(error.__cause__, depth - 1, room)
    return cause


def _fields_of(error: BaseException) -> dict[str, Any]:
    """The attributes that vars lacks: slots, and those of built-in errors, such as errno."""
    slots = [name for base in type(error).__mro__ for name, slot in vars(base).items() if isinstance(slot, types.MemberDescriptorType)]
    return {} if members_of(error) else {name: getattr(error, name) for name in ("args", *slots) if hasattr(error, name)}


def _details_of(error: BaseException, room: int) -> dict[str, Any]:
    fields = _fields_of(error)
    attributes = {name: value for name, value in (vars(error) | fields).items() if not name.startswith(("__", *_OF_A_GROUP))}
    python: dict[str, Any] = {"classes": class_names(type(error)), "values": {}, "lost": list(attributes)[:30]}
    details: dict[str, Any] = {"python_class": full_name(type(error)), PYTHON_DETAIL: python}
    room -= _size(details)
    if hasattr(error, "from_exception_data"):
        errors = [error.title, [[each["type"], each["loc"], each["msg"]] for each in error.errors()]]  # type: ignore[attr-defined]
        if _size(errors) < room:
            python["errors"], room = errors, room - _size(errors)
    for name, value in attributes.items():
        if name.startswith("_") or name in _NOT_DETAILS:
            continue
        with contextlib.suppress(Exception):  # one attribute that is no JSON must not cost the others
            plain, shape = shapes.split(value, None)
            text = to_json(plain)
            plain = json.loads(text)
            Comparison(allows_conversions=True).check(value, shapes.join(plain, shape), name)
            size = _size([name, name, plain, shape])
            if size > (min(room, _MAX_FIELD) if name in fields else room) or _CREDENTIALS.search(text):
                continue
            room -= size
            if name in fields or _ONLY_FOR_PYTHON.search(to_json(shape)):
                python["values"][name] = [shape, plain]
            else:
                details[name] = plain
                if shape:
                    python["values"][name] = [shape]
            python["lost"].remove(name)
    return details


def error_text(error: BaseException) -> str:
    inner = f" [{'; '.join(map(error_text, members_of(error)))}]" if members_of(error) else ""
    return f"{type(error).__name__}: {error}{inner}"
