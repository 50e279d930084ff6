"""The handlers of a queue, by message type."""

import inspect
import random
from collections.abc import Callable, Mapping
from typing import Any, TypeVar

from ._exceptions import Postpone
from ._message import Message

_Result = TypeVar("_Result")
Handlers = Callable[[Message[Any]], _Result] | Mapping[str, Callable[[Message[Any]], _Result]]

_MIN_DELAY = 0.2
_SPREAD_GROWTH = 1.05
_MAX_GROWTHS = 84  # which take the spread from 1 s to 60 s


def _handover_delay(message: Message[Any]) -> float:
    """It grows slowly, since a message may meet the wrong worker many times by chance."""
    count = str(message.properties.get("parley.postponements", ""))
    growths = min(int(count), _MAX_GROWTHS) if count.isdecimal() else 0
    return _MIN_DELAY + random.uniform(0, _SPREAD_GROWTH**growths)


class HandlerTable:
    """Leaves a message that has no handler here to other workers."""

    def __init__(self, handlers: Handlers[object]) -> None:
        self.by_type = dict(handlers) if isinstance(handlers, Mapping) else {"*": handlers}
        if not self.by_type or not all(isinstance(name, str) for name in self.by_type):
            raise ValueError("pass a handler, or a dict with one for each message type")
        for handler in self.by_type.values():
            if not callable(handler) or inspect.isgeneratorfunction(handler) or inspect.isasyncgenfunction(handler):
                raise TypeError("the handler must be a function that returns, not a generator")

    def handler_of(self, message: Message[Any]) -> Callable[[Message[Any]], object]:
        handler = self.by_type.get(message.type, self.by_type.get("*"))
        if handler is None:
            remedy = f"start a worker for it, or send one of these types: {', '.join(sorted(self.by_type))}"
            cause = f'UnknownMessageType: no handler for the message type "{message.type}"'
            raise Postpone(_handover_delay(message), f"{cause}; {remedy}")
        return handler
