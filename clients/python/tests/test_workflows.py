"""What only a Python workflow can get wrong. TestWorkflowScenarios in internal/testkit/clients runs it against a host."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import functools
import os
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta, timezone
from decimal import Decimal
from enum import Enum
from typing import Any, Generic, NamedTuple, NoReturn, TypeVar
from uuid import UUID, uuid4

import httpx
import pytest
from typing_extensions import assert_type

from parley_client import AsyncClient, Client, Fatal, Job, Postpone, RetryAfter, Step, StepFailed, Workflow, errors

pytestmark = pytest.mark.filterwarnings("error::pytest.PytestUnraisableExceptionWarning")

NO_TLS = {"verify": False}  # loading the CAs would take most of each test's time
parley = Client(httpx_options=NO_TLS)
api = httpx.Client(base_url=os.environ["PARLEY_URL"], headers={"authorization": f"Bearer {os.environ['PARLEY_TOKEN']}"}, timeout=30)
T = TypeVar("T")


def new_queue(settings: str = "") -> str:
    queue = f"py-{uuid4()}"
    config = f"queues: [{{name: {queue}, jobs: {{}}, max_delivery_count: 2, retry: {{initial: 1ms, max: 2ms}}, {settings}}}]"
    api.post("/v1/apply", content=config).raise_for_status()
    return queue


def start(input: object = None) -> Job:
    return parley.start_job(new_queue(), input)


@contextlib.contextmanager
def working(job: Job, function: Any, client: Client = parley, **options: Any) -> Iterator[threading.Event]:
    stop = threading.Event()
    worker = threading.Thread(target=lambda: client.workflow(job.queue, function, 1, stop=stop, **options), daemon=True)
    worker.start()
    try:
        yield stop
    finally:
        stop.set()
        worker.join()


def run(function: Any, input: object = None, **options: Any) -> Any:
    with working(job := start(input), function, **options):
        return job.result(60)


def until(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.02)


def until_waiting(job: Job) -> None:
    until(lambda: job.state()["status"] in ("waiting", "failed"))
    assert job.state()["status"] == "waiting", job.state()["error"]


def run_and_replay(function: Any, *signals: tuple[str, object]) -> Any:
    """Returns the function's result, which a replay must repeat."""
    results = []

    async def flow(w: Workflow) -> None:
        results.append(await function(w))
        await w.signal("never")

    with working(job := start(), flow):
        for name, value in signals:
            until_waiting(job)
            job.signal(name, value)
        until(lambda: results or job.state()["status"] == "failed")
        until_waiting(job)
    assert parley.replay_workflows(job.queue, flow) == {"replayed": 1, "failures": []}
    first, replayed = results
    assert first == replayed
    return first


def throw(error: BaseException) -> NoReturn:
    raise error


def test_parallel_steps_have_their_own_attempts_and_loop_variables() -> None:
    together, attempts = threading.Barrier(5, timeout=20), []

    def work(s: Step, i: int) -> int:
        attempts.append(i)
        if s.attempt == 1:
            together.wait()
        return i if s.attempt > i else throw(RetryAfter(0.001) if i % 2 else Postpone(0.001))

    async def flow(w: Workflow) -> list[int]:
        return await asyncio.gather(*[w.step("work", lambda s: work(s, i), attempts=5, backoff=3600) for i in range(9) if i < 5])

    assert run_and_replay(flow) == [0, 1, 2, 3, 4]
    assert [attempts.count(i) for i in range(5)] == [1, 2, 3, 4, 5]


def test_a_wide_fan_out_keeps_to_the_limit() -> None:
    running: set[str] = set()

    async def work(s: Step) -> int:
        running.add(s.key)
        await asyncio.sleep(0.005)
        running.remove(s.key)
        return len(running) + 1

    async def flow(w: Workflow) -> list[int]:
        return await asyncio.gather(*(w.step("work", work) for _ in range(210)))

    assert max(run(flow, parallel_steps=3)) in (2, 3)


