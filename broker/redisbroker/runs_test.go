package redisbroker

import (
	"slices"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// runRig has a reader that holds a run of the messages 1 to 4 of a session, while 5 to 7 wait.
type runRig struct {
	*rig
	r   model.Reader
	req model.TurnRequest
	run []*model.Unit
}

func newRunRig(t *testing.T, change func(*broker.QueueSettings)) *runRig {
	x := &runRig{rig: newRig(t, nil)}
	x.configure("q", change)
	x.send("q", 8, broker.Outgoing{SessionID: "s"})
	x.r, x.req = x.reader("q", 8, 1)
	x.req.Run = 4
	head := x.turn(model.Settlement{Unit: x.turn().Units[0]}).Units[0]
	x.run = append([]*model.Unit{head}, head.Following...)
	return x
}

func (x *runRig) turn(settle ...model.Settlement) model.TurnReply {
	x.t.Helper()
	x.req.Settle = settle
	rep, err := x.r.Turn(x.t.Context(), x.req)
	x.ok(err)
	return rep
}

// end settles the run, receives nothing, and closes the reader.
func (x *runRig) end(settle []model.Settlement) (got []model.Consequence) {
	x.t.Helper()
	for i := range settle {
		settle[i].Unit = x.run[i]
	}
	x.req.Free, x.req.Empty = nil, 0
	for _, res := range x.turn(settle...).Results {
		got = append(got, res.Consequence)
	}
	x.audit()
	x.ok(x.r.Close(x.t.Context()))
	return got
}

// wantWaiting drains the queue. A message is written as its id, and a star for each counted delivery.
func (x *runRig) wantWaiting(want string) {
	x.t.Helper()
	x.after(time.Hour)
	var got []string
	x.drain("q", 1, 1, func(u *model.Unit) model.Settlement {
		got = append(got, u.Messages[0].MessageID+strings.Repeat("*", u.Messages[0].DeliveryCount))
		return model.Settlement{}
	})
	if waiting := strings.Join(got, " "); waiting != want {
		x.t.Errorf("waiting: %q, want %q", waiting, want)
	}
	x.audit()
}

func TestARunStopsAtItsFirstUnitThatDoesNotCommit(t *testing.T) {
	type settlements = []model.Settlement
	type results = []model.Consequence
	const done, back = model.Committed, model.Released
	var commit model.Settlement
	release := model.Settlement{Verdict: model.VerdictRelease}
	rollback := model.Settlement{Verdict: model.VerdictRollback, Pause: time.Second}
	with := func(e model.Effect) model.Settlement { return model.Settlement{Effects: []model.Effect{e}} }
	send := with(model.Effect{Kind: model.EffectSendTo, Queue: "out"})
	put := func(key string) model.Settlement {
		return with(model.Effect{Kind: model.EffectPutState, Key: key, Value: make([]byte, 60)})
	}
	for name, c := range map[string]struct {
		settle  settlements
		want    results
		waiting string
	}{
		"all commit":        {settlements{commit, send, commit, commit}, results{done, done, done, done}, "5 6 7"},
		"none started":      {settlements{release, release, release, release}, results{back, back, back, back}, "1 2 3 4 5 6 7"},
		"cut short":         {settlements{commit, commit, release, release}, results{done, done, back, back}, "3 4 5 6 7"},
		"the head fails":    {settlements{rollback, release, release, release}, results{model.RolledBack, back, back, back}, "1* 2 3 4 5 6 7"},
		"a follower fails":  {settlements{commit, rollback, release, release}, results{done, model.RolledBack, back, back}, "2* 3 4 5 6 7"},
		"a dead letter":     {settlements{commit, {Verdict: model.VerdictDeadLetter, Reason: "Bad"}, release, release}, results{done, model.DeadLettered, back, back}, ""},
		"a commit parks":    {settlements{commit, with(model.Effect{Kind: model.EffectDeadLetter, Reason: "Bad"}), release, release}, results{done, done, back, back}, ""},
		"the state adds up": {settlements{put("a"), put("b"), send, rollback}, results{done, model.Refused, back, back}, "2* 3 4 5 6 7"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x := newRunRig(t, func(q *broker.QueueSettings) { q.MaxStateSize, q.OnDeadLetter = 100, "park" })
			same(t, "results", x.end(c.settle), c.want)
			sent := 0
			for i, s := range c.settle {
				if c.want[i] == done && len(s.Effects) > 0 && s.Effects[0].Kind == model.EffectSendTo {
					sent++
				}
			}
			x.wantCounts("out", broker.Counts{Ready: int64(sent)})
			x.wantWaiting(c.waiting)
		})
	}
}

