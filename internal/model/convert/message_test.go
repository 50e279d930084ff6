package convert

import (
	"math"
	"testing"
	"time"

	"parley/broker"
)

func TestAWorkflowWithoutADeadlineIsNotDue(t *testing.T) {
	t.Parallel()
	never, month := time.Now().Add(math.MaxInt32*time.Second), time.Now().Add(720*time.Hour)
	for _, c := range []struct {
		job       string
		at, shown time.Time
	}{{"uid", never, time.Time{}}, {"uid", month, month}, {"", never, never}} {
		m := Message(&broker.Message{JobUID: c.job, Status: broker.StatusScheduled, ScheduledAt: c.at})
		if !m.ScheduledTime.Time().Equal(c.shown) {
			t.Errorf("job %q at %v is shown as due at %v", c.job, c.at, m.ScheduledTime.Time())
		}
	}
}
