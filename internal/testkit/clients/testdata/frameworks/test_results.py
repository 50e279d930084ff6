import json
import os
import subprocess
import sys
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import psycopg
import pytest
import results
from parley_client import Client
from test_workflows import api, until

RESPONSES = json.loads(Path("responses.json").read_text())
HEADERS = {"Content-Type": "application/json", "Last-Modified": "Wed, 02 Jan 2030 00:00:00 GMT", "X-Request-Id": "r", "Request-Id": "r"}


class Mock(BaseHTTPRequestHandler):
    def answer(self) -> None:
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.send_response(200)
        for name, value in HEADERS.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(json.dumps(RESPONSES[self.path.rstrip("/")]).encode())

    do_GET = do_HEAD = do_POST = answer


@pytest.fixture(scope="module")
def outcomes() -> Iterator[tuple[dict[str, Any], dict[str, str]]]:
    """Runs each case until it waits or fails. Yields the jobs, and the errors of their replays."""
    with psycopg.connect(results.URL) as db:
        db.execute("DROP TABLE IF EXISTS items; CREATE TABLE items (id serial PRIMARY KEY, price numeric, sold timestamptz)")
        db.execute("INSERT INTO items (price, sold) VALUES (%s, %s)", [results.PRICE, results.SOLD])
    server, stop, parley = ThreadingHTTPServer(("127.0.0.1", 0), Mock), threading.Event(), Client()
    os.environ["MOCK_URL"] = f"http://127.0.0.1:{server.server_port}"
    threading.Thread(target=server.serve_forever, daemon=True).start()
    worker = threading.Thread(target=lambda: parley.workflow("results-python", results.FLOWS, 1, stop=stop), daemon=True)
    worker.start()
    jobs = {name: parley.start_job("results-python", None, id=name, type=name) for name in results.CASES}
    for job in jobs.values():
        until(lambda: job.state()["status"] in ("waiting", "failed"))
    stop.set()
    worker.join()
    server.shutdown()
    replay = json.loads(subprocess.run([sys.executable, "results.py"], stdout=subprocess.PIPE, check=True, timeout=200).stdout)
    assert replay["replayed"] > 0
    yield jobs, {failure["id"]: failure["error"] for failure in replay["failures"]}


@pytest.mark.parametrize("name", results.CASES)
def test_a_step_returns(name: str, outcomes: tuple[dict[str, Any], dict[str, str]]) -> None:
    jobs, replay_errors = outcomes
    state = jobs[name].state()
    assert state["status"] == "waiting", state["error"]
    assert name not in replay_errors, replay_errors[name]
    assert "hunter2" not in api.get(f"/v1/queues/results-python/jobs/{name}?steps=true").text
