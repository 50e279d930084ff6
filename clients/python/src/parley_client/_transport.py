import asyncio
import os
import time
from collections.abc import AsyncGenerator, Generator
from typing import Any

import httpx

from ._calls import STREAM_SILENCE, Call, Retries, Settings, answer_of, is_event_stream
from ._exceptions import ParleyError
from ._joining import TaskJoining, ThreadJoining
from ._trace import untraced


class Transport:
    """Has one connection pool for each process: after a fork, two that shared a socket would read each other's answers."""

    def __init__(self, settings: Settings) -> None:
        self.settings = settings
        self._pools: dict[int, httpx.Client] = {}
        self._joining = ThreadJoining(self.once)

    def _pool(self) -> httpx.Client:
        return self._pools.get(os.getpid()) or self._pools.setdefault(os.getpid(), httpx.Client(**self.settings.httpx_options))

    def close(self) -> None:
        if pool := self._pools.pop(os.getpid(), None):
            pool.close()

    def once(self, call: Call, timeout: float) -> Any:
        try:
            return answer_of(self._pool().request(**self.settings.request(call, timeout)))
        except httpx.RequestError as cause:
            raise self.settings.unreachable(cause) from cause

    def retrying(self, call: Call) -> Any:
        if self._joining.pid != os.getpid():  # a fork has only the calling thread
            self._joining = ThreadJoining(self.once)
        retries = Retries(self.settings, call)
        while True:
            timeout = retries.attempt_timeout()
            try:
                return self._joining.once(call, timeout)
            except ParleyError as error:
                pause = retries.pause_after(error)
            time.sleep(pause)

    def stream(self, call: Call) -> Generator[bytes, None, None]:
        try:
            with self._pool().stream(**self.settings.request(call, STREAM_SILENCE)) as response:
                if not is_event_stream(response):
                    response.read()
                    answer_of(response)
                yield from response.iter_bytes()
        except httpx.RequestError as cause:
            raise self.settings.unreachable(cause) from cause


class AsyncTransport:
    """Has one connection pool for each process and event loop, because a connection works only on the loop that opened it."""

    def __init__(self, settings: Settings) -> None:
        self.settings = settings
        self._pools: dict[tuple[int, asyncio.AbstractEventLoop], httpx.AsyncClient] = {}
        self._joining = TaskJoining(self.once)

    def _pool(self) -> httpx.AsyncClient:
        key = os.getpid(), asyncio.get_running_loop()
        if key not in self._pools:
            for pid, loop in list(self._pools):
                if loop.is_closed():
                    self._pools.pop((pid, loop), None)
            self._pools[key] = httpx.AsyncClient(**self.settings.httpx_options)
        return self._pools[key]

    async def close(self) -> None:
        if pool := self._pools.pop((os.getpid(), asyncio.get_running_loop()), None):
            await pool.aclose()

    async def once(self, call: Call, timeout: float) -> Any:
        try:
            return answer_of(await self._pool().request(**self.settings.request(call, timeout)))
        except httpx.RequestError as cause:
            raise self.settings.unreachable(cause) from cause

    async def retrying(self, call: Call) -> Any:
        retries = Retries(self.settings, call)
        while True:
            timeout = retries.attempt_timeout()
            try:
                return await self._joining.once(call, timeout)
            except ParleyError as error:
                pause = retries.pause_after(error)
            await asyncio.sleep(pause)

    async def stream(self, call: Call) -> AsyncGenerator[bytes, None]:
        try:
            async with self._pool().stream(**self.settings.request(call, STREAM_SILENCE)) as response:
                if not is_event_stream(response):
                    await response.aread()
                    answer_of(response)
                async for chunk in response.aiter_bytes():
                    yield chunk
        except httpx.RequestError as cause:
            raise self.settings.unreachable(cause) from cause


class WorkerTransport(AsyncTransport):
    """For the polls and settlements of a worker."""

    async def once(self, call: Call, timeout: float) -> Any:
        with untraced():
            return await super().once(call, timeout)
