import json
from collections.abc import Mapping

from ._json import to_json
from ._time import Duration, duration_text


class ParleyError(Exception):
    """An error of a Parley host, or of the way to it. The module errors has a subclass for each code."""

    def __init__(self, message: str, code: str = "", status: int = 0) -> None:
        super().__init__(message)
        self.code = code or type(self).__name__
        """The reason. A newer host may send one that has no subclass."""
        self.status = status
        """The HTTP status, or 0 without an answer."""
        self.idempotency_key: str | None = None
        """Of a failed send. Pass it to a repeat within five minutes, and the message is stored only once."""
        self._retry_after = 0.0


class DeadLetter(Exception):
    """Raise it in a handler to move the message to the dead-letter queue, without a retry.

    properties are set on the dead letter.
    """

    _properties: dict[str, object] | None = None

    def __init__(self, reason: str, description: str = "", *, properties: Mapping[str, object] | None = None) -> None:
        super().__init__(reason, description)
        self.reason = reason
        self.description = description
        if properties:
            self._properties = json.loads(to_json(dict(properties)))


class Postpone(Exception):
    """Raise it in a handler to get the message again later, without counting a failure.

    The default delay is 1 s, doubling with each postponement to 5 min.
    """

    def __init__(self, delay: Duration = 0, description: str = "") -> None:
        super().__init__(delay, description)
        self._delay_text = duration_text("delay", delay)
        self.delay = delay
        self.description = description


class Fatal(Exception):
    """Raise it, or a subclass, in a step of a workflow to fail the step without a retry."""


class RetryAfter(Exception):
    """Raise it in a step of a workflow to count a failure, and retry after the delay in place of the backoff."""

    def __init__(self, delay: Duration, description: str = "") -> None:
        super().__init__(delay, description)
        duration_text("delay", delay)
        self.delay = delay
        self.description = description

    def __str__(self) -> str:
        return self.description
