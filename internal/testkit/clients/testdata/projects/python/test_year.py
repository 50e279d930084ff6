import os
from datetime import timedelta

from parley_client import Workflow
from parley_client.testing import Dev

DAY = timedelta(days=1)
DAYS = int(os.environ["DAYS"])


async def daily(w: Workflow, _: None) -> int:
    for _day in range(DAYS):
        await w.sleep("a day", DAY)
    return DAYS


def test_each_daily_sleep_ends() -> None:
    with Dev() as dev:
        dev.start_worker(dev.workflow, "shop", daily)
        job = dev.start_job("shop", None)
        dev.advance((DAYS - 1) * DAY)
        assert job.state()["status"] == "waiting"
        dev.advance(DAY)
        assert job.state()["result"] == DAYS
