import contextvars
import threading
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any
from uuid import UUID

from typing_extensions import Unpack

from .. import _wire
from .._json import JsonDefault
from .._locks import Lock
from .._message import set_progress
from .._outgoing import MessageOptions, as_batch_item
from .._output import OutputWriter
from . import inputs
from .values import encode


@dataclass
class Body:
    """What a step or an undo step runs."""

    name: str
    description: str
    function: Callable[..., Any]
    takes_step: bool
    is_undo: bool
    returns: Any
    options: dict[str, Any]
    context: contextvars.Context


class Step:
    """One attempt at a step. Its sends, signals and cancels commit with its result. No method waits, so none is awaited."""

    def __init__(self, given: _wire.TaskStep, lock: Lock, output: OutputWriter, json_default: JsonDefault) -> None:
        self.key = given["key"]
        """An idempotency key, as a UUID. It is the same in every attempt, and differs for every other step and job."""
        self.attempt = given["attempt"]
        """From 1. Postponed attempts count too."""
        self.cancelled = threading.Event()
        """Set when the body should stop. Its result is then dropped. An async body's task is also cancelled."""
        self._lock = lock
        self._json_default = json_default
        self._effects: list[_wire.TaskEffect] = []
        self._output = output
        self._has_ended = False

    def send(self, queue: str, body: object, **options: Unpack[MessageOptions]) -> None:
        """Sends a message to a queue or a topic."""
        self._add({"kind": "send", "queue": queue, "message": as_batch_item(body, options, self._json_default)})

    publish = send

    def signal(self, queue: str, id: str | UUID, name: str, value: object = None) -> None:
        """Signals a job. The signal waits an hour for a job that does not exist yet."""
        self._add({"kind": "signal", "queue": queue, "id": str(id), "name": name, "data": inputs.encode(value, self._json_default)})

    def cancel(self, queue: str, id: str | UUID) -> None:
        """Cancels a job."""
        self._add({"kind": "cancel", "queue": queue, "id": str(id)})

    def progress(self, value: object) -> None:
        """Reports the job's progress, as JSON of at most 1 KiB. It is not rolled back."""
        self._check_running()
        set_progress(self._lock, value, self._json_default)

    def output(self, chunk: str | bytes) -> None:
        """Appends to the job's output, which readers see at once."""
        self._check_running()
        self._output.append(chunk)

    def _add(self, effect: _wire.TaskEffect) -> None:
        self._check_running()
        encode(effect, None)  # what cannot be sent must fail here, and not the whole reply
        self._effects.append(effect)

    def _check_running(self) -> None:
        if self._has_ended:
            raise RuntimeError("this attempt of the step has ended; use s only until its body returns")
