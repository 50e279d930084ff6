"""How exceptions travel to the host."""

import contextlib
import math

from .. import _wire
from .._cause import cause_of, cause_with_stack, error_text, leaves
from .._exceptions import DeadLetter, Fatal, Postpone, RetryAfter
from .._json import to_json
from .._locks import clip
from .._time import Duration, seconds
from .recorded import ChildFailed, StepFailed

_BUGS = (
    *(TypeError, NameError, AttributeError, LookupError, ArithmeticError, AssertionError),
    *(ImportError, SyntaxError, RecursionError, MemoryError, NotImplementedError),
)


def milliseconds(name: str, duration: Duration) -> int:
    return math.ceil(round(1000 * seconds(name, duration), 6))


def is_bug(error: BaseException) -> bool:
    """A bug must wait for its fix. Any other error is the workflow's decision to fail, and starts the undo steps."""
    is_builtin_bug = isinstance(error, _BUGS) and type(error).__module__ == "builtins"
    return is_builtin_bug or isinstance(error, DeadLetter | Postpone) or not isinstance(error, Exception)


def encode_cause(error: BaseException) -> str:
    with contextlib.suppress(Exception):  # str of an exception can raise
        return to_json(cause_of(error))
    return ""


def encode_thrown(error: BaseException) -> str:
    """An error from the journal has no stack trace of its own, and must not hide that of its step."""
    if not all(isinstance(leaf, StepFailed | ChildFailed) for leaf in leaves(error)):
        with contextlib.suppress(Exception):
            return to_json(cause_with_stack(error))
    return encode_cause(error)


def failure_of(error: BaseException, in_step: bool, within: BaseException | None = None) -> _wire.TaskFailure:
    failure: _wire.TaskFailure = {"kind": "error", "message": type(error).__name__, "cause": encode_cause(error)}
    with contextlib.suppress(Exception):
        failure["message"] = clip(error_text(error))
        failure["cause"] = to_json(cause_with_stack(error, within))
    for leaf in leaves(error):
        if isinstance(leaf, DeadLetter):
            failure = {"kind": "dead-letter", "reason": clip(leaf.reason), "message": clip(leaf.description)}
            if leaf._properties:
                failure["properties"] = to_json(leaf._properties)
            return failure
        if isinstance(leaf, Postpone):
            failure = {"kind": "postpone", "message": clip(leaf.description)}
        if isinstance(leaf, RetryAfter) or (isinstance(leaf, Postpone) and leaf.delay):
            failure["delay"] = milliseconds("delay", leaf.delay)
        if in_step and (isinstance(leaf, Fatal) or isinstance(leaf.__cause__, Fatal)):
            failure["kind"] = "fatal"
    return failure


def with_discarded(failure: _wire.TaskFailure, effects: list[_wire.TaskEffect]) -> _wire.TaskFailure:
    """Tells an operator who supplies a step's result which of its effects are lost."""
    if failure["kind"] != "invalid":
        return failure
    distinct = {(effect["kind"], str(effect["queue"])) for effect in effects}
    discarded = [{"kind": kind, "queue": queue} for kind, queue in distinct]
    return {**failure, "cause": to_json({"name": "Error", "message": failure["message"], "discarded": discarded})}
