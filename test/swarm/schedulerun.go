package main

import "parley/broker/redisbroker"

const runOnDemand verb = "run a schedule"

const runsOnDemand = 2

// cron is that of every schedule. One that runs on demand is never due by itself, so its runs can be counted.
func (w *world) cron() string {
	if w.has["schedule-run"] {
		return "0 0 29 2 *"
	}
	return "* * * * * *"
}

func (w *world) runSchedule(b *redisbroker.Broker, c *client) {
	for range runsOnDemand {
		_ = w.record(runOnDemand, func() error {
			info, err := b.Schedule(w.ctx, c.name)
			if err == nil {
				_, err = b.RunSchedule(w.ctx, &info)
			}
			return err
		}, c.messages[0].ID)
	}
}

// checkRunsOnDemand compares the runs that had an effect with those that were asked for. That at least one has is checked as for any schedule.
func (c *checker) checkRunsOnDemand(t task, runs int) {
	asked := 0
	for _, e := range c.find(runOnDemand, t.ID) {
		if e.answer != rejected {
			asked++
		}
	}
	if c.has["schedule-run"] && runs > asked {
		c.fail(1, "the schedule of %s ran %d times on %d requests", t.ID, runs, asked)
	}
}
