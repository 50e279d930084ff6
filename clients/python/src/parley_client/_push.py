import base64
import hmac
import re
import time
from collections.abc import Iterable
from typing import Protocol

from .errors import InvalidSignature

_TOLERANCE = 5 * 60


class _Headers(Protocol):
    def items(self) -> Iterable[tuple[str, str]]: ...


def verify_push(secret: str, headers: _Headers, body: bytes | str) -> None:
    """Checks the Standard Webhooks signature of a push plugin's request, and that it is at most five minutes old.

    It raises InvalidSignature. body must be the bytes or the text as received.
    """
    try:
        key = base64.b64decode(secret.strip().removeprefix("whsec_"), validate=True)
    except ValueError:
        key = b""
    if not key:
        raise ValueError("the signing secret must be base64, optionally after whsec_")
    if not isinstance(body, bytes | str):
        raise TypeError("the body must be the bytes or the text as received, not parsed JSON")
    found = {name.lower(): value for name, value in headers.items()}
    for name in ("webhook-id", "webhook-timestamp", "webhook-signature"):
        if not found.get(name):
            raise InvalidSignature(f"the request has no header {name}")
    timestamp = found["webhook-timestamp"]
    if not re.fullmatch("[0-9]{1,12}", timestamp) or abs(time.time() - int(timestamp)) > _TOLERANCE:
        raise InvalidSignature("the request's timestamp is more than five minutes from this machine's time")
    signed = f"{found['webhook-id']}.{timestamp}.".encode(errors="replace") + (body.encode() if isinstance(body, str) else body)
    expected = b"v1," + base64.b64encode(hmac.digest(key, signed, "sha256"))
    if not any(hmac.compare_digest(expected, signature) for signature in found["webhook-signature"].encode(errors="replace").split()):
        raise InvalidSignature("no signature of the request matches the secret")
