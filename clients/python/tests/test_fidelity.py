"""A workflow gets the values, errors and context that ordinary code would, or an error. It needs a host, as test_workflows.py does."""

import asyncio
import contextvars
import functools
import json
import os
import subprocess
import sys
import threading
import time
from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import datetime
from decimal import Decimal
from pathlib import Path
from types import GenericAlias
from typing import Annotated, Any
from unittest.mock import patch
from uuid import UUID, uuid4

import httpx
import pydantic
import pytest
import tenacity
from opentelemetry import baggage, context, trace
from test_workflows import NO_TLS, api, new_queue, parley, run, run_and_replay, start, throw, until, until_waiting, working

from parley_client import Client, ParleyError, Step, StepFailed, Workflow, errors
from parley_client._transport import AsyncTransport
from parley_client._workflow.definitions import Definitions, ReplayReport

if sys.version_info < (3, 11):
    from exceptiongroup import ExceptionGroup


@dataclass
class Paid:
    reference: str


@dataclass
class Refused:
    reference: str


class Price(pydantic.BaseModel):
    cents: Annotated[int, pydantic.AfterValidator(lambda amount: amount * 100)]


class Account(pydantic.BaseModel):
    name: str = pydantic.Field(default="", serialization_alias="Name")
    password: str = pydantic.Field(default="", exclude=True)
    home: pydantic.HttpUrl | None = None
    token: pydantic.SecretStr | None = None
    notes: dict[str, Any] = {}


@dataclass
class Tagged:
    tags: set[str] = field(default_factory=set)

    def __post_init__(self) -> None:
        self._lock = threading.Lock()


def test_results_come_back_exactly() -> None:
    def charge() -> Paid | Refused:
        return Refused("x")

    account = Account(name="ada", home=pydantic.HttpUrl("https://example.com"), notes={"due": Decimal("1.10")})

    async def flow(w: Workflow) -> object:
        got = await w.step("account", lambda: account)
        return await w.step("charge", charge), (await w.step("price", lambda: Price(cents=5))).cents, got, got.model_fields_set

    assert run_and_replay(flow) == (Refused("x"), 500, account, {"name", "home", "notes"})


def test_stated_conversions_stay() -> None:
    def as_list(value: Any) -> object:
        return list(value)

    async def flow(w: Workflow) -> str:
        got: list[object] = [
            await w.step("parse", lambda: {"reference": "x"}, returns=Paid),
            await w.step("parse", lambda: ["1.10"], returns=list[Decimal]),
            await w.step("mapping", lambda: defaultdict(lambda: 0, a=1)),
            await w.step("default", lambda: {1}),
            await w.step("constructor", lambda: Tagged({"a"})),
        ]
        return repr(got)

    client = Client(httpx_options=NO_TLS, json_default=as_list)
    assert run(flow, client=client) == repr([Paid("x"), [Decimal("1.10")], {"a": 1}, [1], Tagged({"a"})])


def test_a_conversion_is_logged_once(caplog: pytest.LogCaptureFixture) -> None:
    async def flow(w: Workflow) -> None:
        for page in 1, 2:
            await w.step(f"sums {page}", lambda: [defaultdict(lambda: 0)] * 2)

    run(flow)
    assert caplog.messages == ['step "sums 1": result[0] is a defaultdict, and arrives as a dict; convert it in the step']


@pytest.mark.parametrize("name", ["password", "token"])
def test_a_result_that_would_change_names_its_field(name: str) -> None:
    with working(job := start(), lambda w: w.step("a", lambda: [Account.model_validate({name: "hunter2"})])):
        until(lambda: job.state()["status"] in ("failed", "completed"))
    shown = api.get(f"/v1/queues/{job.queue}/jobs/{job.id}?steps=true").text
    assert "InvalidResult" in shown and f"result[0].{name}" in shown and "hunter2" not in shown


def test_a_result_that_does_not_fit_its_annotation_is_rejected() -> None:
    with pytest.raises(errors.JobFailed, match=r"InvalidResult.*does not fit"):
        run(lambda w: w.step("a", lambda: {"cents": "many"}, returns=Price))


def test_an_input_that_would_change_is_not_sent() -> None:
    job = start(Account())
    for name, value in {"cents": Price(cents=5), "name": Account(name="a"), "notes": Account(notes={"due": Decimal(1)})}.items():
        with pytest.raises(TypeError, match=rf"\.{name}"):
            parley.start_job(job.queue, {"nested": [value]})
        with pytest.raises(TypeError, match=rf"\.{name}"):
            job.signal("a", value)
    with pytest.raises(errors.JobFailed, match=r"InvalidResult.*Price\.cents"):
        run(lambda w: w.child("a", job.queue, Price(cents=5)))


