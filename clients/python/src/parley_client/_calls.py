"""The API's requests and the rules for repeating them, without any I/O, so that Client and AsyncClient share them."""

import asyncio
import base64
import json
import os
import re
import time
import uuid
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import quote, urlencode, urlsplit

import httpx

from . import _wire, errors
from ._exceptions import ParleyError
from ._json import JsonDefault, to_json
from ._outgoing import JobOptions, Properties, as_batch_item, as_headers, header_value, outgoing
from ._time import Duration, backoff, duration_text, seconds
from ._trace import trace_headers
from ._workflow import inputs
from ._workflow.loop import WorkflowLoop

LONG_POLL = 20  # seconds; below the read timeouts that proxies have by default
STREAM_SILENCE = 45  # three of the host's heartbeats
_GENERATED_KEY_WINDOW = 300


@dataclass
class Call:
    method: str
    path: str
    body: str | bytes = b""
    headers: dict[str, str] = field(default_factory=dict)
    key: str | None = None


class Settings:
    def __init__(
        self, url: str | None, token: str | None, timeout: Duration, httpx_options: Mapping[str, Any] | None, json_default: JsonDefault
    ) -> None:
        self.json_default = json_default
        self.url = (os.environ.get("PARLEY_URL", "") if url is None else url).rstrip("/")
        parts = urlsplit(self.url)
        if parts.scheme not in ("http", "https") or not parts.hostname or "@" in parts.netloc or parts.query or parts.fragment:
            raise ValueError(
                "pass url or set PARLEY_URL: the address of the host's HTTP API, such as http://127.0.0.1:8080, without a password"
            )
        self._token = (os.environ.get("PARLEY_TOKEN", "") if token is None else token).strip()
        if not re.fullmatch("[!-~]+", self._token):
            raise ValueError("pass token or set PARLEY_TOKEN; parley token create makes one")
        self.timeout = seconds("timeout", timeout)
        if self.timeout == 0:
            raise ValueError("timeout must be above 0")
        self.attempt_timeout = self.timeout / 3
        # No limit on connections: each wait for a job takes one, and must not block the sends.
        self.httpx_options = {"limits": httpx.Limits(max_connections=None, max_keepalive_connections=20), **(httpx_options or {})}

    def request(self, call: Call, timeout: float) -> dict[str, Any]:
        """The arguments for httpx."""
        if isinstance(loop := asyncio._get_running_loop(), WorkflowLoop):
            loop.reject_effect("a call of the client")
        headers = {"authorization": f"Bearer {self._token}", "content-type": "application/json", **call.headers}
        return {
            "method": call.method,
            "url": self.url + call.path,
            "content": call.body,
            "headers": {name: value.encode() for name, value in headers.items()},
            "timeout": httpx.Timeout(timeout, connect=min(timeout, self.attempt_timeout)),
            "follow_redirects": False,  # following one would turn a POST into a GET
        }

    def unreachable(self, cause: Exception) -> ParleyError:
        return errors.HostUnreachable(f"{self.url}: {cause!r}")

    def send(self, queue: str, messages: Iterable[tuple[object, Mapping[str, Any]]], key: str | None) -> Call:
        batch: _wire.BatchRequest = {"messages": [as_batch_item(body, options, self.json_default) for body, options in messages]}
        return self._storing(Call("POST", queue_path(queue) + "/batch", to_json(batch)), key)

    def start_job(self, queue: str, body: object, options: Mapping[str, Any], key: str | None) -> Call:
        encoded, fields = outgoing(body, options, self.json_default, JobOptions)
        inputs.check(body, self.json_default)
        if "message_id" in fields:
            segment(fields["message_id"])  # or the job could not be awaited
        return self._storing(Call("POST", queue_path(queue) + "/jobs", encoded, as_headers(fields)), key)

    def start_and_signal_job(self, queue: str, body: object, name: str, value: object, options: Mapping[str, Any], key: str | None) -> Call:
        _, fields = outgoing(None, options, self.json_default, JobOptions)
        if "message_id" not in fields:
            raise ValueError("pass the job's id, as in id='cart-7'")
        path = f"{queue_path(queue)}/jobs/{segment(fields.pop('message_id'))}/signals/{segment(name)}/start"
        request = {"input": body} if value is None else {"input": body, "value": value}
        return self._storing(Call("POST", path, inputs.encode(request, self.json_default), as_headers(fields)), key)

    def _storing(self, call: Call, key: str | None) -> Call:
        if key is None:
            call.headers["parley-idempotency-window"] = duration_text("timeout", max(_GENERATED_KEY_WINDOW, 2 * self.timeout))
        return _keyed(call, key)


