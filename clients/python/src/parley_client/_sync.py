import concurrent.futures
import contextlib
import threading
import time
from collections.abc import Generator, Iterable, Mapping
from typing import Any, Literal, cast
from uuid import UUID

from typing_extensions import Self, Unpack

from . import _calls, _wire, errors
from ._exceptions import ParleyError
from ._handlers import Handlers
from ._json import JsonDefault
from ._outgoing import BatchMessage, JobOptions, MessageOptions, Properties
from ._output import OutputReader
from ._runners import ThreadRunner
from ._signals import drain_on_signals
from ._time import Duration
from ._transport import Transport
from ._worker import MessageWorker, Worker
from ._workflow.definitions import Definitions, Functions, ReplayReport
from ._workflow.worker import WorkflowWorker


class Job(_calls.JobHandle):
    """A handle of one job."""

    def __init__(self, transport: Transport, queue: str, id: str | UUID, uid: str | None, duplicate: bool = False) -> None:
        super().__init__(queue, id, uid, duplicate)
        self._transport = transport

    def state(self) -> _wire.Job:
        return self._seen(self._transport.retrying(self._call("GET")))

    def result(self, timeout: Duration | None = None) -> Any:
        """Waits for the job's end, through outages. It raises JobFailed, JobCancelled or JobTimeout, which does not stop the job."""
        waiting = _calls.JobWait(self, timeout)
        self._identify()
        while True:
            call, wait = waiting.poll()
            try:
                if _calls.has_ended(state := self._transport.once(call, wait + self._transport.settings.attempt_timeout)):
                    return _calls.result_of(state)
            except ParleyError as error:
                if not _calls.is_transient(error):
                    raise
            time.sleep(waiting.pause())

    def watch(self) -> Generator[_wire.Job, None, None]:
        """Yields the job, and then each change of its status or progress, until it ends. It reconnects after an outage."""
        self._identify()
        events = _calls.JobEvents()
        while True:
            try:
                with contextlib.closing(self._transport.stream(self._call("GET", "/stream"))) as chunks:
                    for chunk in chunks:
                        for state in events.feed(chunk):
                            yield state
                            if _calls.has_ended(state):
                                return
            except ParleyError as error:
                if not _calls.is_transient(error):
                    raise
            time.sleep(events.pause_before_reconnect())

    def output(self, *, after: str = "", follow: bool = True) -> Generator[_wire.JobOutput, None, None]:
        """Yields the events of the job's output, from the start or after a position, until the job ends. It resumes after an outage."""
        reader = OutputReader(self, after, follow)
        yield from reader.events(self._transport.retrying(reader.poll(0)))
        while not reader.is_done:
            time.sleep(reader.pause())
            try:
                yield from reader.events(self._transport.once(reader.poll(), _calls.LONG_POLL + self._transport.settings.attempt_timeout))
            except ParleyError as error:
                if not _calls.is_transient(error):
                    raise

    def signal(self, name: str, value: object = None, *, idempotency_key: str | None = None) -> _wire.Job:
        """Sends a workflow a named signal, with a JSON value or without one. Retries deliver it once."""
        return self._seen(self._transport.retrying(self._signal_call(name, value, idempotency_key, self._transport.settings.json_default)))

    def cancel(self) -> _wire.Job:
        """Cancels the job. The state has is_cancelling if its handler has not stopped within 3 s."""
        self._identify()  # or a retry could cancel the next job with this id
        return self._seen(self._transport.retrying(self._call("POST", "/cancel")))

    def _identify(self) -> None:
        """Fails within the client's timeout, so that a wrong URL is not taken for an outage."""
        if not self.uid:
            self.state()


