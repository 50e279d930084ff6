package redisbroker

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

// drainByRanges commits all that is ready. It returns the ids in the order of their delivery, and how many calls got messages but read no range.
func (x *ranged) drainByRanges(free int) (ids []string, callsWithoutRange int) {
	x.t.Helper()
	for units := []*model.Unit(nil); ; ids = append(ids, idsOf(units)...) {
		reads := x.reads.count.Load()
		if units = x.turn(free, commits(units)...); len(units) == 0 {
			clean(x.t, x.b, "q")
			return ids, callsWithoutRange
		}
		if x.reads.count.Load() == reads && len(units) >= rangeSize { // the script itself reads the last few
			callsWithoutRange++
		}
	}
}

func TestGapsKeepBodiesOutOfTheScript(t *testing.T) {
	t.Parallel()
	const backlog, free = 400, 3 * rangeSize
	removals := map[string]func(x *ranged, m broker.Outgoing){
		"deleted": func(x *ranged, m broker.Outgoing) {
			must(x.t, x.b.DeleteMessage(x.t.Context(), "q", x.numberOf(m)))
		},
		"dead-lettered": func(x *ranged, m broker.Outgoing) {
			must(x.t, x.b.DeadLetterMessage(x.t.Context(), "q", x.numberOf(m), "Unwanted", ""))
		},
		"cancelled": func(x *ranged, m broker.Outgoing) {
			m.Delay = time.Hour
			must(x.t, x.b.Cancel(x.t.Context(), "q", x.numberOf(m)))
		},
		"expired": func(x *ranged, m broker.Outgoing) {
			m.TTL = time.Millisecond
			x.send(m)
			x.clock.Add(2)
			_, err := x.b.Maintain(x.t.Context())
			must(x.t, err)
		},
	}
	for name, remove := range removals {
		for server, url := range map[string]string{"Redis": redistest.Shared(t).URL(), "the embedded server": redistest.StartEmbedded(t).URL()} {
			t.Run(name+" on "+server, func(t *testing.T) {
				t.Parallel()
				x, random := newRanged(t, url), rand.New(rand.NewPCG(1, 2))
				var want []string
				for i, m := range messagesFrom(1, backlog) {
					if i == 0 || i == backlog-1 || random.IntN(20) == 0 {
						remove(x, m)
						continue
					}
					x.send(m)
					want = append(want, m.MessageID)
				}
				got, callsWithoutRange := x.drainByRanges(free)
				same(t, "delivered", got, want)
				same(t, "calls whose script read the entries", callsWithoutRange, 0)
			})
		}
	}
}

func (x *ranged) numberOf(m broker.Outgoing) int64 {
	x.t.Helper()
	receipts, err := x.b.Send(x.t.Context(), "q", m)
	must(x.t, err)
	return receipts[0].SequenceNumber
}

// TestWrongGapsLoseNothing: the set is only a hint. With one number too many and one too few, the counts agree although the ranges do not.
func TestWrongGapsLoseNothing(t *testing.T) {
	t.Parallel()
	const backlog, deleted = 6 * rangeSize, 5 * rangeSize
	for name, gaps := range map[string][]int{"none": nil, "one too many": {7, deleted}, "another": {7}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x := newRanged(t, redistest.Shared(t).URL())
			x.send(messagesFrom(1, backlog)...)
			must(t, x.b.DeleteMessage(t.Context(), "q", deleted))
			key := x.b.conn.Keys().Prefix("q") + "gaps"
			x.do(t, "DEL", key)
			for _, number := range gaps {
				x.do(t, "ZADD", key, number, number)
			}
			var want []string
			for _, m := range slices.Delete(messagesFrom(1, backlog), deleted-1, deleted) {
				want = append(want, m.MessageID)
			}
			got, _ := x.drainByRanges(2 * rangeSize)
			slices.Sort(got)
			slices.Sort(want)
			same(t, "delivered", got, want)
		})
	}
}
