package deadletter

import (
	"context"
	"strconv"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
)

// purgeStep is how many messages one purge call looks at: well under 50 ms.
const purgeStep = 500

// PlanPurge counts what a purge of path would delete now: waiting messages, but not locked ones.
func (d *DeadLetters) PlanPurge(ctx context.Context, path string) (broker.PurgePlan, error) {
	prefix, queue := d.conn.Keys().PathPrefix(path)
	if _, err := d.dir.QueueEntry(ctx, queue); err != nil {
		return broker.PurgePlan{}, err
	}
	a, err := d.conn.RepeatStrings(ctx, "purge", prefix+"meta", d.conn.Now(), 0, "", "", "", "", "", "")
	if err != nil {
		return broker.PurgePlan{}, err
	}
	plan := broker.PurgePlan{Path: path, Messages: record.Int(a[0]), Last: record.Int(a[1])}
	if len(a) > 2 {
		plan.Cancelling = max(record.Int(a[2]), 0) // -1 for a queue whose keys are gone
	}
	if len(a) > 5 {
		plan.Numbering, plan.Errors, plan.Timers = a[3], record.Int(a[4]), record.Int(a[5])
	}
	return plan, nil
}

// PurgePlanned deletes the planned messages that are still waiting, but no later arrivals, in steps that each block Redis for well
// under 50 ms. It returns how many it deleted. The event purged records who did it.
// Its first step emits the event, so an interrupted purge is recorded too.
func (d *DeadLetters) PurgePlanned(ctx context.Context, plan broker.PurgePlan) (int64, error) {
	prefix, _ := d.conn.Keys().PathPrefix(plan.Path)
	var total int64
	after, pass := "0", "0"
	tell := strconv.FormatInt(plan.Messages, 10)
	if plan.Messages == 0 {
		tell = ""
	}
	path, client := record.Escape(plan.Path), record.Escape(d.conn.Actor(ctx))
	for {
		a, err := d.conn.RepeatStrings(ctx, "purge", prefix+"meta", d.conn.Now(), purgeStep, after, record.ProvenNumber(plan.Last, plan.Numbering), pass, tell, path, client)
		if err != nil {
			return total, err
		}
		if a[0] == record.Renumbered {
			return total, record.RenumberedError(plan.Path)
		}
		tell = ""
		total += record.Int(a[0])
		if err := d.forgetForwarded(ctx, a[3:]); err != nil {
			return total, err
		}
		pass = a[2]
		if a[1] == "0" && pass == "-1" {
			return total, nil
		}
		if a[1] != "0" {
			after = a[1]
		}
	}
}

// Purge deletes all messages that path has when it starts, and returns how many; see PurgePlanned.
func (d *DeadLetters) Purge(ctx context.Context, path string) (int64, error) {
	plan, err := d.PlanPurge(ctx, path)
	if err != nil {
		return 0, err
	}
	return d.PurgePlanned(ctx, plan)
}