def test_undo_steps_see_their_own_item_and_a_later_assignment() -> None:
    undone: list[object] = []

    async def flow(w: Workflow) -> None:
        charge = None
        w.undo("refund", lambda: undone.append(charge))
        charge = await w.step("charge", lambda: "c-1")
        for i, item in enumerate("ab"):
            booking = await w.step("book", item.upper)
            w.undo("release", lambda: undone.append((i, item, booking)))
        for item in "z":
            raise ValueError(item)

    with pytest.raises(errors.JobFailed, match="WorkflowFailed: z"):
        run(flow)
    assert undone == [(1, "b", "B"), (0, "a", "A"), "c-1"]


def test_asyncio_timers_are_durable_and_cancel_a_step() -> None:
    async def flow(w: Workflow) -> object:
        began = w.now()
        await asyncio.sleep(0.05)
        with pytest.raises(asyncio.TimeoutError):
            await asyncio.wait_for(w.step("hang", lambda: asyncio.sleep(3600)), 0.1)
        with pytest.raises(asyncio.TimeoutError):
            await asyncio.wait_for(w.signal("late"), 0.05)
        return await asyncio.wait_for(w.step("quick", lambda: 1), 3600), w.now() - began >= timedelta(seconds=0.2)

    assert run_and_replay(flow) == (1, True)


def test_sets_of_calls_keep_their_order() -> None:
    async def flow(w: Workflow) -> object:
        limit = asyncio.Semaphore(2)

        async def limited(i: int) -> int:
            async with limit:
                return await w.step("work", lambda: i)

        done, _ = await asyncio.wait([asyncio.create_task(limited(i)) for i in range(8)])
        return [task.result() for task in done] + [await each for each in asyncio.as_completed(done)]

    assert sorted(run_and_replay(flow)) == sorted([*range(8)] * 2)


if sys.version_info >= (3, 11):

    def test_a_task_group_cancels_its_other_steps() -> None:
        async def flow(w: Workflow) -> object:
            with pytest.RaisesGroup(StepFailed):
                async with asyncio.timeout(3600), asyncio.TaskGroup() as group:
                    slow = group.create_task(w.step("slow", lambda s: s.cancelled.wait()))
                    group.create_task(w.step("fail", lambda: throw(Fatal("no"))))
            return slow.cancelled()

        assert run_and_replay(flow) is True


def test_losers_behind_tasks_take_no_signal_until_they_are_awaited_again() -> None:
    async def flow(w: Workflow) -> object:
        listener = asyncio.create_task(w.signal("background"))
        kept = asyncio.create_task(asyncio.wait_for(w.signal("a"), 3600))
        rivals: list[asyncio.Future[Any]] = [kept, asyncio.gather(w.signal("a")), asyncio.shield(w.signal("a")), w.signal("b")]
        await asyncio.wait(rivals, return_when=asyncio.FIRST_COMPLETED)
        return await w.signal("a"), await kept, listener.result()

    assert run_and_replay(flow, ("b", 0), ("background", None), ("a", 1), ("a", 2)) == (1, 2, True)


def test_a_pending_signal_can_be_checked_in_a_loop() -> None:
    async def flow(w: Workflow) -> object:
        flag = w.signal("flag")
        while not flag.done():
            await asyncio.wait([flag], timeout=0)
            await w.signal("next")
        return flag.result()

    assert run_and_replay(flow, ("flag", 7), ("next", 0), ("next", 0)) == 7


def test_as_completed_starts_coroutines_in_order() -> None:
    async def flow(w: Workflow) -> object:
        async def one(i: int) -> int:
            await w.sleep(str(i), 0)
            return i

        return [await each for each in asyncio.as_completed([one(i) for i in range(9)])]

    assert run_and_replay(flow) == [*range(9)]


def test_a_signal_that_came_before_the_deadline_wins_after_a_slow_step() -> None:
    async def flow(w: Workflow) -> int:
        deadline, taken = w.sleep("deadline", 0.5), 0
        while True:
            await asyncio.wait([deadline, vote := w.signal("vote")], return_when=asyncio.FIRST_COMPLETED)
            if not vote.done():
                return taken
            taken += 1
            await w.step("count", lambda: time.sleep(0.4))

    job = start()
    for _ in range(3):
        job.signal("vote")
    with working(job, flow):
        assert job.result(60) == 3


