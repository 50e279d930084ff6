import threading
from collections.abc import Iterator
from datetime import timedelta
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest
from parley_client.testing import Dev

from workflows import WORKFLOWS, Order

ORDER = Order("ada@example.com", 90_000)


@pytest.fixture
def dev() -> Iterator[Dev]:
    with Dev() as dev:
        dev.start_worker(dev.workflow, "shop", WORKFLOWS)
        yield dev


class ShippingApi(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(200 if self.headers["Authorization"] == "Bearer test-key" else 401)
        self.end_headers()
        self.wfile.write(b"parcel-1")


@pytest.fixture
def shipping_api(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    with HTTPServer(("127.0.0.1", 0), ShippingApi) as server:
        threading.Thread(target=server.serve_forever).start()
        monkeypatch.setenv("SHIPPING_URL", f"http://127.0.0.1:{server.server_port}")
        monkeypatch.setenv("SHIPPING_KEY", "test-key")
        yield
        server.shutdown()


def test_a_large_order_is_charged_once_it_is_approved(dev: Dev) -> None:
    job = dev.start_job("shop", ORDER, type="checkout")
    dev.advance(timedelta(days=2))
    job.signal("approved")
    assert job.result(timeout=30) == "charged $900.00"


def test_without_approval_it_fails_after_three_days(dev: Dev) -> None:
    job = dev.start_job("shop", ORDER, type="checkout")
    dev.advance(timedelta(days=3))
    assert job.state()["status"] == "failed"


@pytest.mark.usefixtures("shipping_api")
def test_ship_calls_the_api_with_its_key(dev: Dev) -> None:
    assert dev.start_job("shop", ORDER, type="ship").result(timeout=30) == "parcel-1"
