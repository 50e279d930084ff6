"""All I/O belongs inside steps. The code between them runs again after a restart, with their recorded results."""

import os
from dataclasses import dataclass
from datetime import timedelta

import httpx
from parley_client import Workflow

APPROVAL_CENTS = 50_000


@dataclass
class Order:
    email: str
    cents: int


async def checkout(w: Workflow, order: Order) -> str:
    if order.cents >= APPROVAL_CENTS and not await w.signal("approved", timeout=timedelta(days=3)):
        raise ValueError("not approved")
    return await w.step("charge", lambda: f"charged ${order.cents / 100:.2f}", attempts=5)


def book_shipment(order: Order, idempotency_key: str) -> str:
    headers = {"Authorization": f"Bearer {os.environ['SHIPPING_KEY']}", "Idempotency-Key": idempotency_key}
    response = httpx.post(f"{os.environ['SHIPPING_URL']}/shipments", json={"email": order.email}, headers=headers)
    return response.raise_for_status().text


async def ship(w: Workflow, order: Order) -> str:
    return await w.step("book", lambda step: book_shipment(order, step.key), attempts=5)


# Each key is a message type: parley job start shop --type checkout
WORKFLOWS = {"checkout": checkout, "ship": ship}
