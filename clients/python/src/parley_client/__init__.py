"""Send messages, run jobs and write workers on Parley's HTTP API."""

from . import errors
from ._async import AsyncClient, AsyncJob
from ._exceptions import DeadLetter, Fatal, ParleyError, Postpone, RetryAfter
from ._message import Message
from ._outbox import enqueue
from ._outgoing import BatchMessage
from ._push import verify_push
from ._sync import Client, Job
from ._wire import Job as JobState
from ._wire import JobOutput, Receipt, Schedule
from ._workflow.api import Workflow
from ._workflow.dialog import Dialog, DialogError, Reply
from ._workflow.recorded import ChildCancelled, ChildFailed, StepFailed
from ._workflow.step import Step

__all__ = [
    "AsyncClient",
    "AsyncJob",
    "BatchMessage",
    "ChildCancelled",
    "ChildFailed",
    "Client",
    "DeadLetter",
    "Dialog",
    "DialogError",
    "Fatal",
    "Job",
    "JobOutput",
    "JobState",
    "Message",
    "ParleyError",
    "Postpone",
    "Receipt",
    "Reply",
    "RetryAfter",
    "Schedule",
    "Step",
    "StepFailed",
    "Workflow",
    "enqueue",
    "errors",
    "verify_push",
]
