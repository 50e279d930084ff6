"""The tasks and replies of one job under one lock. It runs on the worker's own event loop, and the function in a thread."""

import asyncio
import itertools
import json
import time
from typing import TYPE_CHECKING

from .. import _wire, errors
from .._calls import Call, is_transient, segment
from .._exceptions import ParleyError
from .._locks import Changes, Lock, clip, log
from .._time import backoff
from .._worker import at_most
from .attempt import StepAttempt
from .failures import with_discarded
from .run import Run
from .step import Step

if TYPE_CHECKING:
    from .worker import WorkflowWorker

_MAX_CALLS = 200
_MAX_CALL_CHARACTERS = 512 << 10
_MAX_LOST = 2000
_MAX_REJECTIONS = 5
_SKIPPED: _wire.TaskFailure = {"kind": "skipped"}
_CANCELLED: _wire.TaskFailure = {"kind": "fatal", "message": "the workflow's function has cancelled the step"}

_Key = tuple[int, int]  # call and attempt


class Delivery:
    def __init__(self, worker: "WorkflowWorker", job: _wire.Task, lock: Lock, run: Run | None) -> None:
        self.run = run
        self._worker = worker
        self._job = self._task = job
        self._lock = lock
        self._changes = Changes()
        self._running: dict[_Key, tuple[StepAttempt, asyncio.Task[None]]] = {}
        self._results: dict[_Key, _wire.TaskResult] = {}
        self._output_owner: _Key | None = None
        self._is_over = False
        self._offered_call = 0  # the first of the last reply; a cancelled job's calls are never confirmed
        self._rejections = 0  # at _rejected_stamp
        self._rejected_stamp = ""
        self._imposed_failure: _wire.TaskFailure | None = None
        worker.clock.observe(job["time"])
        lock.on_interrupt = self._interrupted

    async def work(self) -> bool:
        """Returns whether the host has ended the lock. Otherwise the delivery was interrupted."""
        try:
            while True:
                run = await self._catch_up()
                if self._task.get("done"):
                    return True
                if run and not self._lock.interrupted.is_set():
                    self._start_steps(run)
                    await self._until_reply_is_due(run)
                    await self._flush_progress()
                if self._lock.interrupted.is_set():
                    return False
                await self._exchange(await self._reply(run) if run else {"stamp": self.run.stamp if self.run else ""})
        finally:
            self._interrupted()

    async def steps_ended(self) -> None:
        await self._changes.until(lambda: not self._running)

    def drop_run(self) -> None:
        if self.run:
            self._worker.lanes.drop(self.run)
        self.run = None

    def _interrupted(self) -> None:
        self._is_over = True
        for attempt, _ in self._running.values():
            attempt.abort(_SKIPPED)
        self._changes.notify()

    async def _catch_up(self) -> Run | None:
        """Returns None if the task's events do not continue the function."""
        task = self._task
        if "since" not in task:
            self.drop_run()
            if "stamp" in task and not task.get("done"):
                self.run = self._worker.definitions.new_run(self._job)
                self.run.broker_time = self._worker.clock.now
        run = self.run
        if not run or run.stamp != task.get("since", ""):
            return None
        if all(event["type"] == "call" for event in task.get("events", [])):
            run.advance(task)  # none of the user's code runs
        else:
            await self._worker.lanes.call(run, lambda: run.advance(task))
        if self._imposed_failure:
            run.fail(self._imposed_failure)
        return run

    def _start_steps(self, run: Run) -> None:
        listed = {(step["call"], step["attempt"]): step for step in self._task.get("steps", [])}
        self._results = {key: result for key, result in self._results.items() if key in listed}
        if self._output_owner and self._output_owner not in listed:
            self._output_owner = None
            self._changes.notify()
        for key, given in listed.items():
            stop = _SKIPPED if self._task.get("stop") else _CANCELLED if run.has_cancelled(given["call"]) else None
            if key in self._running and stop:
                self._running[key][0].abort(stop, keeps_result=stop is _SKIPPED)
            if key in self._running or key in self._results:
                continue
            result: _wire.TaskResult = {"call": given["call"], "attempt": given["attempt"], "time": self._worker.clock.now()}
            if stop or run.failure:
                self._results[key] = {**result, "failure": stop or _SKIPPED}
                continue
            step = Step(given, self._lock, self._worker.open_output(self._lock), run.json_default)
            step._output.step = run.bodies[given["call"]].name
            job = self._job.copy()
            if "traceparent" in given:
                job["traceparent"] = given["traceparent"]
            attempt = StepAttempt(self._worker.executors, job, run.bodies[given["call"]], step, lambda: self._worker.is_stopping)
            self._running[key] = attempt, asyncio.create_task(self._run_step(key, attempt, result))

    async def _run_step(self, key: _Key, attempt: StepAttempt, result: _wire.TaskResult) -> None:
        output = attempt.step._output
        output.turn = lambda: self._take_output(key)
        await attempt.run(result)
        await output.flush()
        if self._output_owner == key:
            result["output"] = output.sequence
            if output.failure and "failure" not in result:
                _fail(result, {"kind": "error", "message": clip(f"the job's output was not stored: {output.failure}")})
        result["time"] = self._worker.clock.now()
        self._results[key] = result
        del self._running[key]
        self._changes.notify()

    async def _take_output(self, key: _Key) -> None:
        """A job has one open output, so parallel steps take turns, each until its result is stored."""
        await self._changes.until(lambda: self._output_owner in (None, key) or self._is_over)
        if self._is_over:
            raise errors.MessageLockLost("the delivery has ended")
        self._output_owner = key

    async def _until_reply_is_due(self, run: Run) -> None:
        if not run.failure and next(iter(run.unconfirmed), 0) > self._offered_call:
            return

        def is_due() -> object:
            return self._results or not self._running or self._lock.interrupted.is_set()

        if (reply_after := self._task.get("reply_after")) is None:
            await self._changes.until(is_due)
        elif reply_after > 0:
            await at_most(reply_after / 1000, self._changes.until(is_due))

    async def _flush_progress(self) -> None:
        """The reply may end the lock."""
        if not self._running and self._lock.progress != self._lock.stored_progress:
            await self._worker.locks.confirm([self._lock])

    async def _reply(self, run: Run) -> _wire.TaskReply:
        reply: _wire.TaskReply = {"stamp": run.stamp}
        has_new_calls = not run.failure and next(iter(run.unconfirmed), 0) > self._offered_call
        if self._results and not has_new_calls:
            result = reply["result"] = next(iter(self._results.values())).copy()
            may_feed = self._task.get("may_feed") and run.stamp != self._rejected_stamp
            if may_feed and "failure" not in result and not run.failure and not run.unconfirmed:
                event: _wire.TaskEvent = {"type": "resolved", "call": result["call"], "time": result["time"], "data": result["data"]}
                await self._worker.lanes.call(run, lambda: run.feed(event))
                result["fed"] = True
        if run.failure:
            reply["failure"] = run.failure.copy()
            if run.failure["kind"] == "mismatch":
                reply["failure"]["delay"] = self._worker.mismatch_grace
            return reply
        calls = list(itertools.islice(run.unconfirmed.values(), _MAX_CALLS))
        # Options weigh more, because the API also limits the number of JSON values.
        sizes = itertools.accumulate(len(call.get("data", "")) + 20 * len(str(call.get("options", ""))) for call in calls)
        reply["calls"] = calls[: max(sum(size <= _MAX_CALL_CHARACTERS for size in sizes), 1)]
        reply["more"] = len(reply["calls"]) < len(run.unconfirmed)
        reply["lost"] = run.lost()[-_MAX_LOST:]
        reply["idle"] = run.idle()[-_MAX_LOST:]
        reply["cancel"] = run.cancelled_children()[:_MAX_LOST]
        self._offered_call = next(iter(run.unconfirmed), 0)
        return reply

    async def _exchange(self, reply: _wire.TaskReply) -> None:
        """Replaces the task. After an error that is an empty one, which drops the function."""
        reply["parallel"], reply["yield"] = self._worker.parallel_steps, self._worker.is_stopping
        self._lock.is_replying = True
        asked_at = time.monotonic()
        try:
            task = await self._post(reply)
            if not task.get("done"):
                self._worker.clock.observe(task["time"], asked_at)
        except ParleyError as error:
            task = {"time": self._worker.clock.now()}
            self._rejected(reply, error)
        finally:
            self._lock.is_replying = False
        self._task = task
        if task.get("done"):
            self._worker.locks.drop(self._lock)
        if (result := reply.get("result")) and "stamp" in task and result.get("failure") == _SKIPPED:
            del self._results[result["call"], result["attempt"]]  # it used no attempt, so the host may list the same one again

    async def _post(self, reply: _wire.TaskReply) -> _wire.Task:
        """Retries for as long as the lock is held."""
        transport = self._worker.transport
        body = json.dumps(reply, ensure_ascii=False, separators=(",", ":")).encode(errors="replace")
        call = Call("POST", f"{self._worker.path}/tasks/{segment(self._lock.token)}", body, self._worker.headers())
        failures = 0
        while True:
            try:
                task: _wire.Task = await transport.once(call, transport.settings.attempt_timeout)
                return task
            except ParleyError as error:
                if self._lock.interrupted.is_set() or not (is_transient(error) or error.status >= 500):
                    raise
                if (failures := failures + 1) == 1:
                    log.warning(
                        "%s, job %s: a reply failed, and is retried: %s: %s", self._worker.queue, self._job["id"], error.code, error
                    )
            await at_most(backoff(failures), self._changes.until(self._lock.interrupted.is_set))

    def _rejected(self, reply: _wire.TaskReply, error: ParleyError) -> None:
        if isinstance(error, errors.MessageLockLost):
            log.warning("%s, job %s: its lock has ended, so running steps may be repeated: %s", self._worker.queue, self._job["id"], error)
            self._worker.locks.drop(self._lock)
        if isinstance(error, errors.MessageLockLost | errors.JobCancelled) or self._lock.interrupted.is_set():
            self._lock.interrupt()
            return
        self._rejections = self._rejections + 1 if reply["stamp"] == self._rejected_stamp else 1
        self._rejected_stamp, self._offered_call = reply["stamp"], 0
        if self._rejections >= _MAX_REJECTIONS:
            raise error
        if self._rejections == 1:
            return
        failure: _wire.TaskFailure = {
            "kind": "invalid" if error.status in (400, 413, 422) else "error",
            "message": clip(f"{error.code}: {error}"),
        }
        if error.status == 403:
            failure["reason"] = "CapabilityDenied"  # the step waits for a grant, whatever its attempts
        if (result := reply.get("result")) and "failure" not in result:
            _fail(self._results[result["call"], result["attempt"]], failure)
        else:
            self._imposed_failure = failure


def _fail(result: _wire.TaskResult, failure: _wire.TaskFailure) -> None:
    result["failure"], result["data"], result["effects"] = with_discarded(failure, result.get("effects", [])), "", []