def _keyed(call: Call, key: str | None) -> Call:
    call.key = str(uuid.uuid4()) if key is None else header_value("idempotency_key", str(key))
    call.headers |= {**trace_headers(), "idempotency-key": call.key}
    return call


def split_batch(messages: Iterable[Mapping[str, Any]]) -> list[tuple[object, Mapping[str, Any]]]:
    return [(message["body"], {name: value for name, value in message.items() if name != "body"}) for message in messages]


def segment(name: str) -> str:
    if name == "":
        raise ValueError(f"{name!r} cannot be a name or an id, because a URL cannot carry it")
    # A path would lose these. The host drops the tab, which no id can have.
    return quote("\t" + name if name in (".", "..", "/") else name, safe="")


def queue_path(queue: str) -> str:
    return "/v1/queues/" + segment(queue)


def set_schedule(
    name: str,
    queue: str,
    body: object,
    cron: str,
    time_zone: str,
    overlap: str | None,
    type: str,
    properties: Properties | None,
    default: JsonDefault,
) -> Call:
    request: _wire.ScheduleRequest = {"cron": cron, "queue": queue, "time_zone": time_zone, "type": type, "body": to_json(body, default)}
    request["properties"] = json.loads(to_json(properties or {}, default))
    if overlap is not None:
        request["overlap"] = overlap
    return Call("PUT", "/v1/schedules/" + segment(name), to_json(request))


def cancel_scheduled(queue: str, receipt: int | _wire.Receipt) -> Call:
    number = receipt["sequence_number"] if isinstance(receipt, dict) else receipt
    query = "?" + urlencode({"message_id": receipt["message_id"]}) if isinstance(receipt, dict) else ""
    path = f"{queue_path(queue)}/messages/{segment(str(number))}/cancel{query}"
    return Call("POST", path, headers={"idempotency-key": str(uuid.uuid4())})


def delete_schedule(name: str) -> Call:
    return Call("DELETE", "/v1/schedules/" + segment(name))


def histories(queue: str, cursor: str) -> Call:
    return Call("GET", f"{queue_path(queue)}/histories?{urlencode({'cursor': cursor} if cursor else {})}")


def problem_error(problem: _wire.Problem) -> ParleyError:
    known = getattr(errors, problem["code"], None)
    kind: type[ParleyError] = known if isinstance(known, type) and issubclass(known, ParleyError) else ParleyError
    hint = problem.get("hint", "").strip()
    return kind(f"{problem['detail']} ({hint})" if hint else problem["detail"], problem["code"], problem["status"])


def answer_of(response: httpx.Response) -> Any:
    """Returns the JSON of a response that has been read, or raises its error."""
    error: ParleyError
    try:
        value = json.loads(response.content)
    except ValueError:
        value = None
    if response.is_success and isinstance(value, dict):
        return value
    if isinstance(value, dict) and str(value.get("type")).startswith("urn:parley:error:"):
        error = problem_error(value)  # type: ignore[arg-type]
    else:
        answer = f"a redirect to {response.headers['location']}" if "location" in response.headers else repr(response.text[:200])
        text = f"got {response.status_code} with {answer}, which is not from Parley's API; check the URL and any proxy"
        error = errors.UnexpectedResponse(text, status=response.status_code)
    if (retry_after := response.headers.get("retry-after", "")).isdecimal():
        error._retry_after = float(retry_after)
    raise error


def is_event_stream(response: httpx.Response) -> bool:
    return response.is_success and response.headers.get("content-type", "").startswith("text/event-stream")


def is_transient(error: ParleyError) -> bool:
    return isinstance(error, errors.HostUnreachable) or error.status in (408, 429, 502, 503, 504)


def is_denied(error: ParleyError) -> bool:
    return isinstance(error, errors.Unauthenticated | errors.Forbidden)


def _is_in_doubt(error: ParleyError) -> bool:
    """Whether the request may have taken effect although it failed."""
    if isinstance(error, errors.HostUnreachable):
        return not isinstance(error.__cause__, httpx.ConnectError | httpx.ConnectTimeout)
    return error.status == 504 or (isinstance(error, errors.UnexpectedResponse) and error.status >= 500)