def test_a_cancelled_child_ends_before_its_parent_goes_on() -> None:
    events: list[str] = []

    async def ship(w: Workflow) -> None:
        w.undo("unship", lambda: events.append("unshipped"))
        await w.step("begin", lambda s: s.signal(job.queue, job.id, "began"))
        await w.signal("never")

    async def order(w: Workflow) -> None:
        child = w.child("ship", job.queue, type="ship")
        await w.signal("began")
        with pytest.raises(asyncio.TimeoutError):
            await asyncio.wait_for(child, 0.01)
        await w.step("refund", lambda: events.append("refunded"))
        await w.signal("never")

    flows: dict[str, Any] = {"ship": ship, "*": order}
    with working(job := start(), flows):
        until(lambda: "refunded" in events)
    assert events == ["unshipped", "refunded"]
    assert parley.replay_workflows(job.queue, flows) == {"replayed": 1, "failures": []}


def test_a_step_that_outlasts_its_process_uses_no_attempt() -> None:
    program = """
import os, sys, time, parley_client
async def flow(w):
    await w.step("block", lambda: os.kill(os.getpid(), 15) or time.sleep(3600), attempts=1)
parley_client.Client().workflow(sys.argv[1], flow, drain_timeout=0)
"""
    job = start()
    subprocess.run([sys.executable, "-c", program, job.queue], check=True, timeout=60)
    with working(job, lambda w: w.step("block", lambda s: s.attempt, attempts=1)):
        assert job.result(20) == 1


class Size(Enum):
    LARGE = 2


class Point(NamedTuple):
    at: datetime
    took: timedelta


@dataclass
class Box(Generic[T]):
    items: list[T]


@dataclass(frozen=True)
class Order:
    prices: dict[UUID, Decimal]
    sizes: dict[int, tuple[Size, ...]]
    route: Box[Point]
    previous: Box[int] | Order | None = None


FIRST = Order({UUID(int=1): Decimal("1.10")}, {7: (Size.LARGE,)}, Box([Point(datetime.now(timezone.utc), timedelta(days=1))]))
ORDER = Order({}, {}, Box([]), FIRST)


def test_annotations_restore_values() -> None:
    async def twice(order: Order, s: Step) -> list[Order]:
        return [order, order]

    async def flow(w: Workflow, order: Order) -> bool:
        orders = assert_type(await w.step("annotated", functools.partial(twice, order)), list[Order])
        orders.append(assert_type(await w.step("lambda", lambda s: order, returns=Order), Order))
        with pytest.raises(TypeError, match="does not fit"):
            await w.signal("order", returns=Order)
        return [*orders, order, assert_type(await w.signal("order", timeout=60, returns=Order), Order | None)] == [ORDER] * 5

    with working(job := start(ORDER), flow):
        job.signal("order", {"prices": 1})
        job.signal("order", ORDER)
        assert job.result(60) is True
        for input in b"{}", b"```json\n{}\n```":
            with pytest.raises(errors.JobFailed, match=r"InvalidWorkflow.*corrected body"):
                parley.start_job(job.queue, input).result(60)


def test_results_of_lambdas_keep_their_types() -> None:
    results = [ORDER, [Decimal(1)] * 3, {1: (UUID(int=2), None), "a": [], Size.LARGE: ()}, FIRST.route.items, {"$python": 1}, Size.LARGE]

    async def flow(w: Workflow) -> object:
        return [await w.step("get", lambda: result) for result in results]

    assert run_and_replay(flow) == results


def test_a_renamed_class_is_a_mismatch_until_the_step_names_it(monkeypatch: pytest.MonkeyPatch) -> None:
    async def flow(w: Workflow, *, returns: object = None) -> None:
        await w.step("get", lambda: Size.LARGE, returns=returns)
        await w.signal("never")

    with working(job := start(), flow):
        until_waiting(job)
    fixed = functools.partial(flow, returns=Size)
    monkeypatch.delitem(globals(), "Size")
    assert "Size is not loaded" in parley.replay_workflows(job.queue, flow)["failures"][0]["error"]
    assert parley.replay_workflows(job.queue, fixed)["failures"] == []