func TestARunOfADeadReaderReturnsInOrderAndUncounted(t *testing.T) {
	for name, meanwhile := range map[string]func(*runRig){
		"as handed out":      func(*runRig) {},
		"after another turn": func(x *runRig) { x.send("q", 1, broker.Outgoing{}); x.turn(model.Settlement{Unit: x.turn().Units[0]}) },
		"after a lost reply": func(x *runRig) { x.wire.loseReply(0, 1); x.turn() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x := newRunRig(t, func(*broker.QueueSettings) {})
			meanwhile(x)
			x.wantCounts("q", broker.Counts{Ready: 3, Locked: 4})
			x.wantWaiting("1 2 3 4 5 6 7")
		})
	}
}

func TestARunIsSettledOnceWhenItsCallIsLost(t *testing.T) {
	for name, lose := range map[string]func(*wire, int, int){"call": (*wire).loseCall, "reply": (*wire).loseReply} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x := newRunRig(t, func(*broker.QueueSettings) {})
			lose(x.wire, 0, 1)
			got := x.end([]model.Settlement{{}, {}, {Verdict: model.VerdictRollback}, {Verdict: model.VerdictRelease}})
			same(t, "results", got, []model.Consequence{model.Committed, model.Committed, model.RolledBack, model.Released})
			x.wantWaiting("3* 4 5 6 7")
		})
	}
}

func TestARunUsesUpTheOfferedPlaces(t *testing.T) {
	x := newRunRig(t, func(*broker.QueueSettings) {})
	x.req.Free, x.req.Empty = x.req.Free[:2], 2
	var settle []model.Settlement
	for _, u := range x.run {
		settle = append(settle, model.Settlement{Unit: u})
	}
	if units := x.turn(settle...).Units; len(units) != 1 || len(units[0].Following) != 1 {
		t.Errorf("two places got %d runs, the first with %d followers", len(units), len(units[0].Following))
	}
}

func TestARunIsNotSplitByTheBudgetOfACall(t *testing.T) {
	x := newRunRig(t, func(*broker.QueueSettings) {})
	many := model.Settlement{Effects: slices.Repeat([]model.Effect{{Kind: model.EffectSendTo, Queue: "out"}}, 400)}
	same(t, "results", x.end([]model.Settlement{many, many, many, many}), slices.Repeat([]model.Consequence{model.Committed}, 4))
	x.wantWaiting("5 6 7")
}

func TestRateLimitedQueuesHaveNoRuns(t *testing.T) {
	x := newRunRig(t, func(q *broker.QueueSettings) {
		q.RateLimit = broker.RateLimit{Rate: broker.Rate{Count: 1000, Per: time.Second}, Burst: 100}
	})
	if len(x.run) != 1 {
		t.Errorf("a run of %d", len(x.run))
	}
}

func TestACorruptBodyInARunIsDeadLetteredAlone(t *testing.T) {
	x := &runRig{rig: newRig(t, nil)}
	x.configure("q", withZstdAndNoParking)
	x.send("q", 3, broker.Outgoing{SessionID: "s"})
	raw := x.sendCorrupt("q", "s")
	x.send("q", 1, broker.Outgoing{SessionID: "s", MessageID: "after"})
	x.r, x.req = x.reader("q", 8, 1)
	x.req.Run = 4
	var ids []string
	var settle []model.Settlement
	for range 10 {
		units := x.turn(settle...).Units
		settle = nil
		for _, head := range units {
			for _, u := range append([]*model.Unit{head}, head.Following...) {
				ids, settle = append(ids, u.Messages[0].MessageID), append(settle, model.Settlement{Unit: u})
			}
		}
	}
	same(t, "delivered", ids, []string{"0", "1", "2", "after"})
	x.wantCorruptDeadLetter("q", raw)
}
