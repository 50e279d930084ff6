package redisbroker

import (
	"testing"
	"time"

	"parley/broker"
)

func TestARepairAdvancesACounterThatIsBehindItsStream(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	x.send("out", 1, broker.Outgoing{MessageID: "first"})
	x.send("out", 1, broker.Outgoing{MessageID: "tomorrow", Delay: 24 * time.Hour})
	loseCounters(x, "out", func() {
		x.send("out", 1, broker.Outgoing{MessageID: "lost"})
		x.send("out", 1, broker.Outgoing{MessageID: "in a session", SessionID: "s"})
		x.send("out", 1, broker.Outgoing{MessageID: "later", Delay: time.Hour})
	})
	wantRepaired(x, 1)
	x.send("out", 1, broker.Outgoing{MessageID: "next"})
	x.wantCounts("out", broker.Counts{Ready: 4, Scheduled: 2})
	x.audit()
}
