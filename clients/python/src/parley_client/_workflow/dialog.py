"""A workflow's dialog with a service. Its sends are steps that the host runs, and its replies are signals."""

import asyncio
import base64
import json
from collections.abc import Callable
from contextlib import AbstractContextManager
from dataclasses import dataclass
from typing import Any, overload
from urllib.parse import unquote

from .. import _wire
from .._time import Duration
from .interest import Outcome
from .run import Run, timeout_of

_Checking = Callable[[_wire.TaskCall], AbstractContextManager[_wire.TaskCall]]


class DialogError(Exception):
    """The dialog has ended. code is 0 without an Error, 127 for a dead-lettered request, -8489 after its lifetime, or the service's own."""

    def __init__(self, dialog: str, code: int, description: str) -> None:
        super().__init__(dialog, code, description)
        self.code = code
        self.description = description

    def __str__(self) -> str:
        return f'dialog "{self.args[0]}" ' + (f"failed with error {self.code}: {self.description}" if self.code else "has ended")


@dataclass(frozen=True)
class Reply:
    """A message from a service."""

    type: str
    body: bytes

    def text(self) -> str:
        return self.body.decode()

    def json(self) -> Any:
        return json.loads(self.body)


class Dialog:
    """Once it has ended, send, request, and receive after the last message raise DialogError."""

    def __init__(self, run: Run, checking: _Checking, name: str, occurrence: int, settings: dict[str, object]) -> None:
        self._run, self._checking, self._name, self._settings = run, checking, name, settings
        self._calls = f"parley.dialog:{run.seed[:8]}.{occurrence}:{name}"
        self._is_reply_due = False
        self._has_ended = False  # and the function knows it

    def send(self, body: object = None, *, type: str | None = None) -> Outcome[None]:
        """A str or bytes are sent as they are, and any other value as JSON. It does not wait for the service, but end and the return do."""
        self._run.unflushed[self._calls] = True
        return self._send(body, type)

    def _send(self, body: object, type: str | None) -> Outcome[None]:
        if isinstance(body, bytes | bytearray | memoryview):
            return self._step({"type": type, "body_base64": base64.b64encode(body).decode()}, self._read)
        return self._step({"type": type, "body": body if isinstance(body, str) else self._run.encode(body)}, self._read)

    @overload
    def receive(self) -> Outcome[Reply]: ...
    @overload
    def receive(self, *, timeout: Duration | None) -> Outcome[Reply | None]: ...
    def receive(self, *, timeout: Duration | None = None) -> Outcome[Any]:
        """Awaits the next message, or None after the timeout. If it loses a race, it takes none."""
        return self._run.issue(self._wait(timeout), read=self._read)

    @overload
    def request(self, body: object = None, *, type: str | None = None) -> Outcome[Reply]: ...
    @overload
    def request(self, body: object = None, *, type: str | None = None, timeout: Duration | None) -> Outcome[Reply | None]: ...
    def request(self, body: object = None, *, type: str | None = None, timeout: Duration | None = None) -> "asyncio.Future[Any]":
        """Sends and then receives, and leaves the dialog open. It raises RuntimeError while an earlier request has had no reply."""
        if self._is_reply_due and not self._has_ended:
            remedy = "receive the late reply first, or end the dialog and begin another"
            raise RuntimeError(f'dialog "{self._name}" has an earlier request without a reply; {remedy}')
        self._is_reply_due = True
        wait, sent = self._wait(timeout), self._send(body, type)

        async def reply() -> object:
            await sent
            return await self._run.issue(wait, read=self._read)

        return asyncio.create_task(reply())

    def end(self, *, code: int = 0, description: str = "") -> Outcome[None]:
        """Ends it early. With a code above 0, the service gets an Error. Without, it raises an Error that no call has raised yet."""

        def read(outcome: bytes) -> None:
            was_known, self._has_ended = self._has_ended, True
            if outcome.startswith(b"error ") and not was_known and not code:
                self._read(outcome)

        def end() -> Outcome[None]:
            return self._step({"end": True, "code": code, "description": description}, read)

        needs_flush = self._run.unflushed.pop(self._calls, False) and not code
        return self._run.after_flush([self._calls] if needs_flush else [], end)

    def _wait(self, timeout: Duration | None) -> _wire.TaskCall:
        with self._checking({"kind": "signal", "name": self._name}):
            return {"kind": "signal", "name": self._calls, "number": timeout_of(timeout)}

    def _step(self, own: dict[str, object], read: Callable[[bytes], object]) -> Outcome[None]:
        with self._checking({"kind": "step", "name": self._name}):
            data = json.dumps(self._settings | own, ensure_ascii=False).encode().decode()  # which rejects unpaired surrogates
        return self._run.issue({"kind": "step", "name": self._calls, "data": data}, read=read)

    def _read(self, outcome: bytes) -> Reply | None:
        if not outcome:
            return None
        line, _, body = outcome.partition(b"\n")
        kind, _, detail = line.decode().partition(" ")
        if kind != "message":
            self._has_ended = True
            raise DialogError(self._name, int(detail or 0), body.decode(errors="replace"))
        self._is_reply_due = False
        return Reply(unquote(detail) or "DEFAULT", body)
