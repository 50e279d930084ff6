"""A step's body runs long after it was made. Python's closures share a loop's variables, so each body would see only the last item."""

import contextlib
import dis
import functools
import inspect
import operator
from collections.abc import Callable, Iterator
from types import CellType, CodeType, FrameType, FunctionType
from typing import Any

_PARTS_OF_A_TARGET = ("STORE_DEREF", "STORE_FAST", "STORE_FAST_STORE_FAST", "UNPACK_SEQUENCE", "UNPACK_EX", "EXTENDED_ARG")


@functools.lru_cache(maxsize=1024)
def _last_assignments(code: CodeType) -> dict[str, int]:
    """The offset at which each shared variable is last assigned, other than as the target of a for."""
    offsets, is_target = {}, False
    for instruction in dis.get_instructions(code):
        is_target = instruction.opname == "FOR_ITER" or (is_target and instruction.opname in _PARTS_OF_A_TARGET)
        if instruction.opname == "STORE_DEREF" and not is_target:
            offsets[instruction.argval] = instruction.offset
    return offsets


def _is_assigned_inside(name: str, frame: FrameType) -> bool:
    """Whether a local function assigns it."""
    inner = [code for code in frame.f_code.co_consts if isinstance(code, CodeType) and name in code.co_freevars]
    return any(name in _last_assignments(code) for code in inner)


def _is_assigned_later(name: str, frame: FrameType) -> bool:
    return _last_assignments(frame.f_code).get(name, -1) > frame.f_lasti or _is_assigned_inside(name, frame)


@functools.lru_cache(maxsize=4096)
def _passes_on(outer: CodeType, code: CodeType, name: str) -> bool:
    """Whether code is nested in outer, and means the same variable by the name."""
    nested = [each for each in outer.co_consts if isinstance(each, CodeType) and name in each.co_freevars]
    return any(each == code or _passes_on(each, code, name) for each in nested)


def _variables_of_callers(code: CodeType) -> Iterator[tuple[str, FrameType]]:
    """Yields the free variables that belong to running functions, which are the workflow's, with their frames."""
    names, frame = set(code.co_freevars), inspect.currentframe()
    while frame and names:
        for name in frame.f_code.co_cellvars:
            if name in names and _passes_on(frame.f_code, code, name):
                names.remove(name)
                yield name, frame
        frame = frame.f_back


def variables_of(function: object) -> dict[str, Any]:
    """The variables of enclosing functions that it uses, as far as they have values."""
    variables = {}
    if type(function) is FunctionType:
        for name, cell in zip(function.__code__.co_freevars, function.__closure__ or (), strict=True):
            with contextlib.suppress(ValueError):
                variables[name] = cell.cell_contents
    return variables


class Closures:
    """Of one job."""

    def __init__(self) -> None:
        self._shared: dict[tuple[CodeType, str], tuple[int, CellType]] = {}
        self._registrations = 0

    def bind(self, body: Callable[..., Any], is_undo: bool) -> Any:
        """Returns the body, and the local functions that it uses, with the present values of the workflow's variables.

        An undo still sees a variable that is assigned further down.
        """
        self._registrations += 1
        return self._bind(body, is_undo, ())

    def _bind(self, body: Any, is_undo: bool, callers: tuple[object, ...]) -> Any:
        if type(body) is functools.partial:
            function, *arguments = (self._bind(part, is_undo, callers) for part in (body.func, *body.args))
            return functools.partial(
                function, *arguments, **{name: self._bind(part, is_undo, callers) for name, part in body.keywords.items()}
            )
        if type(body) is not FunctionType or not (body.__closure__ or body.__defaults__):
            return body
        code = body.__code__
        cells = dict(zip(code.co_freevars, body.__closure__ or (), strict=True))
        variables, live = variables_of(body), set(_last_assignments(code))
        for name, frame in _variables_of_callers(code):
            if callers and _is_assigned_inside(name, frame):  # local functions share it
                live.add(name)
            elif name in _last_assignments(code):
                raise TypeError(f"its body assigns the workflow's variable {name}, which a replay would not do; return the value instead")
            elif is_undo and _is_assigned_later(name, frame):
                self._share(callers[0] if callers else body, name, cells[name])
                live.add(name)
            elif name in variables:
                cells[name] = CellType(variables[name])
        callers = (*callers, body)
        for name, value in variables.items():
            if (
                name not in live
                and not any(value is each for each in callers)
                and (inner := self._bind(value, is_undo, callers)) is not value
            ):
                cells[name] = CellType(inner)
        defaults = tuple(self._bind(value, is_undo, callers) for value in body.__defaults__ or ())
        if all(map(operator.is_, (*cells.values(), *defaults), (*(body.__closure__ or ()), *(body.__defaults__ or ())))):
            return body
        bound = FunctionType(code, body.__globals__, body.__name__, defaults, tuple(cells.values()))
        bound.__kwdefaults__, bound.__dict__ = body.__kwdefaults__, body.__dict__
        for name, value in variables.items():
            if value is body and cells[name] is not body.__closure__[code.co_freevars.index(name)]:
                cells[name].cell_contents = bound  # it is recursive
        return bound

    def _share(self, undo: Any, name: str, cell: CellType) -> None:
        registration, first_cell = self._shared.get((undo.__code__, name), (0, None))
        if first_cell is cell and registration != self._registrations:
            remedy = f"move the loop's body into a function, or write lambda s, {name}={name}: …"
            raise TypeError(f"each undo of this loop would see the last value of {name}; {remedy}")
        self._shared[undo.__code__, name] = self._registrations, cell
