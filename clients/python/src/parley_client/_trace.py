"""Propagates trace context if OpenTelemetry is installed."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager

try:
    from opentelemetry import context, propagate, trace

    _INSTALLED = True
except ImportError:
    _INSTALLED = False

_W3C_HEADERS = ("traceparent", "tracestate", "baggage")


def trace_headers() -> dict[str, str]:
    headers: dict[str, str] = {}
    if _INSTALLED:
        propagate.inject(headers)
    return {name: headers[name] for name in _W3C_HEADERS if name in headers}


@contextmanager
def in_trace_of(properties: Mapping[str, object], traceparent: str | None) -> Iterator[None]:
    """Enters the span of the attempt, or without one the context that the message's properties carry."""
    if not _INSTALLED:
        yield
        return
    if traceparent:
        properties = {**properties, "traceparent": traceparent}
    token = context.attach(propagate.extract({name: str(properties[name]) for name in _W3C_HEADERS if name in properties}))
    try:
        yield
    finally:
        context.detach(token)


@contextmanager
def in_trace_of_step(traceparent: str | None) -> Iterator[None]:
    """Keeps the baggage of the workflow's function, and a span that it has opened. Otherwise it enters the span of the attempt."""
    span = trace.get_current_span().get_span_context() if _INSTALLED and traceparent else None
    if not span or not traceparent or (span.is_valid and not span.is_remote):
        yield
        return
    token = context.attach(
        propagate.extract({"traceparent": traceparent, "tracestate": span.trace_state.to_header()}, context.get_current())
    )
    try:
        yield
    finally:
        context.detach(token)


@contextmanager
def untraced() -> Iterator[None]:
    """For a worker's own request, which belongs to no message. HTTP instrumentation would start a trace for each."""
    if not _INSTALLED:
        yield
        return
    # The API has no public name for the key that every instrumentation checks.
    token = context.attach(context.set_value(getattr(context, "_SUPPRESS_INSTRUMENTATION_KEY", "suppress_instrumentation"), True))
    try:
        yield
    finally:
        context.detach(token)
