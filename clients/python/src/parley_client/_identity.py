"""How a worker introduces itself to the host, for parley workers."""

import functools
import os
import socket
from importlib import metadata
from urllib.parse import urlencode


@functools.cache
def _client() -> str:
    try:
        return "python/" + metadata.version("parley_client")
    except metadata.PackageNotFoundError:  # it runs from its source
        return "python"


def worker_headers(running: int) -> dict[str, str]:
    return {"x-parley-worker": urlencode({"name": f"{socket.gethostname()}:{os.getpid()}", "client": _client(), "running": running})}