class Retries:
    """Decides whether one call is repeated."""

    def __init__(self, settings: Settings, call: Call) -> None:
        self._settings = settings
        self._key = call.key
        # The wall clock also counts the time for which the machine was suspended, in which an idempotency key may have expired.
        self._deadline = time.time() + settings.timeout
        self._failures = 0
        self._in_doubt = False
        self._last: ParleyError | None = None

    def attempt_timeout(self) -> float:
        left = self._deadline - time.time()
        if left <= 0 and self._last:
            raise self._final(self._last)
        return min(self._settings.attempt_timeout, max(left, 0.001))

    def pause_after(self, error: ParleyError) -> float:
        """Raises the call's error if there will be no further attempt."""
        self._failures += 1
        self._in_doubt |= _is_in_doubt(error)
        self._last = error
        pause = max(backoff(self._failures), error._retry_after)
        if not is_transient(error) or time.time() + pause >= self._deadline:
            raise self._final(error)
        return pause

    def _final(self, cause: ParleyError) -> ParleyError:
        error = cause
        if self._in_doubt and self._key is not None:
            advice = "the message may have been stored; to find out, repeat the call with this error's idempotency_key"
            error = errors.UnknownWhetherStored(f"{advice}. {cause.code}: {cause}", status=cause.status)
            error.__cause__ = cause
        error.idempotency_key = self._key
        return error


def has_ended(state: _wire.Job) -> bool:
    return state["status"] in ("completed", "failed", "cancelled")


def result_of(state: _wire.Job) -> Any:
    if state["status"] == "completed":
        return base64.b64decode(state["result_base64"]) if "result_base64" in state else state["result"]
    if state["status"] == "cancelled":
        raise errors.JobCancelled(": ".join([f"job {state['id']!r} was cancelled", *(state.get("warnings") or [])]))
    error = state["error"] or {"code": "", "message": ""}
    raise errors.JobFailed(f"job {state['id']!r} has failed: {error['code']}: {error['message']}")


class JobHandle:
    """What Job and AsyncJob share."""

    def __init__(self, queue: str, id: str | uuid.UUID, uid: str | None, duplicate: bool) -> None:
        id = str(id) if isinstance(id, uuid.UUID) else id
        self._path = f"{queue_path(queue)}/jobs/{segment(id)}"
        self.queue = queue
        self.id = id
        self.uid = uid
        """Tells this job from others that had its id. The first answer sets it, so that the handle stays with one job."""
        self.duplicate = duplicate
        """The start was dropped, because this job already had the id."""

    def __repr__(self) -> str:
        return f"{type(self).__name__}(queue={self.queue!r}, id={self.id!r}, uid={self.uid!r})"

    def _call(self, method: str, suffix: str = "", **query: str) -> Call:
        return Call(method, f"{self._path}{suffix}?{urlencode({**query, 'uid': self.uid} if self.uid else query)}")

    def _signal_call(self, name: str, value: object, key: str | None, default: JsonDefault) -> Call:
        call = self._call("POST", "/signals/" + segment(name))
        call.body = inputs.encode(value, default)
        return _keyed(call, key)

    def _seen(self, state: _wire.Job) -> _wire.Job:
        self.uid = self.uid or state["uid"]
        return state


class JobWait:
    """The long polls of one wait for a job's end."""

    def __init__(self, job: JobHandle, timeout: Duration | None) -> None:
        self._job = job
        self._timeout = float("inf") if timeout is None else seconds("timeout", timeout)
        self._polled_at = time.monotonic()
        self._deadline = self._polled_at + self._timeout
        self._failures = 0

    def poll(self) -> tuple[Call, float]:
        """Returns the next poll, and how long it waits."""
        self._polled_at = time.monotonic()
        wait = max(min(LONG_POLL, self._deadline - self._polled_at), 0.001)
        return self._job._call("GET", "/wait", wait=duration_text("timeout", wait)), wait

    def pause(self) -> float:
        now = time.monotonic()
        if now >= self._deadline:
            raise errors.JobTimeout(f"job {self._job.id!r} has not ended within {self._timeout} s")
        self._failures = 0 if now - self._polled_at > LONG_POLL / 2 else self._failures + 1
        return min(backoff(self._failures), self._deadline - now) if self._failures else 0


class JobEvents:
    """Parses a job's event streams. It splits bytes, because httpx also splits lines at characters that JSON may contain."""

    def __init__(self) -> None:
        self._partial = b""
        self._previous = b""
        self._failures = 0

    def feed(self, chunk: bytes) -> Iterable[_wire.Job]:
        *lines, self._partial = (self._partial + chunk).split(b"\n")
        for line in lines:
            if line.startswith(b"data:") and line != self._previous:
                self._previous, self._failures = line, 0
                yield json.loads(line.removeprefix(b"data:"))

    def pause_before_reconnect(self) -> float:
        self._partial = b""
        self._failures += 1
        return backoff(self._failures)
