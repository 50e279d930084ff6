"""Runs workers in any test runner, against a private "parley dev" with a clock that the test advances."""

import contextlib
import json
import os
import subprocess
import sys
import threading
from collections.abc import Callable, Mapping
from typing import Any

from ._sync import Client
from ._time import Duration, duration_text

__all__ = ["Dev", "Dialog"]


def _text_of(body: object) -> str:
    given = body.decode() if isinstance(body, bytes) else body
    return given if isinstance(given, str) else json.dumps(given)


class Dialog:
    """A conversation whose initiator is the test."""

    def __init__(self, dev: "Dev", handle: str) -> None:
        self._dev, self.handle = dev, handle

    def send(self, type: str, body: object = "") -> None:
        """A body other than str or bytes is sent as JSON."""
        self._dev._converse(do="send", handle=self.handle, type=type, body=_text_of(body))

    def receive(self) -> list[dict[str, Any]]:
        """Takes all that the far side has sent, once nothing more happens without a jump of the clock."""
        self._dev.advance(0)
        messages: list[dict[str, Any]] = self._dev._converse(do="receive", handle=self.handle).get("peeked", [])
        return messages

    def end(self) -> None:
        """Ends the test's side."""
        self._dev._converse(do="end", handle=self.handle)


class Dev(Client):
    """A client of a broker of its own, which ends with close, a with block or this process.

    It needs the parley command on PATH, or its path in PARLEY_BINARY. schedules=False pauses all schedules. env and mocks are for the
    plugins of the config file: env wins over the environment and .env, and mocks maps an origin in that file to that of its mock.
    fresh_databases=True uses an empty temporary database, with Parley's schema, in place of each one in the config file.
    Other options are those of Client.
    """

    url: str
    token: str

    def __init__(
        self,
        config: str | os.PathLike[str] = "parley.yaml",
        *,
        env: Mapping[str, str] | None = None,
        mocks: Mapping[str, str] | None = None,
        schedules: bool = True,
        fresh_databases: bool = False,
        **options: Any,
    ) -> None:
        command = [os.environ.get("PARLEY_BINARY") or "parley", "dev", "--fixture", "--api", "127.0.0.1:0", "-f", os.fspath(config)]
        command += [f"--no-schedules={not schedules}", *(f"--mock={origin}={mock}" for origin, mock in (mocks or {}).items())]
        if fresh_databases:
            command.append("--fresh-databases")
        pipe = subprocess.PIPE
        try:
            self._process = subprocess.Popen(
                command, stdin=pipe, stdout=pipe, stderr=pipe, env={**os.environ, **(env or {})}, encoding="utf-8", errors="replace"
            )
        except OSError as error:
            raise RuntimeError(f"cannot start parley; put it on PATH, or its path in PARLEY_BINARY: {error}") from None
        self._requesting = threading.Lock()
        self._unanswered = 0
        self._stop = threading.Event()
        self._workers: dict[threading.Thread, str] = {}
        self._failures: list[Exception] = []
        self._last_log = ""
        self._logger = threading.Thread(target=self._forward_logs, daemon=True)
        self._logger.start()
        try:
            ready = self._request("0s")
            self.url, self.token = ready["api"], ready["token"]
            self._database_urls: dict[str, str] = ready.get("database_urls", {})
            super().__init__(self.url, self.token, **options)
        except BaseException:
            self._end_process()
            raise

    def database_url(self, name: str) -> str:
        """The URL of a database of the config file, or of its fresh one."""
        if name not in self._database_urls:
            raise ValueError(f'the config file has no database "{name}"')
        return self._database_urls[name]

    def start_worker(self, run: Callable[..., None], queue: str, *args: Any, **options: Any) -> None:
        """Calls work or workflow in a thread until close, as in dev.start_worker(dev.workflow, "orders", checkout)."""

        def serve() -> None:
            try:
                run(queue, *args, **{"drain_timeout": 1, **options}, handle_signals=False, stop=self._stop)
            except Exception as error:
                self._failures.append(error)

        worker = threading.Thread(target=serve, daemon=True)
        self._workers[worker] = queue
        worker.start()

    def advance(self, duration: Duration) -> None:
        """Moves the clock by seconds or a timedelta, and returns once everything that became due has happened. 0 only waits for that."""
        worked_queues = [queue for worker, queue in self._workers.items() if worker.is_alive()]
        self._request(f"{duration_text('duration', duration)} {json.dumps(worked_queues)}")
        self._raise_failure()

    def deliver_webhook(self, name: str, body: object, *, id: str = "", event: str = "") -> None:
        """Signs a delivery for a webhook of the config file, and posts it. A body other than str or bytes is sent as JSON."""
        self._request("deliver " + json.dumps({"webhook": name, "body": _text_of(body), "id": id, "event": event}))

    def begin_dialog(self, from_: str, to: str, contract: str = "") -> Dialog:
        """Begins a dialog between two services. Nothing else may read the queue of from_, since it would take the replies."""
        return Dialog(self, self._converse(do="begin", to=to, contract=contract, **{"from": from_})["text"])

    def _converse(self, **step: str) -> dict[str, Any]:
        return self._request("dialog " + json.dumps(step))

    def peek(self, queue: str) -> list[dict[str, Any]]:
        """The messages of a queue, or of a path such as orders/$DeadLetterQueue, once nothing more happens without a jump of the clock."""
        self.advance(0)
        messages: list[dict[str, Any]] = self._request(f"peek {queue}").get("peeked", [])
        return messages

    def close(self) -> None:
        """Stops the workers and the broker."""
        try:
            self._stop.set()
            for worker in self._workers:
                worker.join()
            super().close()
        finally:
            self._end_process()
        self._raise_failure()

    def _raise_failure(self) -> None:
        if self._failures:
            raise self._failures.pop(0)

    def _request(self, request: str) -> dict[str, Any]:
        assert self._process.stdin and self._process.stdout
        line = ""
        with self._requesting, contextlib.suppress(OSError, ValueError):  # the last log line says why the pipes are closed
            print(request, file=self._process.stdin, flush=True)
            self._unanswered += 1
            while self._unanswered:  # more than one if a test's timeout has interrupted a call
                line = self._process.stdout.readline()
                self._unanswered -= 1
        if not line:
            self._end_process()
            raise RuntimeError(f"parley dev has ended: {self._last_log}")
        reply: dict[str, Any] = json.loads(line)
        if reply["outcome"] == "failed":
            raise RuntimeError(reply["text"])
        return reply

    def _forward_logs(self) -> None:
        for line in self._process.stderr or ():
            self._last_log = line.rstrip()
            with contextlib.suppress(OSError, ValueError):  # a test runner may have closed its capture
                sys.stderr.write(line)

    def _end_process(self) -> None:
        self._process.terminate()  # a forked child may hold stdin open
        self._logger.join()
        with contextlib.suppress(OSError), self._process:
            pass