def read_child(result: object, returns: Any) -> Any:
    """A plain job returns the result, and its parent reads it."""
    queue, stop, got = new_queue(), threading.Event(), []

    def handle(_: object) -> object:
        stop.set()
        return result

    async def flow(w: Workflow) -> None:
        got.append(await w.child("quote", queue, returns=returns))

    with working(job := start(), flow):
        parley.work(queue, handle, stop=stop)
        job.result(60)
    return got[0]


@dataclass
class Doubled:
    count: int

    def __post_init__(self) -> None:
        self.count *= 2


class SmallPrice(pydantic.BaseModel):
    cents: Annotated[int, pydantic.Field(le=1000), pydantic.AfterValidator(lambda amount: amount * 100)]


@pytest.mark.parametrize(
    ("result", "name"), [(Price(cents=5), "cents"), (SmallPrice(cents=5), "cents"), (Doubled(1), "count"), (Account(name="a"), "Name")]
)
def test_a_result_that_its_reader_would_change_is_rejected(result: object, name: str) -> None:
    with pytest.raises(errors.JobFailed, match=rf"InvalidResult.*result\[0\]\['{name}'\]"):
        read_child([result], GenericAlias(list, type(result)))


@pytest.mark.parametrize(
    ("fields", "path"),
    [({"password": "p"}, "password"), ({"token": "t"}, "token"), ({"notes": {"due": Decimal("1.10")}}, r"notes\['due'\]")],
)
def test_a_result_whose_json_lacks_a_field_is_rejected(fields: dict[str, Any], path: str) -> None:
    types = {name: (Account.model_fields[name].annotation, Account.model_fields[name]) for name in fields}
    model = pydantic.create_model("Part", **types)  # type: ignore[call-overload]
    with pytest.raises(errors.JobFailed, match=rf"InvalidResult.*result\.{path}"):
        read_child(model.model_validate(fields), model)


def test_bytes_in_a_model_name_their_remedy() -> None:
    class Image(pydantic.BaseModel):
        data: bytes

    with pytest.raises(errors.JobFailed, match=r"InvalidResult.*bytes field in Image.*ser_json_bytes"):
        run(lambda w: w.step("load", lambda: Image(data=b"\xff")))


def test_a_reader_without_the_lost_fields_gets_the_others() -> None:
    class Notes(pydantic.BaseModel):
        notes: dict[str, Any]

    class Amounts(pydantic.BaseModel):
        notes: dict[str, Decimal]

    assert read_child(Account(password="p", notes={"a": "b"}), Notes).notes == {"a": "b"}
    assert read_child(Account(notes={"due": Decimal("1.10")}), Amounts).notes == {"due": Decimal("1.10")}


def test_plain_data_from_a_child_is_validated_once() -> None:
    assert read_child({"cents": 5}, Price).cents == 500


def test_a_result_stays_plain_json_for_other_readers() -> None:
    async def quote(w: Workflow) -> Price:
        return Price(cents=5)

    with working(child := start(), quote):
        assert child.result(60) == run(lambda w: w.child("quote", child.queue)) == {"cents": 500}
        with pytest.raises(errors.JobFailed, match=r"InvalidResult.*cents"):
            run(lambda w: w.child("quote", child.queue, returns=Price))


def test_a_reader_may_parse_and_normalize_a_result() -> None:
    class User(pydantic.BaseModel):
        email: Annotated[str, pydantic.AfterValidator(str.lower)]
        id: int = pydantic.Field(validation_alias="ID")
        token: pydantic.SecretStr = pydantic.Field(min_length=12)
        seen: datetime
        groups: set[int]
        note: str = ""

    plain = {"email": "A@b.c", "ID": "7", "token": "t" * 12, "seen": "2030-01-01T00:00:00.000Z", "groups": [8, 0, 16], "other": 1}
    assert read_child(plain, User) == User.model_validate(plain)

    @dataclass
    class Root:
        name: str
        parent: object = None

        def __post_init__(self) -> None:
            self.parent = self

    assert read_child({"name": "a"}, Root).parent.name == "a"


def test_a_job_that_has_already_used_a_changed_result_replays() -> None:
    async def flow(returns: Any, w: Workflow) -> None:
        await w.child("quote", child.queue, returns=returns)
        await w.signal("never")

    with working(child := start(), lambda w: w.step("a", lambda: {"cents": 5})), working(job := start(), functools.partial(flow, None)):
        until(lambda: "never" in api.get(f"/v1/queues/{job.queue}/jobs/{job.id}?steps=true").text)
    assert parley.replay_workflows(job.queue, functools.partial(flow, Price)) == {"replayed": 1, "failures": []}