class Client:
    """A client of one Parley namespace. Threads may share it, and it survives a fork.

    url and token default to PARLEY_URL and PARLEY_TOKEN. A call is retried for timeout seconds, and one attempt gets a third of that.
    httpx_options, such as verify or proxy, go to both httpx.Client and httpx.AsyncClient.
    json_default converts values that JSON lacks, like the argument default of json.dumps.
    """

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
        self._transport = Transport(self._settings)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Closes the connections. A later call opens new ones."""
        self._transport.close()

    def send(self, queue: str, body: object, *, idempotency_key: str | None = None, **options: Unpack[MessageOptions]) -> _wire.Receipt:
        """Sends bytes, a str or a JSON value to a queue or a topic, and returns once the message is stored.

        Sends with one idempotency_key store one message. By default the key covers only this call's retries.
        """
        return cast(_wire.Receipt, self._transport.retrying(self._settings.send(queue, [(body, options)], idempotency_key))["receipts"][0])

    def send_batch(self, queue: str, messages: Iterable[BatchMessage], *, idempotency_key: str | None = None) -> list[_wire.Receipt]:
        """Sends up to 1,000 messages in order, all or none."""
        batch = _calls.split_batch(messages)
        return self._transport.retrying(self._settings.send(queue, batch, idempotency_key))["receipts"] if batch else []

    def start_job(self, queue: str, body: object, *, idempotency_key: str | None = None, **options: Unpack[JobOptions]) -> Job:
        """Starts a job. If an unfinished job has the id, it returns that one, with duplicate set."""
        started: _wire.Job = self._transport.retrying(self._settings.start_job(queue, body, options, idempotency_key))
        return Job(self._transport, queue, started["id"], started["uid"], started.get("duplicate", False))

    def start_and_signal_job(
        self,
        queue: str,
        body: object,
        name: str,
        value: object = None,
        *,
        idempotency_key: str | None = None,
        **options: Unpack[JobOptions],
    ) -> Job:
        """Starts a job unless an unfinished one has the id, and signals the job with that id, in one atomic step."""
        call = self._settings.start_and_signal_job(queue, body, name, value, options, idempotency_key)
        job: _wire.Job = self._transport.retrying(call)
        return Job(self._transport, queue, job["id"], job["uid"], job.get("duplicate", False))

    def job(self, queue: str, id: str | UUID, uid: str | None = None) -> Job:
        """Names a job that was started elsewhere. Without uid it is the id's oldest unfinished job, or else its latest."""
        return Job(self._transport, queue, id, uid)

    def set_schedule(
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
        return cast(_wire.Schedule, self._transport.retrying(call))

    def cancel_scheduled(self, queue: str, sequence_number: int | _wire.Receipt) -> None:
        """Cancels a delayed message by its receipt or its number. Raises MessageNotFound if that is due, cancelled or another token's."""
        self._transport.retrying(_calls.cancel_scheduled(queue, sequence_number))

    def delete_schedule(self, name: str) -> None:
        """Deletes a schedule, if it exists."""
        with contextlib.suppress(errors.MessagingEntityNotFound):
            self._transport.retrying(_calls.delete_schedule(name))

    def work(
        self,
        queue: str,
        handler: Handlers[object],
        concurrency: int = 1,
        *,
        drain_timeout: Duration = 25,
        handle_signals: bool = True,
        stop: threading.Event | None = None,
    ) -> None:
        """Handles messages in up to concurrency threads, until SIGTERM, SIGINT or stop. Then running handlers get drain_timeout to finish.

        A handler that returns completes its message, and the value is a job's result. One that raises abandons it for a retry, unless it
        raises DeadLetter or Postpone. work itself raises only if it cannot go on, as when its token is revoked.

        handler may be a dict by message type, with "*" for the rest. A message that has no handler is left to other workers.
        """
        runner = ThreadRunner(handler)
        worker = MessageWorker(self._settings, queue, runner.run, concurrency, drain_timeout)
        with contextlib.closing(runner):
            _serve(worker, handle_signals, stop)

    def workflow(
        self,
        queue: str,
        function: Functions,
        concurrency: int = 10,
        *,
        parallel_steps: int = 10,
        mismatch_grace: Duration = 900,
        drain_timeout: Duration = 25,
        handle_signals: bool = True,
        stop: threading.Event | None = None,
    ) -> None:
        """Runs the queue's jobs as workflows, and stops as work does. function is an async def, or a dict of them by message type.

        Up to concurrency jobs run at once, each with up to parallel_steps steps. A job whose journal does not match this code is left to
        other workers for mismatch_grace, and then dead-lettered. Async steps share an event loop in a thread of its own.
        """
        worker = WorkflowWorker(self._settings, queue, function, concurrency, parallel_steps, mismatch_grace, drain_timeout, None)
        _serve(worker, handle_signals, stop)

    def replay_workflows(self, queue: str, function: Functions) -> ReplayReport:
        """Replays the queue's unfinished workflows against this code, to check it before a deploy. It runs no step, and changes nothing."""
        definitions, cursor = Definitions(function, self._settings.json_default), ""
        report: ReplayReport = {"replayed": 0, "failures": []}
        while True:
            page = self._transport.retrying(_calls.histories(queue, cursor))
            with concurrent.futures.ThreadPoolExecutor(1) as thread:
                thread.submit(definitions.replay, page, report).result()
            if not (cursor := page.get("next")):
                return report


def _serve(worker: Worker, handle_signals: bool, stop: threading.Event | None) -> None:
    with drain_on_signals(worker, handle_signals):
        worker.start()
        try:
            # Python runs signal handlers only in the main thread, and a signal that another thread got does not wake it.
            while not concurrent.futures.wait([worker.done], 0.1).done and not (stop and stop.is_set()):
                pass
        finally:
            worker.drain()
            worker.done.result()
