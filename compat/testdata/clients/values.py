"""Takes the job "values" through the round in ROUND, and prints all that its steps have returned and raised."""

import os
import threading
from dataclasses import dataclass
from decimal import Decimal
from typing import Any
from uuid import UUID

import pydantic

from parley_client import Client


@dataclass
class Line:
    price: Decimal


class Order(pydantic.BaseModel):
    id: UUID = pydantic.Field(alias="ID")
    lines: list[Line]


class Declined(Exception):
    pass


def order() -> Order:
    return Order(ID=UUID(int=1), lines=[Line(Decimal("1.10"))])


def decline() -> None:
    error = Declined("no funds")
    error.left = 3
    raise error


async def flow(w: Any) -> None:
    for round in range(9):
        got = [await w.step("annotated", order) == order(), await w.step("lambda", lambda: (order(), round)) == (order(), round)]
        try:
            await w.step("charge", decline, attempts=1)
        except Declined as error:
            got.append(error.left)
        rounds[round] = got
        if str(round) == os.environ["ROUND"]:
            stop.set()
        await w.signal("next")


client, stop, rounds = Client(), threading.Event(), {}
if os.environ["ROUND"] != "0":
    client.job("orders", "values").signal("next")
client.workflow("orders", flow, stop=stop)
for round, got in rounds.items():
    print(round, *got)
