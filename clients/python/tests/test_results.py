"""What a workflow gets for a library's objects and the standard library's containers. No host is needed."""

import json
import sys
import time
from collections import ChainMap, Counter, OrderedDict, UserDict, defaultdict, deque
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta, tzinfo
from decimal import Decimal
from importlib import import_module
from pathlib import Path
from types import MappingProxyType
from typing import Annotated, Any
from uuid import UUID, uuid4

import pydantic
import pytest

from parley_client._cause import cause_of
from parley_client._workflow import inputs, results, values
from parley_client._workflow.classes import MissingClass
from parley_client._workflow.definitions import Definitions
from parley_client._workflow.libraries import application_packages
from parley_client._workflow.recorded import recorded_failure

LIBRARY = """
import collections, dataclasses, itertools, pydantic
serial = itertools.count()
class Response(pydantic.BaseModel):
    text: str = ""
    parsed: object = None
    token: pydantic.SecretStr | None = None
    _cost: int = 0
@dataclasses.dataclass
class Receipt:
    id: int
    def __post_init__(self): self._serial = [next(serial)]
class Markup(str): ...
def row(**columns): return collections.namedtuple("Row", columns)(**columns)
"""


@pytest.fixture
def library(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Any]:
    (package := tmp_path / "site-packages" / "vendor").mkdir(parents=True)
    (package / "__init__.py").touch()
    (package / "lazy.py").write_text(LIBRARY)
    monkeypatch.syspath_prepend(package.parent)
    yield import_module("vendor.lazy")
    application_packages.discard("vendor")
    for name in "vendor", "vendor.lazy":
        sys.modules.pop(name, None)


def through_journal(value: object, annotation: Any = Any) -> tuple[Any, list[str]]:
    warnings: list[str] = []
    return results.decode(results.encode(value, annotation, None, warnings.append), annotation), warnings


def with_request_id(model: Any) -> Any:
    object.__setattr__(model, "_request_id", "hunter2")
    return model


class Own(pydantic.BaseModel):
    counts: dict[str, Any] = {}


def test_a_librarys_bookkeeping_is_left_out(library: Any) -> None:
    sent = with_request_id(library.Response(text="a", parsed=Own()))
    got, warnings = through_journal([sent])
    assert (got, got[0].model_fields_set, warnings) == ([sent], {"text", "parsed"}, [])
    assert "hunter2" not in results.encode(sent, Any, None) + inputs.encode(sent, None)


def test_bookkeeping_that_reads_as_another_value_is_warned_of(library: Any) -> None:
    class Mine(library.Response):  # type: ignore[misc]
        pass

    (response := Mine())._cost = 5
    assert through_journal(response, Mine)[1] == ["result._cost is not stored, and arrives with another value; return it too"]
    assert through_journal(library.Receipt(1))[0]._serial  # from its constructor


def test_the_applications_own_state_is_still_rejected(library: Any) -> None:
    class Mine(library.Response):  # type: ignore[misc]
        _note: str = ""

    (mine := Mine())._note = "a"
    for path, value in {
        "_note": mine,
        "_request_id": with_request_id(Own()),
        "parsed._request_id": library.Response(parsed=with_request_id(Own())),
        "token": library.Response(token="a"),
    }.items():
        with pytest.raises(TypeError, match=rf"result\.{path}"):
            through_journal(value, type(value))


def test_an_installed_application_is_no_library(library: Any) -> None:
    async def flow(w: object) -> None: ...

    flow.__module__ = "vendor.flows"
    Definitions(flow, None)
    with pytest.raises(TypeError, match="_request_id would be lost"):
        through_journal(with_request_id(library.Response()))


def test_a_replay_imports_only_parts_of_a_loaded_library(library: Any) -> None:
    data = results.encode(library.Response(text="a"), Any, None)
    del sys.modules["vendor.lazy"]
    assert results.decode(data, Any).text == "a"
    del sys.modules["vendor.lazy"], sys.modules["vendor"]
    with pytest.raises(MissingClass):
        results.decode(data, Any)


def test_a_drivers_row_keeps_its_names(library: Any) -> None:
    got, warnings = through_journal([library.row(price=Decimal("1.10"))])
    assert (got[0].price, warnings) == (Decimal("1.10"), [])


class Key:
    def __init__(self, text: str) -> None:
        self.text = text