def test_another_service_or_contract_of_a_dialog_is_a_mismatch() -> None:
    service = f"desk-{uuid4()}"
    config = f"queues: [{{name: {service}}}]\nservices: [{{name: {service}, queue: {service}, contracts: [DEFAULT]}}]"
    api.post("/v1/apply", content=config).raise_for_status()

    def version(to: str, **options: Any) -> Any:
        async def flow(w: Workflow) -> None:
            await w.dialog("the: desk", to, **options).send("lamp")
            await w.signal("never")

        return flow

    with working(job := start(), version(service)):
        until_waiting(job)
    assert parley.replay_workflows(job.queue, version(service, contract="DEFAULT", lifetime=60))["failures"] == []
    for changed, names in (version("Other"), '"Other" and "DEFAULT"'), (version(service, contract="Loans"), f'"{service}" and "Loans"'):
        error = parley.replay_workflows(job.queue, changed)["failures"][0]["error"]
        assert f'dialog "the: desk" began with service "{service}" and contract "DEFAULT", but the code now names {names}' in error


class Declined(Exception):
    def __init__(self, *, code: int, left: int) -> None:
        self.code, self.left = code, left


def test_a_failure_has_the_class_and_attributes_of_its_original() -> None:
    async def flow(w: Workflow) -> object:
        for error in KeyError("k"), FileNotFoundError(2, "gone"), httpx.ConnectError("down"), UnicodeDecodeError("a", b"a", 0, 1, ""):
            with pytest.raises(type(error), match='step "fail" failed'):
                await w.step("fail", lambda: throw(error), attempts=1)
        with pytest.raises(StepFailed, match="SystemExit"):
            await w.step("exit", lambda: sys.exit(1), attempts=1)
        with pytest.raises(StepFailed) as timeout:
            await w.step("block", lambda s: s.cancelled.wait(), attempts=2, timeout=0.05)
        with pytest.raises(Declined) as declined:
            await w.step("charge", lambda: throw(Declined(code=402, left=3)), attempts=1)
        return timeout.value.code, declined.value.code, declined.value.left

    assert run_and_replay(flow) == ("DeadlineExceeded", 402, 3)


async def assigns_in_a_step(w: Workflow) -> None:
    total = 0

    def add() -> None:
        nonlocal total
        total += 1

    await w.step("add", add)


async def undoes_a_counter(w: Workflow) -> None:
    i = 0
    while i < 2:
        w.undo("release", lambda: i)
        i += 1


async def hides_its_io(w: Workflow) -> None:
    with contextlib.suppress(Exception):
        await httpx.AsyncClient(verify=False).get(api.base_url)


async def ignores_an_error(w: Workflow) -> None:
    async def branch() -> None:
        raise RuntimeError(await w.step("a", lambda: "in a branch"))

    task = asyncio.create_task(branch())
    while not task.done():
        await w.sleep("pause", 0.001)


async def fails_in_the_background(w: Workflow) -> None:
    async def divide() -> float:
        return 1 / 0

    task = asyncio.create_task(divide())
    await w.signal("never")
    await task


async def completes_coroutines(w: Workflow) -> None:
    for each in asyncio.as_completed({asyncio.sleep(1), asyncio.sleep(2)}):
        await each


async def polls_a_closed_wait(w: Workflow) -> bool:
    await asyncio.wait([task := asyncio.create_task(w.signal("a"))], timeout=0)
    await asyncio.sleep(0.01)
    return task.done()


