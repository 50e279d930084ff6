package redisbroker

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// TestABrokenQueueHoldsUpNoOther spoils keys of the first queues of the alphabet: what is due on the others arrives all the same, and
// what is wrong is said once, and once more when it is mended.
func TestABrokenQueueHoldsUpNoOther(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for name, url := range map[string]string{"real": redistest.Shared(t).URL(), "embedded": redistest.StartEmbedded(t).URL()} {
		t.Run(name, func(t *testing.T) {
			tier.NoRaceIfEmbedded(t)
			t.Parallel()
			var mu sync.Mutex
			var lines []string
			h, fx := newHarness(t, url, nil)
			fx.opt.Log = func(msg string, args ...any) {
				mu.Lock()
				defer mu.Unlock()
				lines = append(lines, fmt.Sprint(msg, args))
			}
			b := fx.open(t)
			var defs broker.Definitions
			for _, q := range []string{"a", "b", "y", "z"} {
				defs.Queues = append(defs.Queues, broker.DefaultQueue(q, false))
			}
			applyDefinitions(t, fx.b, defs)
			for _, q := range []string{"y", "z"} {
				if _, err := b.Send(t.Context(), q, broker.Outgoing{Delay: time.Second}); err != nil {
					t.Fatal(err)
				}
			}
			fx.do(t, "SET", b.conn.Keys().Prefix("a")+"retry", "not a sorted set")
			fx.do(t, "SET", b.conn.Keys().Prefix("b")+"txs", "not a hash")
			h.Advance(2 * time.Second)
			promoted := 0
			for range 3 {
				rep, err := b.Maintain(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				promoted += rep.Promoted
			}
			if promoted != 2 {
				t.Errorf("%d delayed messages arrived, want 2", promoted)
			}
			fx.do(t, "DEL", b.conn.Keys().Prefix("a")+"retry", b.conn.Keys().Prefix("b")+"txs")
			h.Advance(3 * time.Minute) // a task with no work left does not run again: its recorded failure expires instead
			redistest.Eventually(t, "the broken queues to be kept again", func() bool {
				if _, err := b.Maintain(t.Context()); err != nil {
					t.Fatal(err)
				}
				mu.Lock()
				defer mu.Unlock()
				return strings.Count(strings.Join(lines, "\n"), "works again") == 2
			})
			log := strings.Join(lines, "\n")
			repeats := len(slices.Compact(slices.Sorted(slices.Values(lines)))) < len(lines)
			if repeats || !strings.Contains(log, "go on[queue a ") || !strings.Contains(log, "go on[queue b ") {
				t.Errorf("want each failure of both queues logged once:\n%s", log)
			}
		})
	}
}