def test_an_input_that_fits_two_classes_is_rejected() -> None:
    async def flow(w: Workflow, outcome: Paid | Refused) -> None: ...

    with pytest.raises(errors.JobFailed, match="both Paid and Refused"):
        run(flow, Refused("x"))


def test_a_journal_causes_no_import() -> None:
    module = sys.modules["http.lazy"] = type(sys)("http.lazy")
    exec("import enum\nclass Lazy(enum.Enum): A = 1", vars(module))

    async def flow(w: Workflow) -> None:
        await w.step("get", lambda: module.Lazy.A)
        await w.signal("never")

    with working(job := start(), flow):
        until_waiting(job)
    del sys.modules["http.lazy"]
    with patch("importlib.import_module", side_effect=lambda name: throw(SystemExit(name))):
        assert "Lazy is not loaded" in parley.replay_workflows(job.queue, flow)["failures"][0]["error"]


async def failure_of(w: Workflow, body: Callable[..., object], **options: Any) -> Any:
    with pytest.raises(StepFailed) as caught:
        await w.step("fail", body, attempts=1, **options)
    return caught.value


def test_a_group_keeps_its_members() -> None:
    async def flow(w: Workflow) -> object:
        group = await failure_of(w, lambda: throw(ExceptionGroup("two", [KeyError("a"), ExceptionGroup("inner", [OSError(2, "b")])])))
        matched, rest = group.split(KeyError)
        large = await failure_of(w, lambda: throw(ExceptionGroup("many", [KeyError(i) for i in range(99)])))
        return (
            matched.exceptions[0].args,
            rest.exceptions[0].exceptions[0].errno,
            "were not kept" in str(large.split(KeyError)[1].exceptions),
        )

    assert run_and_replay(flow) == (("a",), 2, True)


def test_errors_keep_their_classes_and_fields() -> None:
    class Rejected(Exception):
        response: object = None

    def reject() -> None:
        error = Rejected()
        error.response, vars(error)["amount"] = object(), Decimal("1.10")
        raise error

    async def flow(w: Workflow) -> object:
        missing = await failure_of(w, lambda: Path("/no/such").read_text())
        invalid = await failure_of(w, lambda: Price.model_validate({}))
        late = await failure_of(w, lambda s: s.cancelled.wait(), timeout=0.01)
        assert isinstance(invalid, pydantic.ValidationError) and isinstance(late, TimeoutError) and isinstance(late, asyncio.TimeoutError)
        rejected = await failure_of(w, reject)
        with pytest.raises(AttributeError, match="response was not kept"):
            print(rejected.response)
        return missing.errno, missing.filename, invalid.errors()[0]["loc"], rejected.amount

    assert run_and_replay(flow) == (2, "/no/such", ("cents",), Decimal("1.10"))


def replay_error(draw: Callable[[], object], version: str = "") -> str:
    """Runs a step that captures what draw returns, and replays it."""

    async def flow(version: str, w: Workflow) -> None:
        order = {"customer": draw()}
        await w.step("invoice", lambda: len(order))
        await w.signal("never")

    with working(job := start(), functools.partial(flow, "")):
        until_waiting(job)
    return "".join(failure["error"] for failure in parley.replay_workflows(job.queue, functools.partial(flow, version))["failures"])


def test_a_replay_that_captures_other_ids_is_a_mismatch(caplog: pytest.LogCaptureFixture) -> None:
    for draw in uuid4, lambda: Paid(f"order-{uuid4()}"), [7, 8].pop:
        assert 'step "invoice", captures other ids' in replay_error(draw)
    assert replay_error(uuid4, version="changed") == replay_error(lambda: UUID(int=1)) == ""
    assert "other times" not in caplog.text
    for now in datetime.now, time.time, time.time_ns, lambda: f"at {datetime.now().isoformat()}":
        caplog.clear()
        assert replay_error(now) == ""
        assert "other times" in caplog.text


def child_replay_error(draw: Callable[[], object], version: str = "", is_recorded: bool = True) -> str:
    """Replays a child's start. Its event has the fingerprint that the call had, unless an earlier worker or host was involved."""

    async def flow(version: str, w: Workflow) -> None:
        await w.child("invoice", "invoices", {"customer": draw()})

    job: Any = {"id": "a", "uid": "a", "type": "a", "events": [{"type": "start", "seed": "a"}]}
    first = Definitions(functools.partial(flow, ""), None).new_run(job)
    first.advance(job)
    first.close()
    data = first.unconfirmed[1].get("cause", "") if is_recorded else ""
    job["events"].append({"type": "call", "call": 1, "kind": "child", "name": "invoice", "queue": "invoices", "data": data})
    report: ReplayReport = {"replayed": 0, "failures": []}
    Definitions(functools.partial(flow, version), None).replay({"items": [job]}, report)
    return "".join(failure["error"] for failure in report["failures"])


