"""Generated values, classes and errors arrive the same or are rejected, in the first run and in a replay by another process.

An example is source code, so that the other process can define the same classes. No host is needed.
"""

import json
import subprocess
import sys
import types
from collections.abc import Iterator
from typing import Any

import pytest
from exceptiongroup import ExceptionGroup
from hypothesis import HealthCheck, Phase, given, settings
from hypothesis import strategies as st

from parley_client import _wire
from parley_client._cause import cause_with_stack
from parley_client._workflow import results
from parley_client._workflow.definitions import Definitions
from parley_client._workflow.failures import failure_of

PRELUDE = """
import collections, dataclasses, datetime, enum, pathlib, sys, typing, uuid, zoneinfo
from decimal import Decimal
from typing import Any
if sys.version_info < (3, 11):
    from exceptiongroup import ExceptionGroup
if sys.version_info < (3, 15):
    import pydantic
class Size(enum.IntEnum):
    LARGE = 2
class Text(str): ...
class Pair(typing.NamedTuple):
    a: Any
    b: Any = None
class Declined(KeyError):
    def __init__(self, *, a): self.a = a
"""
CLASSES = [
    "@dataclasses.dataclass\nclass {}:\n    a: Any\n    b: int = 1",
    "@dataclasses.dataclass(frozen=True, slots=True)\nclass {}:\n    a: Any\n    b: int = 1",
    "@dataclasses.dataclass\nclass {}:\n    a: Any\n    b: int = 1\n    def __post_init__(self): self.b *= 100; self.c = self.b",
    "class {}(pydantic.BaseModel):\n    a: Any\n    b: typing.Annotated[int, pydantic.AfterValidator(lambda b: b * 100)] = 1",
    "class {}(pydantic.BaseModel, extra='allow'):\n    a: Any = pydantic.Field(serialization_alias='b')",
    "class {}(pydantic.BaseModel):\n    a: Any\n    b: int = pydantic.Field(1, exclude=True)",
]
if sys.version_info >= (3, 15):  # conda-forge has no pydantic for it yet
    CLASSES = [source for source in CLASSES if "pydantic" not in source]
SCALARS = [
    *("Decimal('1.10')", "uuid.UUID(int=1)", "Size.LARGE", "pathlib.Path('a')", "datetime.date(2030, 1, 2)", "datetime.timedelta(1, 2, 3)"),
    *("datetime.datetime(2030, 10, 27, 2, 30, fold=1, tzinfo=zoneinfo.ZoneInfo('Europe/Berlin'))", "datetime.time(1, 2)", "-0.0", "'1'"),
    *("collections.Counter('aab')", "collections.defaultdict(list, a=[(1,)])"),
]
REJECTED = ["Text('a')", "frozenset()", "b'a'", "float('nan')", "{1: 1, '1': 2}", "{None: 1}", "datetime.timedelta(999999, 0, 1)"]

scalars = st.sampled_from(SCALARS) | st.one_of(st.none(), st.booleans(), st.integers(), st.floats(-9, 9), st.text("a$é", max_size=2)).map(
    repr
)
keys = st.sampled_from(["'a'", "'$python'", "7", "True", *SCALARS[:3]])


def nest(inner: st.SearchStrategy[str]) -> st.SearchStrategy[str]:
    items = st.lists(inner, max_size=3).map(lambda members: "".join(f"{member}," for member in members))
    return st.one_of(
        st.builds(str.format, st.sampled_from(["[{}]", "({})"]), items),
        st.builds("{{{}: {}, 'z': {}}}".format, keys, inner, inner),
        st.builds(str.format, st.sampled_from(["A(a={})", "B(a={})", "B(a={}, b=5)", "Pair({})"]), inner),
    )


values = st.recursive(st.one_of(scalars, scalars, scalars, st.sampled_from(REJECTED)), nest, max_leaves=5)
errors = st.recursive(
    st.builds(str.format, st.sampled_from(["Declined(a={})", "ValueError({})", "OSError(2, 'gone', {})"]), values),
    lambda inner: st.lists(inner, min_size=1, max_size=2).map(lambda members: f"ExceptionGroup('many', [{', '.join(members)}])"),
    max_leaves=3,
)
classes = st.builds(lambda a, b: f"{a.format('A')}\n{b.format('B')}", st.sampled_from(CLASSES), st.sampled_from(CLASSES))
annotations = st.sampled_from(["Any", "A | B | Any", "B | A | list[A | B] | tuple | dict | Pair | object"])
seeded = settings(
    max_examples=100, derandomize=True, database=None, deadline=None, suppress_health_check=list(HealthCheck), phases=[Phase.generate]
)