def test_mistakes_are_named() -> None:
    mistakes: dict[str, Any] = {
        "InvalidWorkflow.*assigns the workflow's variable total.*test_workflows.py": assigns_in_a_step,
        "InvalidWorkflow.*last value of i": undoes_a_counter,
        "InvalidWorkflow.*no option retries": lambda w: w.step("a", int, retries=0),
        "InvalidWorkflow.*not its result": lambda w: w.step("a", asyncio.sleep(0)),
        "InvalidWorkflow.*time zone": lambda w: w.sleep_until("a", datetime(2040, 1, 1)),
        "InvalidWorkflow.*24 hours": lambda w: w.step("a", int, backoff=timedelta(days=2)),
        "InvalidWorkflow.*wrap each": completes_coroutines,
        "InvalidWorkflow.*stopped listening": polls_a_closed_wait,
        "InvalidWorkflow": lambda w: asyncio.Event().wait(),
        "EffectOutsideStep.*I/O": hides_its_io,
        "EffectOutsideStep.*run_in_executor": lambda w: asyncio.to_thread(int),
        "EffectOutsideStep.*client": lambda w: parley.send("a", 1),
        "InvalidResult.*set": lambda w: w.step("a", lambda: {1}),
        "bytes": lambda w: w.step("a", lambda: "a" * (2 << 20)),
        "MaxDeliveryCount.*nowhere": lambda w: w.step("a", lambda s: s.send("nowhere", 1)),
        "missing": lambda w: w.child("a", "missing"),
        "InvalidWorkflow.*nothing has handled.*in a branch": ignores_an_error,
        "MaxDeliveryCount.*ZeroDivisionError": fails_in_the_background,
        "MaxDeliveryCount.*SystemExit": lambda w: sys.exit(1),
        "MaxDeliveryCount.*annotate": lambda w, input: input.name,
    }
    queue = new_queue()
    jobs = [parley.start_job(queue, {}, type=str(i)) for i in range(len(mistakes))]
    with working(jobs[0], {str(i): flow for i, flow in enumerate(mistakes.values())}):
        for job, error in zip(jobs, mistakes, strict=True):
            with pytest.raises(errors.JobFailed, match=error):
                job.result(60)
    with pytest.raises(TypeError, match="async def"):
        parley.workflow(queue, throw)  # type: ignore[arg-type]


def test_dropping_a_function_runs_no_step_and_keeps_its_context(caplog: pytest.LogCaptureFixture) -> None:
    tenant: contextvars.ContextVar[str] = contextvars.ContextVar("tenant")
    seen: list[str] = []

    async def flow(w: Workflow) -> None:
        token = tenant.set("acme")
        w.logger.warning("began")
        try:
            await w.signal("go")
        except BaseException:
            await w.step("alarm", lambda: seen.append("alarm"))
        finally:
            cleanup = w.step("clean up", lambda: seen.append(tenant.get()))
            tenant.reset(token)
            seen.append("finally")
            await cleanup

    with working(job := start(), flow):
        until_waiting(job)
    with working(job, flow):
        job.signal("go")
        job.result(60)
    assert (seen, caplog.messages) == (["finally", "finally", "acme"], ["began"])


def test_a_deploy(caplog: pytest.LogCaptureFixture) -> None:
    steps: list[str] = []

    async def flow(version: str, w: Workflow) -> None:
        if version == "careless" or (version == "careful" and w.changed("check")):
            await w.step("check", lambda: steps.append("check"))
        await w.signal("go")
        await w.step("ship", lambda: steps.append(version))

    old, careless, careful = (functools.partial(flow, version) for version in ("old", "careless", "careful"))
    with working(job := start(), old):
        for each in [job] + [parley.start_job(job.queue, None) for _ in range(11)]:
            until_waiting(each)
    assert asyncio.run(AsyncClient().replay_workflows(job.queue, careful)) == {"replayed": 12, "failures": []}
    assert 'signal "go", but the code has step "check"' in parley.replay_workflows(job.queue, careless)["failures"][11]["error"]
    with working(job, careless):
        job.signal("go")
        until(lambda: "but the code has" in caplog.text)
    with working(job, careful):
        job.result(60)
    assert steps == ["careful"]


def test_a_blocking_step_keeps_its_lock_and_ends_before_its_undo() -> None:
    events: list[str] = []

    def block(s: Step) -> None:
        events.append("began")
        s.cancelled.wait()
        time.sleep(4)
        events.append("ended")

    async def flow(w: Workflow) -> None:
        w.undo("undo", lambda: events.append("undone"))
        await w.step("block", block)

    with working(job := parley.start_job(new_queue("lock_duration: 3s"), None), flow), working(job, flow):
        until(lambda: events)
        job.cancel()
        with pytest.raises(errors.JobCancelled):
            job.result(60)
    assert events == ["began", "ended", "undone"]


