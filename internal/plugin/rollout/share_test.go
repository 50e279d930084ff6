package rollout

import (
	"fmt"
	"math"
	"testing"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

func plain(number int64) *model.Unit {
	return &model.Unit{Messages: []broker.Message{{SequenceNumber: number}}}
}

func TestPlainMessagesAreSharedEvenly(t *testing.T) {
	for _, of := range []float64{0.01, 0.1, 0.5} {
		share := Share{Of: of}
		for _, step := range []int64{1, 2, 7, 10, 64} {
			got := 0
			const n = 1000
			for i := range int64(n) {
				if share.holdsPlain(17 + i*step) {
					got++
				}
			}
			if want := of * n; math.Abs(float64(got)-want) > 10 {
				t.Errorf("of %d messages, every %dth, %v should be %v, is %d", n, step, of, want, got)
			}
		}
	}
}

func TestAGroupStaysOnItsVersion(t *testing.T) {
	small, large, other := Share{"a", 0.1}, Share{"a", 0.5}, Share{"b", 0.1}
	n, both := 0, 0
	for i := range 20_000 {
		group := fmt.Sprintf("s:customer %d", i)
		if !small.holds(small.Part(group)) {
			continue
		}
		n++
		if !large.holds(large.Part(group)) {
			t.Fatalf("%s leaves the canary when its share grows", group)
		}
		if other.holds(other.Part(group)) {
			both++
		}
	}
	if n < 1800 || n > 2200 {
		t.Errorf("a tenth of 20000 groups is %d", n)
	}
	if both > n/5 {
		t.Errorf("%d of %d groups get the next canary too", both, n)
	}
}

func TestACanaryHasFirstAttemptsOnly(t *testing.T) {
	c := NewCanary(&fake{digest: "old"}, &fake{digest: "new"}, 1)
	for _, tc := range []struct {
		queue   string
		attempt int
		want    string
	}{
		{"q", 1, "new"},
		{"q", 2, "old"},
		{"q/$DeadLetterQueue", 1, "old"},
	} {
		if got := c.Version(&host.Invocation{Queue: tc.queue, Attempt: tc.attempt, Unit: plain(1)}); got != tc.want {
			t.Errorf("attempt %d on %s is made by the %s version, want %s", tc.attempt, tc.queue, got, tc.want)
		}
	}
}
