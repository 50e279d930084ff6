import pytest
from parley_client.testing import Dev

with Dev("conversing.yaml") as dev:
    dev.send("events", {"n": 1}, properties={"region": "north"})
    assert len(dev.peek("events/Subscriptions/north")) == 1

    dialog = dev.begin_dialog("Test", "Echo")
    dialog.send("DEFAULT", "ping")
    assert dialog.receive()[0]["body"] == "ping"
    assert dialog.receive() == []
    dialog.end()
    with pytest.raises(RuntimeError):
        dialog.send("DEFAULT", "late")
