"""Makes the swarm test's calls with the Python client. Arguments: the port for orders, the URL that runs attempts, and queues to work on."""

import base64
import faulthandler
import json
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import httpx
from parley_client import Client, DeadLetter, ParleyError

port, attempt_url, *queues = sys.argv[1:]
client = Client(timeout=6)
attempts = httpx.Client(timeout=None)


def body_of(m):
    return base64.b64decode(m["Body"])


def options_of(m):
    options = {
        "id": m["MessageID"],
        "session_id": m["SessionID"],
        "type": m["Type"],
        "properties": m["Properties"],
        "delay": m["Delay"] / 1e9,
        "priority": m["Priority"],
    }
    return {name: value for name, value in options.items() if value}


def call(order):
    queue, key, messages = order["Queue"], order["Key"], order["Messages"]
    if order["Call"] == "cancel":
        client.job(queue, order["Job"]).cancel()
    elif order["Call"] == "signal":
        client.job(queue, order["Job"]).signal(order["Signal"], order["Value"], idempotency_key=key)
    elif order["Call"] == "send":
        client.send_batch(queue, [{"body": body_of(m), **options_of(m)} for m in messages], idempotency_key=key)
    elif order["Signal"]:
        body = json.loads(body_of(messages[0]))
        client.start_and_signal_job(queue, body, order["Signal"], order["Value"], idempotency_key=key, **options_of(messages[0]))
    else:
        client.start_job(queue, body_of(messages[0]), idempotency_key=key, **options_of(messages[0]))


def handle(message):
    response = attempts.post(attempt_url, content=message.bytes)
    if response.status_code == 410:
        raise DeadLetter("Rejected", "on purpose")
    if response.is_error:
        raise RuntimeError(response.text)
    return response.json()


class Orders(BaseHTTPRequestHandler):
    def do_POST(self):
        status, answer = 200, {}
        overdue = threading.Timer(25, faulthandler.dump_traceback)  # the log then shows where a call hangs
        overdue.start()
        try:
            call(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
        except ParleyError as error:
            status, answer = error.status or 504, {"code": error.code, "detail": str(error)}
        except Exception as error:
            status, answer = 400, {"code": type(error).__name__, "detail": str(error)}
        overdue.cancel()
        self.send_response_only(status)
        self.end_headers()
        self.wfile.write(json.dumps(answer).encode())


class Server(ThreadingHTTPServer):
    request_queue_size = 256


for name in queues:
    threading.Thread(target=client.work, args=(name, handle, 2), daemon=True).start()

with Server(("127.0.0.1", int(port)), Orders) as server:
    print("ready", flush=True)
    server.serve_forever()
