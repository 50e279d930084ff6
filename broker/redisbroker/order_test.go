package redisbroker

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/tier"
)

func TestMessagesDueTogetherKeepTheirOrder(t *testing.T) {
	for _, n := range []int{12, 2500} { // within one page, and more than are ranked at once
		t.Run(strconv.Itoa(n), func(t *testing.T) {
			x := newRig(t, nil)
			x.send("q", n, broker.Outgoing{SessionID: "s", Delay: 2 * time.Second})
			x.after(2 * time.Second)
			x.wantOrder("q", numbered(n)...)
		})
	}
}

func TestMessagesExpiringTogetherAreDeadLetteredInOrder(t *testing.T) {
	x := newRig(t, nil)
	x.configure("q", func(q *broker.QueueSettings) { q.DeadLetterTTL = true })
	x.send("q", 300, broker.Outgoing{TTL: time.Second})
	x.after(time.Second)
	if got := x.drain(broker.FormatDeadLetterPath("q"), 1, 1, alwaysCommit); !slices.Equal(got, numbered(300)) {
		t.Errorf("dead letters came as %v", got)
	}
}

func TestAgeingServesSessionsOfOneMillisecondOldestFirst(t *testing.T) {
	x := newRig(t, nil)
	x.configure("q", func(q *broker.QueueSettings) { q.PriorityAging = time.Minute })
	for _, id := range []string{"c", "b", "a"} {
		x.send("q", 1, broker.Outgoing{MessageID: id, SessionID: id})
	}
	x.file("q")
	x.wantOrder("q", "c", "b", "a")
}

func forwardToOut(q *broker.QueueSettings) { q.ForwardTo = "out" }

func TestANewMessageIsForwardedAfterTheBacklog(t *testing.T) {
	x := newRig(t, nil)
	x.send("q", 1, broker.Outgoing{MessageID: "first", SessionID: "s"})
	x.configure("q", forwardToOut)
	x.send("q", 1, broker.Outgoing{MessageID: "second", SessionID: "s"})
	x.wantOrder("out", "first", "second") // without a host
	x.audit()
}

// One script call stores the due message behind the backlog, and then forwards both.
func TestAMessageThatIsForwardedWhenDueLeavesNoExpiry(t *testing.T) {
	x := newRig(t, nil)
	x.send("q", 1, broker.Outgoing{MessageID: "waiting"})
	x.send("q", 1, broker.Outgoing{MessageID: "due", Delay: time.Second, TTL: time.Hour})
	x.configure("q", forwardToOut)
	x.after(2 * time.Second)
	x.wantOrder("out", "waiting", "due")
	x.audit()
}

func TestForwardingWaitsForTheLockedMessageOfASession(t *testing.T) {
	tier.Slow(t)
	x := newRig(t, nil)
	x.send("q", 1500, broker.Outgoing{SessionID: "s"})
	locked := x.receive("q", model.ReceiveOptions{})
	x.configure("q", forwardToOut)
	x.send("q", 1, broker.Outgoing{MessageID: "last", SessionID: "s"})
	x.send("q", 1, broker.Outgoing{MessageID: "other", SessionID: "t"})
	x.after(time.Second)
	x.wantOrder("out", "other")
	x.wantBlocked("q", "forwarding", "locked")
	x.settle("q", locked, model.Settlement{Verdict: model.VerdictRelease})
	x.after(time.Second)
	x.wantOrder("out", append(numbered(1500), "last")...)
	x.wantResumed("q", "forwarding")
}

// topic defines the topic t with the subscriptions small, which has that quota, and large, and returns their paths.
func (x *rig) topic(quota int) (small, large string) {
	queues := []broker.QueueSettings{broker.DefaultTopic("t"), broker.DefaultSubscription("t", "small"), broker.DefaultSubscription("t", "large")}
	queues[1].MaxSize = quota
	applyDefinitions(x.t, x.b, broker.Definitions{Queues: queues})
	return queues[1].Name, queues[2].Name
}

