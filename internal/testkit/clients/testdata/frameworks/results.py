"""Steps that return what real libraries do. test_results.py runs them, and then runs this file to replay them in a new process."""

import functools
import json
import os
import sys
from collections.abc import Callable
from datetime import datetime, timezone
from decimal import Decimal
from typing import Any

import anthropic
import asyncpg
import boto3
import django
import openai
import psycopg
import psycopg2.extras
import pydantic
import requests
import sqlalchemy
import sqlmodel
import stripe
from django.conf import settings
from django.db import models
from google import genai
from parley_client import Client, Workflow
from sqlalchemy import orm

URL = os.environ["SHOP_DB"]
PARTS = sqlalchemy.make_url(URL).set(query={})
SELECT = "SELECT id, price, sold FROM items"
PRICE, SOLD = Decimal("1.10"), datetime(2030, 1, 2, tzinfo=timezone.utc)
PROMPT: Any = {"model": "m", "messages": [{"role": "user", "content": "hi"}]}

if not settings.configured:
    DATABASE = {"NAME": PARTS.database, "USER": PARTS.username, "PASSWORD": PARTS.password, "HOST": PARTS.host, "PORT": PARTS.port}
    settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "CONN_MAX_AGE": None, **DATABASE}})
    django.setup()
engine = sqlalchemy.create_engine(PARTS.set(drivername="postgresql+psycopg"))


class Answer(pydantic.BaseModel):
    city: str


class Base(orm.MappedAsDataclass, orm.DeclarativeBase):
    pass


class MappedItem(Base):
    __tablename__ = "items"
    id: orm.Mapped[int] = orm.mapped_column(primary_key=True, init=False)
    price: orm.Mapped[Decimal]


class ModelItem(sqlmodel.SQLModel, table=True):
    __tablename__ = "items"
    id: int | None = sqlmodel.Field(default=None, primary_key=True)
    price: Decimal


class DjangoItem(models.Model):
    price = models.DecimalField(max_digits=9, decimal_places=2)

    class Meta:
        app_label, db_table = "shop", "items"


def mock(path: str = "") -> str:
    return os.environ["MOCK_URL"] + path


def gpt() -> openai.OpenAI:
    return openai.OpenAI(api_key="hunter2", base_url=mock("/openai"))


def aws(make: Any, service: str, path: str = "") -> Any:
    return make(service, endpoint_url=mock(path), region_name="us-east-1", aws_access_key_id="a", aws_secret_access_key="hunter2")


def gemini() -> object:
    with genai.Client(api_key="hunter2", vertexai=False, http_options={"base_url": mock("/gemini")}) as client:
        return client.models.generate_content(model="m", contents="hi")


def with_psycopg(**options: Any) -> object:
    with psycopg.connect(URL, **options) as db:
        return db.execute(SELECT).fetchall()


def with_psycopg2(factory: Any) -> object:
    with psycopg2.connect(URL, cursor_factory=factory) as db, db.cursor() as cursor:
        cursor.execute(SELECT)
        return cursor.fetchall()


async def with_asyncpg() -> object:
    async with asyncpg.create_pool(URL, min_size=1) as pool:
        return dict(await pool.fetchrow(SELECT))


def in_session(query: Callable[[orm.Session], object]) -> object:
    with orm.Session(engine) as session:
        return query(session)


# By name: the step's body, what the workflow reads of its result, and what that must be.
CASES: dict[str, tuple[Callable[[], Any], Callable[[Any], object], object]] = {
    "openai-chat": (
        lambda: gpt().chat.completions.create(**PROMPT),
        lambda got: (got.choices[0].message.content, got.usage.total_tokens),
        ('{"city": "Oslo"}', 7),
    ),
    "openai-responses": (lambda: gpt().responses.create(model="m", input="hi"), lambda got: got.output_text, "hello"),
    "openai-parse": (
        lambda: gpt().chat.completions.parse(**PROMPT, response_format=Answer),
        lambda got: got.choices[0].message.parsed,
        Answer(city="Oslo"),
    ),
    "openai-page": (lambda: gpt().models.list(), lambda got: [model.id for model in got.data], ["m"]),
    "anthropic-message": (
        lambda: anthropic.Anthropic(api_key="hunter2", base_url=mock("/anthropic")).messages.create(**PROMPT, max_tokens=9),
        lambda got: (got.content[0].text, got.content[1].input),
        ("hello", {"city": "Oslo"}),
    ),
    "stripe-payment": (
        lambda: stripe.StripeClient("hunter2", base_addresses={"api": mock()}).v1.payment_intents.create({"amount": 2500, "currency": "eur"}),
        lambda got: (got["amount"], got["metadata"]["order"]),
        (2500, "7"),
    ),
    "boto3-s3": (lambda: aws(boto3.client, "s3").head_object(Bucket="bucket", Key="key"), lambda got: got["LastModified"], SOLD),
    "boto3-dynamodb": (
        lambda: aws(boto3.resource, "dynamodb", "/dynamodb").Table("items").get_item(Key={"id": "a"}),
        lambda got: got["Item"]["price"],
        PRICE,
    ),
    "google-genai": (gemini, lambda got: (got.text, got.parts[0].thought_signature), ("hello", b"\xfe\xff")),
    "requests-headers": (lambda: requests.get(mock("/repos/a/b")).headers, lambda got: got["Content-Type"], "application/json"),
    "psycopg-tuples": (with_psycopg, lambda got: got, [(1, PRICE, SOLD)]),
    "psycopg-namedtuples": (lambda: with_psycopg(row_factory=psycopg.rows.namedtuple_row), lambda got: got[0].price, PRICE),
    "psycopg2-RealDictCursor": (lambda: with_psycopg2(psycopg2.extras.RealDictCursor), lambda got: got[0]["price"], PRICE),
    "psycopg2-DictCursor": (lambda: with_psycopg2(psycopg2.extras.DictCursor), lambda got: got[0][1], PRICE),
    "asyncpg-dict": (with_asyncpg, lambda got: got, {"id": 1, "price": PRICE, "sold": SOLD}),
    "sqlalchemy-mappings": (
        lambda: in_session(lambda session: session.execute(sqlalchemy.text(SELECT)).mappings().all()),
        lambda got: got[0]["price"],
        PRICE,
    ),
    "sqlalchemy-dataclass": (lambda: in_session(lambda session: session.get(MappedItem, 1)), lambda got: (got.id, got.price), (1, PRICE)),
    "sqlmodel-row": (lambda: in_session(lambda session: session.get(ModelItem, 1)), lambda got: (got.id, got.price), (1, PRICE)),
    "django-values": (lambda: list(DjangoItem.objects.values()), lambda got: got, [{"id": 1, "price": PRICE}]),
    "django-namedtuples": (lambda: list(DjangoItem.objects.values_list(named=True)), lambda got: got[0].price, PRICE),
}


async def flow(name: str, w: Workflow) -> None:
    body, read, expected = CASES[name]
    got = read(await w.step(name, body, attempts=1))
    if got != expected:
        raise TypeError(f"got {got!r}, want {expected!r}")
    await w.signal("never")


FLOWS = {name: functools.partial(flow, name) for name in CASES}

if __name__ == "__main__":
    json.dump(Client().replay_workflows("results-python", FLOWS), sys.stdout)
