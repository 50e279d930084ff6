"""The functions of a queue, by message type."""

import contextvars
import inspect
from collections.abc import Awaitable, Callable, Mapping
from typing import Any, TypedDict

from .. import _wire
from .._json import JsonDefault
from .._trace import in_trace_of
from . import values
from .api import Workflow
from .captures import Program
from .run import Run

_Function = Callable[[Workflow, Any], Awaitable[object]] | Callable[[Workflow], Awaitable[object]]
Functions = _Function | Mapping[str, _Function]


class ReplayFailure(TypedDict):
    id: str
    uid: str
    error: str


class ReplayReport(TypedDict):
    replayed: int
    failures: list[ReplayFailure]


class _Definition:
    def __init__(self, function: Callable[..., Awaitable[object]]) -> None:
        candidates = [function, inspect.unwrap(function), type(function).__call__] if callable(function) else []
        if not any(map(inspect.iscoroutinefunction, candidates)) and getattr(function, "__name__", "") != "<lambda>":
            raise TypeError(f"a workflow must be an async def, also with Client, although its steps need not be; got {function!r}")
        signature = values.signature_of(function)
        positional = [each for each in signature.parameters.values() if each.kind < each.KEYWORD_ONLY]
        self._takes_input = len(positional) > 1 or any(each.kind is each.VAR_POSITIONAL for each in positional)
        try:
            signature.bind(*[None] * (2 if self._takes_input else 1))
        except TypeError:
            raise TypeError(f"a workflow takes w and one input, but {function!r} takes {signature}") from None
        self._function = function
        self.program = Program(function)
        self._input_type = values.type_of(positional[1].annotation, function) if len(positional) > 1 else Any
        self._has_default = len(positional) > 1 and positional[1].default is not signature.empty

    def start(self, run: Run, w: Workflow, data: str | bytes) -> Awaitable[object]:
        if not self._takes_input or (self._has_default and data in ("", "null")):
            return self._function(w)
        try:
            with values.rejecting_ties(not run.is_replaying):
                value = values.restore(values.parse(data, is_input=True), self._input_type)
        except Exception as error:
            raise run.invalid(f"the job's input does not fit the workflow: {error}; start the job again with a corrected body") from None
        return self._function(w, value)


class Definitions:
    def __init__(self, functions: Functions, json_default: JsonDefault) -> None:
        table = functions if isinstance(functions, Mapping) else {"*": functions}
        if not table:
            raise ValueError("pass a workflow, or a dict with one for each message type")
        self._by_type = {name: _Definition(function) for name, function in table.items()}
        self._json_default = json_default
        self._context = contextvars.copy_context()

    def new_run(self, job: _wire.Task) -> Run:
        id, message_type = job["id"], job["type"]
        key = message_type if message_type in self._by_type else "*"

        async def start(run: Run, data: str | bytes) -> object:
            definition = self._by_type[key]
            with in_trace_of(job.get("properties", {}), job.get("traceparent")):
                return await definition.start(run, Workflow(run, id, message_type, definition.program), data)

        run = Run(id, start, self._context, self._json_default)
        if key not in self._by_type:
            remedy = f"add one, or send one of these types: {', '.join(sorted(self._by_type))}"
            message = f'no handler for the message type "{message_type}"; {remedy}'
            run.fail({"kind": "mismatch", "reason": "UnknownMessageType", "message": message})
        return run

    def replay(self, page: _wire.TaskList, report: ReplayReport) -> None:
        """Adds a page of histories to the report. The thread must have no running loop."""
        for history in page["items"]:
            run = self.new_run(history)
            run.advance(history)
            report["replayed"] += 1
            if run.failure:
                report["failures"].append({"id": history["id"], "uid": history["uid"], "error": run.failure["message"]})
            run.close()
