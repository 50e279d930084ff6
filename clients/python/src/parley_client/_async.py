import asyncio
import contextlib
from collections.abc import AsyncGenerator, Awaitable, Iterable, Mapping
from typing import Any, Literal, cast
from uuid import UUID

from typing_extensions import Self, Unpack

from . import _calls, _wire, errors
from ._exceptions import ParleyError
from ._handlers import Handlers
from ._json import JsonDefault
from ._outgoing import BatchMessage, JobOptions, MessageOptions, Properties
from ._output import OutputReader
from ._runners import TaskRunner
from ._signals import drain_on_signals
from ._time import Duration
from ._transport import AsyncTransport
from ._worker import MessageWorker, Worker
from ._workflow.definitions import Definitions, Functions, ReplayReport
from ._workflow.worker import WorkflowWorker


class AsyncJob(_calls.JobHandle):
    """A handle of one job."""

    def __init__(self, transport: AsyncTransport, queue: str, id: str | UUID, uid: str | None, duplicate: bool = False) -> None:
        super().__init__(queue, id, uid, duplicate)
        self._transport = transport

    async def state(self) -> _wire.Job:
        return self._seen(await self._transport.retrying(self._call("GET")))

    async def result(self, timeout: Duration | None = None) -> Any:
        """Waits for the job's end, through outages. It raises JobFailed, JobCancelled or JobTimeout, which does not stop the job."""
        waiting = _calls.JobWait(self, timeout)
        await self._identify()
        while True:
            call, wait = waiting.poll()
            try:
                if _calls.has_ended(state := await self._transport.once(call, wait + self._transport.settings.attempt_timeout)):
                    return _calls.result_of(state)
            except ParleyError as error:
                if not _calls.is_transient(error):
                    raise
            await asyncio.sleep(waiting.pause())

    async def watch(self) -> AsyncGenerator[_wire.Job, None]:
        """Yields the job, and then each change of its status or progress, until it ends. It reconnects after an outage."""
        await self._identify()
        events = _calls.JobEvents()
        while True:
            try:
                async with contextlib.aclosing(self._transport.stream(self._call("GET", "/stream"))) as chunks:
                    async for chunk in chunks:
                        for state in events.feed(chunk):
                            yield state
                            if _calls.has_ended(state):
                                return
            except ParleyError as error:
                if not _calls.is_transient(error):
                    raise
            await asyncio.sleep(events.pause_before_reconnect())

    async def output(self, *, after: str = "", follow: bool = True) -> AsyncGenerator[_wire.JobOutput, None]:
        """Yields the events of the job's output, from the start or after a position, until the job ends. It resumes after an outage."""
        reader = OutputReader(self, after, follow)
        for event in reader.events(await self._transport.retrying(reader.poll(0))):
            yield event
        while not reader.is_done:
            await asyncio.sleep(reader.pause())
            try:
                page = await self._transport.once(reader.poll(), _calls.LONG_POLL + self._transport.settings.attempt_timeout)
                for event in reader.events(page):
                    yield event
            except ParleyError as error:
                if not _calls.is_transient(error):
                    raise

    async def signal(self, name: str, value: object = None, *, idempotency_key: str | None = None) -> _wire.Job:
        """Sends a workflow a named signal, with a JSON value or without one. Retries deliver it once."""
        return self._seen(
            await self._transport.retrying(self._signal_call(name, value, idempotency_key, self._transport.settings.json_default))
        )

    async def cancel(self) -> _wire.Job:
        """Cancels the job. The state has is_cancelling if its handler has not stopped within 3 s."""
        await self._identify()  # or a retry could cancel the next job with this id
        return self._seen(await self._transport.retrying(self._call("POST", "/cancel")))

    async def _identify(self) -> None:
        """Fails within the client's timeout, so that a wrong URL is not taken for an outage."""
        if not self.uid:
            await self.state()