class Document(pydantic.BaseModel, arbitrary_types_allowed=True):
    key: Annotated[Key, pydantic.PlainValidator(Key), pydantic.PlainSerializer(lambda key: key.text)]
    id: UUID = pydantic.Field(default_factory=uuid4)


def test_a_model_that_only_its_constructor_can_build_keeps_its_unset_fields() -> None:
    sent = Document.model_validate({"key": "a"})
    got = through_journal(sent)[0]
    assert (got.key.text, got.id, got.model_fields_set) == ("a", sent.id, {"key"})


@dataclass
class Report:
    counts: Counter[str]


CONTAINERS = [
    *(Counter("aab"), defaultdict(list, {1: [Decimal(1)]}), OrderedDict(b=Counter("a")), deque([(1,)], 2), ChainMap({"a": 1}, {"a": 2})),
    *(MappingProxyType({"a": 1}), UserDict(a=1), Report(Counter("a")), Own(counts={"a": Counter("a")})),
]


@pytest.mark.parametrize("sent", CONTAINERS)
def test_containers_keep_their_class(sent: object) -> None:
    for annotation in Any, type(sent):
        assert repr(through_journal(sent, annotation)) == repr((sent, []))


def test_a_result_has_one_shape() -> None:
    assert (
        results.encode(Counter("aab"), Any, None) == '{"$python":[["container","Counter",null,null]],"$python":null,"value":{"a":2,"b":1}}'
    )


@pytest.mark.parametrize(
    ("stored", "value"),
    [
        ('{"$python":["tuple","decimal:Decimal",null],"value":["1",2]}', (Decimal(1), 2)),
        ('{"$python":[["list","decimal:Decimal",null]],"$python":["list","decimal:Decimal",null],"value":["1",2]}', [Decimal(1), 2]),
        ('{"$python":[null],"$python":[["container","deque",null,3]],"$python":null,"value":[1]}', deque([1], 3)),
        (
            '{"$python":[null],"$python":[["container","ChainMap",null,null],[{"a":1},{"a":2}]],"$python":null,"value":{"a":1}}',
            ChainMap({"a": 1}, {"a": 2}),
        ),
    ],
)
def test_results_of_old_journals_are_read(stored: str, value: object) -> None:
    assert repr(results.decode(stored, Any)) == repr(value)


def test_an_error_of_an_old_journal_keeps_a_counter() -> None:
    details = {"counts": {"a": 2}, "_python": {"values": {"counts": [None, {"a": 2}, ["container", "Counter", None, None], {"a": 2}]}}}
    cause = json.dumps({"name": "KeyError", "message": "", "details": details})
    failure: Any = recorded_failure("step", {"type": "rejected", "reason": "StepFailed", "cause": cause})
    assert repr(failure.counts) == repr(Counter("aa"))


def test_an_input_and_an_error_keep_a_counter() -> None:
    assert repr(values.restore({"counts": {"a": 2}}, Report)) == repr(Report(Counter("aa")))
    vars(error := KeyError())["counts"] = Counter("aa")
    failure: Any = recorded_failure("step", {"type": "rejected", "reason": "StepFailed", "cause": json.dumps(cause_of(error))})
    assert repr(failure.counts) == repr(Counter("aa"))


def test_bytes_are_not_passed_off_as_text() -> None:
    assert values.restore(values.parse(b"\xe9"), str | bytes) == b"\xe9"
    for annotation in str, str | None, Report:
        with pytest.raises(TypeError, match="not UTF-8"):
            values.restore(values.parse(b"\xe9"), annotation)


class Berlin(tzinfo):
    def utcoffset(self, clock: datetime | None) -> timedelta:
        return timedelta(hours=2 if clock and 3 < clock.month < 11 else 1)

    dst = tzname = None  # type: ignore[assignment]


def test_other_conversions_are_warned_of(library: Any) -> None:
    sent = {"due": datetime(2030, 1, 2, tzinfo=Berlin()), "html": library.Markup("a"), "at": time.gmtime(0), "sums": defaultdict(lambda: 0)}
    got, warnings = through_journal(sent)
    assert got == sent
    assert [warning.partition(";")[0] for warning in warnings] == [
        "result['due'] arrives with a fixed offset, without daylight saving time",
        "result['html'] is a Markup, and arrives as a str",
        "result['at'] is a struct_time, and arrives as a tuple",
        "result['sums'] is a defaultdict, and arrives as a dict",
    ]
