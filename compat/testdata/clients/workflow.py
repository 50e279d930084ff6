"""A workflow whose steps print their idempotency keys. With OUTAGE set, those after the first fail. workflow.mjs does the same."""

import asyncio
import os
from collections.abc import Callable
from typing import Any

from parley_client import Client


def call(label: str) -> Callable[[Any], str]:
    def body(s: Any) -> str:
        os.write(1, f"{label} {s.key}\n".encode())  # in one write, because steps run in threads
        if os.environ.get("OUTAGE") and label != "reserve":
            raise RuntimeError("the provider is down")
        return label

    return body


async def order(w: Any, _: Any) -> str:
    reserved = await w.step("reserve", call("reserve"))
    rest = await asyncio.gather(w.step("charge", call("charge-a")), w.step("charge", call("charge-b")), w.step("mail", call("mail")))
    return " ".join([reserved, *rest, await w.step("ship", call("ship"))])


Client().workflow("orders", order)