class AsyncClient:
    """Client for asyncio, with the same arguments. Several event loops may share it."""

    def __init__(
        self,
        url: str | None = None,
        token: str | None = None,
        *,
        timeout: Duration = 30,
        httpx_options: Mapping[str, Any] | None = None,
        json_default: JsonDefault = None,
    ) -> None:
        self._settings = _calls.Settings(url, token, timeout, httpx_options, json_default)
        self._transport = AsyncTransport(self._settings)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Closes the connections. A later call opens new ones."""
        await self._transport.close()

    async def send(
        self, queue: str, body: object, *, idempotency_key: str | None = None, **options: Unpack[MessageOptions]
    ) -> _wire.Receipt:
        """Sends bytes, a str or a JSON value to a queue or a topic, and returns once the message is stored.

        Sends with one idempotency_key store one message. By default the key covers only this call's retries.
        """
        return cast(
            _wire.Receipt, (await self._transport.retrying(self._settings.send(queue, [(body, options)], idempotency_key)))["receipts"][0]
        )

    async def send_batch(self, queue: str, messages: Iterable[BatchMessage], *, idempotency_key: str | None = None) -> list[_wire.Receipt]:
        """Sends up to 1,000 messages in order, all or none."""
        batch = _calls.split_batch(messages)
        return (await self._transport.retrying(self._settings.send(queue, batch, idempotency_key)))["receipts"] if batch else []

    async def start_job(self, queue: str, body: object, *, idempotency_key: str | None = None, **options: Unpack[JobOptions]) -> AsyncJob:
        """Starts a job. If an unfinished job has the id, it returns that one, with duplicate set."""
        started: _wire.Job = await self._transport.retrying(self._settings.start_job(queue, body, options, idempotency_key))
        return AsyncJob(self._transport, queue, started["id"], started["uid"], started.get("duplicate", False))

    async def start_and_signal_job(
        self,
        queue: str,
        body: object,
        name: str,
        value: object = None,
        *,
        idempotency_key: str | None = None,
        **options: Unpack[JobOptions],
    ) -> AsyncJob:
        """Starts a job unless an unfinished one has the id, and signals the job with that id, in one atomic step."""
        call = self._settings.start_and_signal_job(queue, body, name, value, options, idempotency_key)
        job: _wire.Job = await self._transport.retrying(call)
        return AsyncJob(self._transport, queue, job["id"], job["uid"], job.get("duplicate", False))

    def job(self, queue: str, id: str | UUID, uid: str | None = None) -> AsyncJob:
        """Names a job that was started elsewhere. Without uid it is the id's oldest unfinished job, or else its latest."""
        return AsyncJob(self._transport, queue, id, uid)

    async def set_schedule(
        self,
        name: str,
        queue: str,
        body: object,
        *,
        cron: str,
        time_zone: str = "",
        overlap: Literal["allow", "skip"] | None = None,
        type: str = "",
        properties: Properties | None = None,
    ) -> _wire.Schedule:
        """Creates or replaces a schedule that sends the body, as JSON. It needs a manage token."""
        call = _calls.set_schedule(name, queue, body, cron, time_zone, overlap, type, properties, self._settings.json_default)
        return cast(_wire.Schedule, await self._transport.retrying(call))

    async def cancel_scheduled(self, queue: str, sequence_number: int | _wire.Receipt) -> None:
        """Cancels a delayed message by its receipt or its number. Raises MessageNotFound if that is due, cancelled or another token's."""
        await self._transport.retrying(_calls.cancel_scheduled(queue, sequence_number))

    async def delete_schedule(self, name: str) -> None:
        """Deletes a schedule, if it exists."""
        with contextlib.suppress(errors.MessagingEntityNotFound):
            await self._transport.retrying(_calls.delete_schedule(name))

    async def work(
        self,
        queue: str,
        handler: Handlers[Awaitable[object]],
        concurrency: int = 1,
        *,
        drain_timeout: Duration = 25,
        handle_signals: bool = True,
    ) -> None:
        """Handles messages in up to concurrency tasks, until SIGTERM, SIGINT or its own cancellation. Otherwise it is like Client.work."""
        runner = TaskRunner(handler, handle_signals)
        worker = MessageWorker(self._settings, queue, runner.run, concurrency, drain_timeout)
        await _serve(worker, handle_signals, runner)

    async def workflow(
        self,
        queue: str,
        function: Functions,
        concurrency: int = 10,
        *,
        parallel_steps: int = 10,
        mismatch_grace: Duration = 900,
        drain_timeout: Duration = 25,
        handle_signals: bool = True,
    ) -> None:
        """Like Client.workflow, until SIGTERM, SIGINT or its own cancellation. Async steps run on the caller's event loop."""
        loop = asyncio.get_running_loop()
        worker = WorkflowWorker(self._settings, queue, function, concurrency, parallel_steps, mismatch_grace, drain_timeout, loop)
        await _serve(worker, handle_signals)

    async def replay_workflows(self, queue: str, function: Functions) -> ReplayReport:
        """Replays the queue's unfinished workflows against this code, to check it before a deploy. It runs no step, and changes nothing."""
        definitions, cursor = Definitions(function, self._settings.json_default), ""
        report: ReplayReport = {"replayed": 0, "failures": []}
        while True:
            page = await self._transport.retrying(_calls.histories(queue, cursor))
            await asyncio.to_thread(definitions.replay, page, report)
            if not (cursor := page.get("next")):
                return report


async def _serve(worker: Worker, handle_signals: bool, runner: TaskRunner | None = None) -> None:
    done = asyncio.wrap_future(worker.done)
    with drain_on_signals(worker, handle_signals):
        worker.start()
        try:
            await asyncio.shield(done)
        except asyncio.CancelledError:
            if runner:
                runner.is_cancelled = True
            worker.drain()
            await asyncio.shield(done)
            raise
        finally:
            worker.drain(impatiently=True)  # after a second cancellation
