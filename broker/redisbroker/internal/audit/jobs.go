package audit

import (
	"context"
	"slices"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
)

var jobIndexes = []string{"scheduled", "active", "waiting", "failed", "completed", "cancelled"}

// jobs compares the records of a job queue with its messages. A repair fails the jobs whose message is gone.
func (a *auditor) jobs(ctx context.Context, queue string, repair bool) error {
	if e, _ := a.auditor.dir.Now().Queue(queue); !e.Settings.Jobs.On() {
		return nil
	}
	c := a.auditor.conn
	for _, index := range jobIndexes {
		for below := "0"; ; {
			reply, err := c.RepeatStrings(ctx, "job_audit", c.Keys().Prefix(queue)+"meta", c.Now(), index, below, record.Flag(repair))
			if err != nil {
				return err
			}
			for f := range slices.Chunk(reply[1:], 4) {
				list := &a.rep.Differences
				if f[3] == "1" {
					list = &a.rep.Repaired
				}
				*list = append(*list, broker.Difference{Queue: queue, Rule: f[0], Want: record.Unescape(f[1]), Got: f[2]})
			}
			if below = reply[0]; below == "0" {
				break
			}
		}
	}
	return nil
}
