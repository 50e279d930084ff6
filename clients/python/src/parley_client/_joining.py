"""Puts concurrent sends and job starts for one queue into one request.

Each keeps its own key, trace context and answer, and is retried by itself.
"""

import asyncio
import base64
import copy
import json
import os
import re
import threading
from collections.abc import Awaitable, Callable
from typing import Any

from . import _wire, errors
from ._calls import Call, is_transient, problem_error
from ._exceptions import ParleyError
from ._trace import untraced

_MAX_CALLS = 100
_MAX_LENGTH = 256 << 10
_MAX_BODY_LENGTH = 64 << 10  # a larger body gains little from sharing a request
_THREAD_WAIT = 0.005  # seconds for which threads gather behind a request that is under way


class _Group:
    """The first of its callers makes the request. A call without an answer is then made alone."""

    def __init__(self, queue_path: str) -> None:
        self.queue_path = queue_path
        self.calls: list[Call] = []
        self._length = 0
        self._answers: list[_wire.JoinedAnswer] = []
        self._failure: ParleyError | None = None

    def has_room(self) -> bool:
        return len(self.calls) < _MAX_CALLS and self._length < _MAX_LENGTH

    def add(self, call: Call) -> int:
        self.calls.append(call)
        self._length += len(call.body)
        return len(self.calls) - 1

    def request(self) -> Call:
        self._failure = errors.HostUnreachable("the call that this one shared a request with was interrupted")  # until note
        return Call("POST", self.queue_path + "/joined", json.dumps({"items": [_item_of(call) for call in self.calls]}))

    def note(self, outcome: _wire.JoinedAnswers | ParleyError) -> None:
        self._failure = None
        if not isinstance(outcome, ParleyError):
            self._answers = outcome["items"]
        elif is_transient(outcome):  # one call, or a proxy, may be the cause of a rejection
            self._failure = outcome

    def answer(self, place: int) -> Any:
        if self._failure:
            raise copy.copy(self._failure) from self._failure.__cause__  # the caller marks it with its key
        if not self._answers:
            return None
        if error := self._answers[place].get("error"):
            raise problem_error(error)
        return self._answers[place].get("sent") or self._answers[place]["job"]


def _item_of(call: Call) -> _wire.JoinedCall:
    item: _wire.JoinedCall = {"route": "batch" if call.path.endswith("/batch") else "jobs", "headers": call.headers}
    if isinstance(call.body, str):
        item["body"] = call.body
    else:
        item["body_base64"] = base64.b64encode(call.body).decode()
    return item


def _queue_path_of(call: Call) -> str | None:
    """Returns None for a call that is not joined."""
    found = re.fullmatch("(/v1/queues/[^/]+)/(batch|jobs)", call.path)
    return found[1] if found and call.key and len(call.body) <= _MAX_BODY_LENGTH else None


class ThreadJoining:
    """A call that comes while another is under way waits for that briefly, and those that come meanwhile join it."""

    def __init__(self, send: Callable[[Call, float], Any]) -> None:
        self._send = send
        self._lock = threading.Lock()
        self._open: dict[str, tuple[_Group, threading.Event]] = {}
        self._latest = threading.Event()  # set once the latest request has ended
        self._latest.set()
        self.pid = os.getpid()

    def once(self, call: Call, timeout: float) -> Any:
        if not (path := _queue_path_of(call)):
            return self._send(call, timeout)
        with self._lock:
            if path not in self._open or not self._open[path][0].has_room():
                self._open[path] = _Group(path), threading.Event()
            group, ended = self._open[path]
            place = group.add(call)
        if place > 0:
            ended.wait()
            return group.answer(place) or self._send(call, timeout)
        try:
            try:
                self._latest.wait(_THREAD_WAIT)
            finally:
                self._close(group, ended)
            if len(group.calls) == 1:
                return self._send(call, timeout)
            with untraced():
                try:
                    group.note(self._send(group.request(), timeout))
                except ParleyError as error:
                    group.note(error)
        finally:
            ended.set()
        return group.answer(place) or self._send(call, timeout)

    def _close(self, group: _Group, ended: threading.Event) -> None:
        with self._lock:
            self._latest = ended
            if self._open.get(group.queue_path) == (group, ended):
                del self._open[group.queue_path]


class TaskJoining:
    """Joins the calls of one turn of an event loop."""

    def __init__(self, send: Callable[[Call, float], Awaitable[Any]]) -> None:
        self._send = send
        self._open: dict[tuple[asyncio.AbstractEventLoop, str], tuple[_Group, asyncio.Event]] = {}

    async def once(self, call: Call, timeout: float) -> Any:
        if not (path := _queue_path_of(call)):
            return await self._send(call, timeout)
        key = asyncio.get_running_loop(), path
        if key not in self._open or not self._open[key][0].has_room():
            self._open[key] = _Group(path), asyncio.Event()
        group, ended = self._open[key]
        place = group.add(call)
        if place > 0:
            await ended.wait()
            return group.answer(place) or await self._send(call, timeout)
        try:
            try:
                await asyncio.sleep(0)
            finally:
                if self._open.get(key) == (group, ended):
                    del self._open[key]
            if len(group.calls) > 1:
                with untraced():
                    group.note(await self._send(group.request(), timeout))
        except ParleyError as error:
            group.note(error)
        finally:
            ended.set()
        return group.answer(place) or await self._send(call, timeout)