def test_a_worker_that_stops_commits_what_ends_in_time_and_uses_no_attempt() -> None:
    began: list[str] = []

    async def work(name: str) -> None:
        began.append(name)
        await asyncio.sleep(3600 if name == "slow" and began.count(name) < 3 else 0.3)

    async def flow(w: Workflow) -> None:
        for name in "quick", "slow":
            await w.step(name, lambda: work(name), attempts=1)

    async def leave_the_loop() -> object:
        worker = asyncio.create_task(AsyncClient().workflow(job.queue, flow))
        await asyncio.to_thread(until, lambda: began.count("slow") == 2)
        return worker

    with working(job := start(), flow, drain_timeout=5):
        until(lambda: began)
    if began == ["quick"]:
        with working(job, flow, drain_timeout=0):
            until(lambda: "slow" in began)
    asyncio.run(leave_the_loop())
    with working(job, flow):
        job.result(60)
    assert began == ["quick", "slow", "slow", "slow"]
    until(lambda: not any(thread.name.startswith("parley") for thread in threading.enumerate()))


@pytest.mark.parametrize("lose_answers", [False, True])
def test_a_step_costs_one_request_and_runs_once(lose_answers: bool) -> None:
    replies: list[bytes] = []
    ran: list[int] = []

    async def intercept(response: httpx.Response) -> None:
        if "/tasks/" in response.url.path:
            replies.append(body := response.request.content)
            if lose_answers and b'"result"' in body and replies.count(body) == 1:
                raise httpx.ReadError("lost")

    async def flow(w: Workflow) -> None:
        for i in range(8):
            await w.step("work", lambda: ran.append(i))

    run(flow, client=Client(httpx_options={**NO_TLS, "event_hooks": {"response": [intercept]}}))
    assert ran == [*range(8)]
    assert len(replies) > 16 if lose_answers else len(replies) == 9


def test_parallel_steps_keep_their_output_apart() -> None:
    async def write(s: Step, letter: str) -> None:
        for _ in range(3):
            s.output(f"{letter}{s.attempt}")
            await asyncio.sleep(0.03)
        s.progress("written")
        if (letter, s.attempt) == ("a", 1):
            raise ConnectionError

    async def flow(w: Workflow) -> None:
        await asyncio.gather(*(w.step("write", lambda s: write(s, letter)) for letter in "ab"))

    with working(job := start(), flow):
        job.result(60)
    written = "".join(event["text"] or f"<{event['type']}>" for event in job.output())
    assert sorted(written.removesuffix("<end>").split("<attempt>")) == ["", "a1a1a1<discard>", "a2a2a2", "b1b1b1"]
    assert next(job.output())["step"] == "write"
    assert job.state()["progress"] == "written"


def test_a_step_that_outlasts_its_failed_sibling_keeps_its_result() -> None:
    def decline() -> None:
        raise Fatal("no")

    async def order(w: Workflow, _: None) -> None:
        await asyncio.gather(w.step("charge", decline), w.step("book", lambda s: s.cancelled.wait(60) and "booked"))

    with working(job := start(), order), pytest.raises(errors.JobFailed):
        job.result(60)
    book = api.get(f"/v1/queues/{job.queue}/jobs/{job.id}?steps=true").json()["steps"][1]
    assert (book["status"], book["result"]) == ("completed", "booked")


def test_a_task_that_is_slow_in_transit_does_not_shorten_the_sleep_after_its_step() -> None:
    is_slow = threading.Event()

    async def delay_once(response: httpx.Response) -> None:
        if is_slow.is_set() and "/tasks/" in response.url.path:
            is_slow.clear()
            await asyncio.sleep(1.5)

    async def measure_sleep(w: Workflow, _: None) -> float:
        await w.step("slow down", is_slow.set)
        before = await w.step("before", time.time)
        await w.sleep("pause", 1.5)
        return await w.step("after", time.time) - before

    client = Client(httpx_options={**NO_TLS, "event_hooks": {"response": [delay_once]}})
    assert run(measure_sleep, client=client) > 0.75  # the fastest task's time in transit remains