def load(source: str) -> dict[str, Any]:
    module = sys.modules["generated"] = types.ModuleType("generated")
    exec(PRELUDE + source, vars(module))
    return vars(module)


def show(value: Any) -> Any:
    """Everything that tells two values apart, written without the client's comparison."""
    if isinstance(value, BaseException):
        name = next(kind.__name__ for kind in type(value).__mro__ if not kind.__module__.startswith("parley_client"))
        if name == "ExceptionGroup":
            return [name, *map(show, vars(value).get("_exceptions") or value.exceptions)]  # type: ignore[attr-defined]
        return [name, {field: read(value, field) for field in {"Declined": ["a"], "ValueError": ["args"]}.get(name, ["errno", "filename"])}]
    if isinstance(value, list | tuple | dict):
        return [type(value).__name__, *map(show, value.items() if isinstance(value, dict) else value)]
    if type(value).__name__ in ("A", "B"):
        state = [show(getattr(value, name, "absent")) for name in "abc"]
        return [type(value).__name__, state, sorted(getattr(value, "model_fields_set", ()))]
    return [type(value).__name__, repr(value)]


def read(error: BaseException, name: str) -> Any:
    try:
        return show(getattr(error, name))
    except AttributeError as missing:
        assert "was not kept" in str(missing)
        return "not kept"


def receive(names: dict[str, Any], annotation: str, outcome: _wire.TaskEvent) -> Any:
    """Shows what a workflow gets from a step with that outcome."""
    got = []

    async def flow(w: Any) -> None:
        try:
            got.append(await w.step("step", int, returns=eval(annotation, names)))
        except Exception as error:
            got.append(error)

    task: _wire.Task = {"id": "a", "type": "a", "time": 0, "events": [{"type": "start", "seed": "a"}, outcome]}
    run = Definitions(flow, None).new_run(task)
    run.advance(task)
    assert not run.failure
    return show(got[0])


@pytest.fixture
def journals() -> Iterator[list[Any]]:
    """Takes each example with what the first run got, and then replays them in a new process."""
    examples: list[Any] = []
    yield examples
    assert len(examples) > 50
    subprocess.run([sys.executable, __file__], input=json.dumps(examples), text=True, check=True, timeout=200)


def test_values(journals: list[Any]) -> None:
    @seeded
    @given(classes, values, annotations)
    def check(source: str, expression: str, annotation: str) -> None:
        names = load(source)
        value = eval(expression, names)
        try:
            outcome: _wire.TaskEvent = {"type": "resolved", "call": 1, "data": results.encode(value, eval(annotation, names), None)}
        except (TypeError, ValueError):
            assert any(part in expression for part in REJECTED) or ("exclude" in source and "b=5" in expression)
            return
        assert receive(names, annotation, outcome) == show(value)
        journals.append([source, annotation, outcome, show(value)])

    check()


def agrees(got: Any, sent: Any) -> bool:
    if isinstance(sent, dict):
        return all(got[name] in (member, "not kept") for name, member in sent.items())
    return bool(got[0] == sent[0] and len(got) == len(sent) and all(map(agrees, got[1:], sent[1:])))


def test_errors(journals: list[Any]) -> None:
    @seeded
    @given(classes, errors)
    def check(source: str, expression: str) -> None:
        names = load(source)
        error = eval(expression, names)
        outcome: _wire.TaskEvent = {"type": "rejected", "call": 1, "reason": "StepFailed", "cause": failure_of(error, True)["cause"]}
        got = receive(names, "Any", outcome)
        assert agrees(got, show(error))
        journals.append([source, "Any", outcome, got])

    check()
    assert sum("not kept" in str(example[3]) for example in journals) < len(journals) / 2


if __name__ == "__main__":
    for source, annotation, outcome, first in json.load(sys.stdin):
        assert receive(load(source), annotation, outcome) == first, (source, outcome)


def test_a_long_stack_trace_keeps_its_causes_and_members() -> None:
    def descend(depth: int) -> None:
        if depth:
            (lambda: descend(depth - 1))()
        try:
            raise KeyError("the cause")
        except KeyError as cause:
            raise ValueError("x" * 9000) from cause

    try:
        descend(100)
    except ValueError as error:
        stack = cause_with_stack(ExceptionGroup("both", [error, OSError("the other")]))["stack"]
    assert len(stack) < 8000
    for text in ('raise KeyError("the cause")', "raise ValueError(", "OSError: the other"):
        assert text in stack
