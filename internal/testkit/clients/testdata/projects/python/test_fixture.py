from pathlib import Path

import pytest
from parley_client import ParleyError
from parley_client.testing import Dev


def test_a_plain_worker_gets_each_run_of_a_schedule_unless_those_are_off(tmp_path: Path) -> None:
    config = tmp_path / "hourly.yaml"
    config.write_text("queues: [{name: q}]\nschedules: [{name: s, cron: '@every 1h', queue: q}]")
    for schedules, want in (True, 5), (False, 0):
        runs: list[object] = []
        with Dev(config, schedules=schedules) as dev:
            dev.start_worker(dev.work, "q", runs.append)
            dev.advance(5 * 3600)
            assert len(runs) == want


def test_a_delivery_can_be_peeked_at(tmp_path: Path) -> None:
    config = tmp_path / "hook.yaml"
    config.write_text("queues: [{name: q}]\nwebhooks: [{name: gh, provider: github, secret: 'env:KEY', queue: q}]")
    with Dev(config, env={"KEY": "a secret"}) as dev:
        dev.deliver_webhook("gh", {"a": 1}, id="d1", event="push")
        dev.deliver_webhook("gh", b'{"b":2}', id="d2", event="push")
        assert [(m["message_id"], m["body"]) for m in dev.peek("q")] == [("d1", '{"a": 1}'), ("d2", '{"b":2}')]


def test_mistakes_are_named(monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(RuntimeError, match="missing.yaml"):
        Dev("missing.yaml")
    with pytest.raises(ParleyError, match="typo"), Dev() as dev:
        dev.start_worker(dev.work, "typo", print)
        next(iter(dev._workers)).join()
    monkeypatch.setenv("PARLEY_BINARY", "./missing")
    with pytest.raises(RuntimeError, match="put it on PATH"):
        Dev()
