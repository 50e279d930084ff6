package redisbroker

import (
	"fmt"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/testkit/redistest"
)

// TestScheduledOfAnEarlierVersion: what was stored before the numbers were listed is peeked in their order, too, and can be cancelled.
func TestScheduledOfAnEarlierVersion(t *testing.T) {
	_, fx := newHarness(t, redistest.StartEmbedded(t).URL(), nil)
	applyDefinitions(t, fx.b, queuesNamed("q"))
	later := func(id string, delay time.Duration) int64 {
		r, err := fx.b.Send(t.Context(), "q", broker.Outgoing{MessageID: id, Delay: delay})
		if err != nil {
			t.Fatal(err)
		}
		return r[0].SequenceNumber
	}
	old := later("a", 3*time.Hour)
	later("b", 2*time.Hour)
	if err := fx.b.conn.Redis().Del(t.Context(), fx.b.conn.Keys().Prefix("q")+"schn").Err(); err != nil {
		t.Fatal(err)
	}
	later("c", time.Hour)
	peeked := func() (ids []string) {
		all, err := fx.b.Peek(t.Context(), "q", 0, 9)
		if err != nil {
			t.Fatal(err)
		}
		for i := range all {
			ids = append(ids, all[i].MessageID)
		}
		return ids
	}
	if got := fmt.Sprint(peeked()); got != "[a b c]" {
		t.Errorf("peek shows %s", got)
	}
	if err := fx.b.Cancel(t.Context(), "q", old); err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(peeked()); got != "[b c]" {
		t.Errorf("after the first was cancelled peek shows %s", got)
	}
}
