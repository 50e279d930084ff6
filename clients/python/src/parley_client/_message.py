import base64
import builtins
import json
import re
import threading
from typing import Any, Generic

from typing_extensions import TypeVar

from . import _wire, errors
from ._exceptions import DeadLetter
from ._json import JsonDefault, reject_constant, to_json
from ._locks import Lock

Body = TypeVar("Body", default=Any)

_MAX_PROGRESS_BYTES = 1024
_JSON_TYPE = re.compile(r"application/([^;]*\+)?json\s*(;|$)")


def _reject_misencoded_json(body: bytes) -> None:
    if not body[:16].lstrip().startswith((b"{", b"[")):
        return
    try:
        json.loads(body.decode(errors="replace"))
    except (ValueError, RecursionError):
        return
    raise DeadLetter("MalformedBody", "the body is JSON, but not in UTF-8; have its sender encode it as UTF-8")


def _decode(raw: _wire.Message) -> Any:
    content_type, text = raw["content_type"].lower(), raw.get("body")
    is_json = _JSON_TYPE.match(content_type)
    if text is None and (is_json or not content_type):
        _reject_misencoded_json(base64.b64decode(raw["body_base64"]))
    if not is_json and (text is None or content_type.startswith("application/octet-stream")):
        return base64.b64decode(raw["body_base64"])
    if content_type.startswith("text/"):
        return text
    try:
        # The command line, plugins and schedules set no content type.
        return json.loads((text or "").removeprefix("\ufeff"), parse_constant=reject_constant)
    except (ValueError, RecursionError) as error:
        if is_json:
            raise DeadLetter("MalformedBody", f"the content type is {content_type}, but the body is not JSON: {error}") from error
        return text


class Message(Generic[Body]):
    """A message that a handler works on. Its type parameter is not checked at run time."""

    def __init__(self, raw: _wire.Message, lock: Lock, json_default: JsonDefault = None) -> None:
        self.body: Body = _decode(raw)
        """Parsed JSON, a str or bytes, as it was sent."""
        self.id = raw["message_id"]
        self.session_id = raw["session_id"]
        """Empty without a session."""
        self.type = raw["message_type"]
        self.properties = raw["properties"]
        self.attempt = raw["delivery_count"]
        """Failed deliveries plus one."""
        self.raw = raw
        """All fields, with the API's names."""
        self.cancelled: threading.Event = lock.interrupted
        """Set when the handler should stop: its job was cancelled, its lock is lost, or the worker has stopped waiting for it.

        The message is then not completed, even if the handler returns. An asyncio handler's task is also cancelled.
        """
        self._lock = lock
        self._json_default = json_default

    def __repr__(self) -> str:
        return f"Message(id={self.id!r}, attempt={self.attempt})"

    @property
    def bytes(self) -> bytes:
        """The body, undecoded."""
        return base64.b64decode(self.raw["body_base64"])

    def progress(self, value: object) -> None:
        """Reports a job's progress, as JSON of at most 1 KiB. It never waits: the latest is stored once a second, and at the end."""
        set_progress(self._lock, value, self._json_default)

    def output(self, chunk: str | builtins.bytes) -> None:
        """Appends to a job's output. It never waits, and all is stored before the job ends."""
        if not self._lock.output:
            raise errors.NotAJobQueue("only a job has output; give the queue the setting jobs: {}")
        self._lock.output.append(chunk)


def set_progress(lock: Lock, value: object, json_default: JsonDefault) -> None:
    if not lock.is_job:
        raise errors.NotAJobQueue("only a job has progress; give the queue the setting jobs: {}")
    text = to_json(value, json_default)
    if len(text.encode()) > _MAX_PROGRESS_BYTES:
        raise errors.JobDataSizeExceeded("progress may have at most 1 KiB of JSON")
    lock.progress = text