def test_a_replay_that_gives_a_child_other_ids_is_a_mismatch(caplog: pytest.LogCaptureFixture) -> None:
    for draw in uuid4, lambda: Paid(f"order-{uuid4()}"), [7, 8].pop:
        assert 'child "invoice" on invoices, has other ids' in child_replay_error(draw)
    assert child_replay_error(uuid4, "changed") == child_replay_error(uuid4, is_recorded=False) == child_replay_error(lambda: "ada") == ""
    assert "other times" not in caplog.text
    assert child_replay_error(datetime.now) == ""
    assert "other times" in caplog.text


@pytest.mark.parametrize("call", ['w.step("invoice", lambda: user)', 'w.child("invoice", sys.argv[2], user)'])
def test_a_restart_does_not_swap_the_calls_of_a_set(call: str, tmp_path: Path) -> None:
    (program := tmp_path / "invoices.py").write_text(f"""
import asyncio, sys, threading, parley_client
async def flow(w):
    invoices = [{call} for user in set("ada bob cy di eve".split())]
    await w.sleep("recorded", 0.01)
    stop.set()
    await asyncio.gather(*invoices)
stop = threading.Event()
parley_client.Client().workflow(sys.argv[1], lambda w: asyncio.gather(flow(w), w.signal("go")), stop=stop, mismatch_grace=0)
""")
    job, environment = start(), {**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)}
    command = [sys.executable, str(program), job.queue, new_queue()]
    subprocess.run(command, env={**environment, "PYTHONHASHSEED": "1"}, check=True, timeout=60)
    job.signal("go")
    with subprocess.Popen(command, env={**environment, "PYTHONHASHSEED": "2"}) as worker:
        try:
            with pytest.raises(errors.JobFailed, match=r"JournalMismatch.*sort a set"):
                job.result(60)
        finally:
            worker.kill()


@pytest.mark.parametrize("dev", ["1", ""])
def test_parley_dev_warns(dev: str, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture) -> None:
    monkeypatch.setenv("PARLEY_DEV", dev)

    async def flow(w: Workflow) -> None:
        try:
            w.sleep("forgotten", 0)
            await w.sleep("awaited", 0)
        finally:
            await w.step("clean up", int)

    run(flow)
    line = flow.__code__.co_firstlineno
    expected = [f"{__file__}:{line + 2}: w.sleep is not awaited", f"{__file__}:{line + 5}: a cancel skips this step"]
    assert [message.partition(",")[0] for message in caplog.messages] == (expected if dev else [])


def test_a_message_inherits_no_context() -> None:
    tenant, seen, stop = contextvars.ContextVar("tenant", default="nobody"), [], threading.Event()

    def handle(_: object) -> None:
        seen.append(tenant.get())
        tenant.set("acme")
        if len(seen) == 2:
            stop.set()

    parley.send_batch(queue := new_queue(), [{"body": 1}, {"body": 2}])
    parley.work(queue, handle, stop=stop)
    assert seen == ["nobody", "nobody"]


def test_a_function_stays_in_its_thread() -> None:
    async def flow(w: Workflow) -> int:
        threads = {threading.get_ident()}
        async for attempt in tenacity.AsyncRetrying(stop=tenacity.stop_after_attempt(4)):
            with attempt:
                await asyncio.gather(*(w.step("busy", lambda: time.sleep(0.01)) for _ in range(4)))
                threads.add(threading.get_ident())
                assert attempt.retry_state.attempt_number == 4
        return len(threads)

    assert run(flow) == 1


def test_a_function_is_in_the_trace_of_its_job() -> None:
    def span(id: int) -> context.Context:
        return trace.set_span_in_context(trace.NonRecordingSpan(trace.SpanContext(77, id, False, trace.TraceFlags(1))))

    def current() -> list[object]:
        return [trace.get_current_span().get_span_context().trace_id, dict(baggage.get_all())]

    async def flow(w: Workflow) -> object:
        outside, first = current(), await w.step("plain", current)
        token = context.attach(baggage.set_baggage("order", "7", span(5)))
        inside = await w.step("in a span", lambda: [*current(), trace.get_current_span().get_span_context().span_id])
        context.detach(token)
        return outside, first, inside

    token = context.attach(baggage.set_baggage("tenant", "acme", span(1)))
    job = start()
    context.detach(token)
    with working(job, flow):
        assert job.result(60) == [[77, {"tenant": "acme"}]] * 2 + [[77, {"tenant": "acme", "order": "7"}, 5]]