func TestADirectSendFollowsAPendingFanOut(t *testing.T) {
	x := newRig(t, nil)
	_, sub := x.topic(0)
	x.commitEffects([]model.Effect{{Kind: model.EffectSendTo, Queue: "t", Message: broker.Outgoing{MessageID: "first", SessionID: "s"}}})
	x.send("t", 1, broker.Outgoing{MessageID: "second", SessionID: "s"})
	x.info(sub)
	x.wantOrder(sub, "first", "second")
	x.audit()
}

func TestPurgeAfterEndKeepsTheCounters(t *testing.T) {
	for name, group := range map[string]string{"in its own group": "", "in another": "11111111-1111-4111-8111-111111111111"} {
		t.Run(name, func(t *testing.T) {
			x := newRig(t, nil)
			e := x.dialog(20)
			x.file("to")
			if group != "" {
				x.ok(x.b.Move(t.Context(), e.FarHandle, group, 0))
			}
			x.ok(x.b.End(t.Context(), e.FarHandle, model.Ending{}, 0))
			_, err := x.b.Purge(t.Context(), "to")
			x.ok(err)
			x.wantOrder("to")
			x.wantCounts("to", broker.Counts{})
			x.audit()
		})
	}
}

func TestBackoffOfALargeUnitKeepsTheCounters(t *testing.T) {
	tier.Slow(t)
	for name, ready := range map[string]int64{"it is over": 1100, "the conversation ends": 0} {
		t.Run(name, func(t *testing.T) {
			x := newRig(t, nil)
			e := x.dialog(1100)
			x.drain("to", 1, 1100, func(*model.Unit) model.Settlement {
				return model.Settlement{Verdict: model.VerdictRollback, Pause: time.Second}
			})
			x.wantCounts("to", broker.Counts{Retrying: 1100})
			if ready == 0 {
				x.ok(x.b.End(t.Context(), e.FarHandle, model.Ending{}, 0))
			}
			x.after(time.Second)
			x.wantCounts("to", broker.Counts{Ready: ready})
			x.audit()
		})
	}
}

func TestBackoffBehindAReleasedMessageKeepsTheCounters(t *testing.T) {
	x := newRig(t, nil)
	x.send("q", 2, broker.Outgoing{SessionID: "s"})
	got := x.receive("q", model.ReceiveOptions{Top: 2})
	x.settle("q", got[:1], model.Settlement{Verdict: model.VerdictRelease})
	x.settle("q", got[1:], model.Settlement{Verdict: model.VerdictRollback, Pause: time.Second})
	x.after(time.Second)
	x.wantCounts("q", broker.Counts{Ready: 2})
}

func TestCopiesOfAMessageWithoutAnIDAreNoDuplicates(t *testing.T) {
	x := newRig(t, nil)
	queues := []broker.QueueSettings{broker.DefaultTopic("t"), broker.DefaultSubscription("t", "a"), broker.DefaultSubscription("t", "b"), rigQueue("once"), rigQueue("q")}
	queues[1].ForwardTo, queues[2].ForwardTo, queues[3].DetectDuplicates, queues[4].ForwardTo = "once", "once", true, "t"
	applyDefinitions(t, x.b, broker.Definitions{Queues: queues})
	send := func(to string, m broker.Outgoing) func() {
		return func() {
			_, err := x.b.Send(t.Context(), to, m)
			x.ok(err)
		}
	}
	for name, c := range map[string]struct {
		send func()
		want int
	}{
		"directly":     {send("t", broker.Outgoing{}), 2},
		"delayed":      {send("t", broker.Outgoing{Delay: time.Second}), 2},
		"forwarded":    {send("q", broker.Outgoing{}), 2},
		"by a handler": {func() { x.commitEffects([]model.Effect{{Kind: model.EffectSendTo, Queue: "t"}}) }, 2},
		"with an id":   {send("t", broker.Outgoing{MessageID: "m"}), 1},
	} {
		c.send()
		x.after(time.Second)
		if got := x.drain("once", 1, 1, alwaysCommit); len(got) != c.want {
			t.Errorf("sent %s: %d messages, want %d", name, len(got), c.want)
		}
	}
}
