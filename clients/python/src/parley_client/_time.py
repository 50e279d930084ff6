import math
import random
from datetime import timedelta

Duration = float | timedelta
"""Seconds, or a timedelta."""

_LONGEST_DURATION = 292 * 365 * 86_400  # the host counts nanoseconds in 64 bits


def seconds(name: str, value: Duration) -> float:
    number = value.total_seconds() if isinstance(value, timedelta) else value
    if not isinstance(number, int | float) or not 0 <= number < math.inf:
        raise ValueError(f"{name} must be a number of seconds or a timedelta, 0 or more; got {value!r}")
    return number


def duration_text(name: str, value: Duration) -> str:
    """Writes a duration as both the API and PostgreSQL read it."""
    if (number := seconds(name, value)) > _LONGEST_DURATION:
        raise ValueError(f"{name} must be at most 292 years, and a number counts seconds; got {value!r}")
    return f"{math.ceil(1000 * number)}ms"


def backoff(failures: int) -> float:
    """The pause after so many failures in a row: 0.1 s doubling to 5 s, less a jitter of up to half."""
    return min(0.1 * 2.0 ** min(failures - 1, 10), 5) * random.uniform(0.5, 1)