def test_parallel_steps_are_each_in_the_span_that_the_host_names(monkeypatch: pytest.MonkeyPatch) -> None:
    once = AsyncTransport.once

    async def naming_spans(*args: Any, **kwargs: Any) -> Any:
        answer = await once(*args, **kwargs)
        for step in answer.get("steps", ()):
            step["traceparent"] = f"00-{'a' * 32}-{step['call']:016x}-01"
        return answer

    def span() -> int:
        return trace.get_current_span().get_span_context().span_id

    async def flow(w: Workflow) -> object:
        return await asyncio.gather(w.step("a", span), w.step("b", span))

    monkeypatch.setattr(AsyncTransport, "once", naming_spans)
    job = start()
    with working(job, flow):
        assert job.result(60) == [1, 2]


def test_instrumentation_is_suppressed_for_a_workers_requests_and_not_for_its_code(monkeypatch: pytest.MonkeyPatch) -> None:
    once, seen = AsyncTransport.once, set()

    def is_suppressed() -> bool:
        return bool(context.get_value(context._SUPPRESS_INSTRUMENTATION_KEY))

    async def watching(*args: Any, **kwargs: Any) -> Any:
        seen.add(is_suppressed())
        return await once(*args, **kwargs)

    async def flow(w: Workflow) -> object:
        return await w.step("a", is_suppressed)

    monkeypatch.setattr(AsyncTransport, "once", watching)
    job = start()
    with working(job, flow):
        assert job.result(60) is False
    assert seen == {True}


def without_wraps(function: Callable[..., object]) -> Callable[..., object]:
    return lambda *args, **kwargs: function(*args, **kwargs)


def test_a_decorator_does_not_pass_the_step_as_an_option() -> None:
    def purge(force: bool = False) -> bool:
        return bool(force)

    def charge(s: Step, retries: int = 3) -> int:
        return s.attempt

    with pytest.raises(errors.JobFailed, match=r"InvalidWorkflow.*functools\.wraps"):
        run(lambda w: w.step("purge", without_wraps(without_wraps(purge))))
    assert run(lambda w: w.step("charge", without_wraps(charge))) == 1


def test_a_local_function_sees_its_own_item() -> None:
    async def flow(w: Workflow) -> object:
        def label(times: int = 1) -> str:
            return label(times - 1) + item if times else ""

        def make() -> Callable[[], str]:
            return lambda: item

        steps = []
        for item in "ab":  # noqa: B007
            steps += [w.step("a", lambda: label(2)), w.step("b", functools.partial(label, 1)), w.step("c", make())]
        return await asyncio.gather(*steps)

    assert run_and_replay(flow) == ["aa", "a", "a", "bb", "b", "b"]


def test_local_functions_of_a_step_share_what_they_assign() -> None:
    async def flow(w: Workflow) -> str:
        token = ""

        def log_in() -> str:
            nonlocal token
            token = "fresh"
            return ""

        def fetch() -> str:
            return token

        return await w.step("fetch", lambda: log_in() + fetch())

    assert run(flow) == "fresh"


def test_gevent_can_start_jobs_but_not_run_workflows() -> None:
    program = """
from gevent import monkey
monkey.patch_all()
import sys, parley_client
print(parley_client.Client().start_job(sys.argv[1], 1, id="sent").id)
parley_client.Client().workflow(sys.argv[1], lambda w: w.step("a", int))
"""
    ended = subprocess.run([sys.executable, "-c", program, queue := new_queue()], capture_output=True, text=True, timeout=60)
    assert ended.stdout == "sent\n" and "needs real threads" in ended.stderr
    with working(job := parley.job(queue, "sent"), lambda w: w.step("a", int)):
        assert job.result(60) == 0


def test_a_reply_that_lacks_a_grant_is_reported_as_such() -> None:
    failures = []

    async def deny(request: httpx.Request) -> None:
        if "/tasks/" in request.url.path and (result := json.loads(request.content).get("result")):
            if "failure" not in result:
                raise ParleyError("the token may not send there", "Forbidden", 403)
            failures.append(result["failure"])

    client = Client(httpx_options={**NO_TLS, "event_hooks": {"request": [deny]}})
    with working(start(), lambda w: w.step("notify", int, attempts=1), client):
        until(lambda: failures)
    assert (failures[0]["kind"], failures[0].get("reason")) == ("error", "CapabilityDenied")
