package brokertest

import (
	"fmt"
	"time"

	"parley/broker"
)

// schedules has the helpers for the schedule named tick and its runs.
type schedules part

// apply applies schedule tick, whose runs go to workSvc. The clock is at a whole minute.
func (ss schedules) apply(spec string) {
	ss.t.Helper()
	ss.env.apply(broker.Definitions{Schedules: []broker.Schedule{{Name: "tick", Cron: spec, To: workSvc}}})
}

// planned is the message id of the run of tick that long after the clock's start.
func (ss schedules) planned(after time.Duration) string {
	return ss.plannedAt(time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC).Add(after))
}

// plannedAt is the message id of the run of tick at an instant.
func (ss schedules) plannedAt(at time.Time) string { return fmt.Sprintf("tick@%d", at.UnixMilli()) }

// runs consumes what waits on workQueue and returns the message ids.
func (ss schedules) runs() []string {
	ss.t.Helper()
	var ids []string
	w := ss.env.open(workQueue, 1)
	defer w.close()
	for {
		rep := w.receive()
		if len(rep.Units) == 0 {
			return ids
		}
		for _, m := range rep.Units[0].Messages {
			ids = append(ids, m.MessageID)
		}
		w.commit(rep.Units[0])
	}
}
