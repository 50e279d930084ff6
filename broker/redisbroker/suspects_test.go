package redisbroker

import (
	"slices"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/workernote"
)

// receiveAs is a receive by a worker process.
func (x *rig) receiveAs(process, queue string, want int) []broker.Delivery {
	x.t.Helper()
	got, err := x.b.Receive(workernote.ForProcess(x.t.Context(), process), queue, broker.ReceiveOptions{Max: 20, Lock: time.Minute})
	x.ok(err)
	if len(got) != want {
		x.t.Fatalf("%q got %d messages of %s, want %d", process, len(got), queue, want)
	}
	return got
}

// crashWith has a worker take all n messages of each queue, and die.
func (x *rig) crashWith(n int, queues ...string) {
	x.t.Helper()
	for _, queue := range queues {
		x.receiveAs("dead", queue, n)
	}
	x.after(2 * time.Minute)
}

func (x *rig) wantDeliveryCounts(queue string, want ...int) {
	x.t.Helper()
	messages, err := x.b.Peek(x.t.Context(), queue, 0, 100)
	x.ok(err)
	var got []int
	for _, m := range messages {
		got = append(got, m.DeliveryCount)
		if _, shown := m.Properties["parley.suspect"]; shown {
			x.t.Errorf("message %s shows its mark", m.MessageID)
		}
	}
	if !slices.Equal(got, want) {
		x.t.Fatalf("delivery counts in %s: got %v, want %v", queue, got, want)
	}
}

func TestAProcessRunsOneSuspectAtATimeOverAllQueues(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	for _, queue := range []string{"q", "other"} {
		x.configure(queue, func(q *broker.QueueSettings) { q.MaxDelivery = 10 })
		x.send(queue, 3, broker.Outgoing{})
	}
	x.crashWith(3, "q", "other")
	x.crashWith(3, "q", "other") // one crash sets nothing apart

	first := x.receiveAs("a", "q", 1)
	x.receiveAs("a", "other", 0)
	x.send("q", 2, broker.Outgoing{})
	x.after(time.Second)
	x.settle("q", x.receiveAs("a", "q", 2), broker.Settlement{}) // new messages go on
	x.after(time.Second)
	x.receiveAs("b", "q", 1) // and so do other processes
	x.wantDeliveryCounts("q", 2, 2, 2)
	x.audit()

	x.settle("q", first, broker.Settlement{})
	x.receiveAs("a", "other", 1)
	x.after(time.Second)
	x.receiveAs("", "other", 2) // a receiver that is no worker gets what it asks for
	x.audit()
}

func TestSuspectsAreSetApartBeforeTheirLastAttempt(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	x.configure("q", func(q *broker.QueueSettings) { q.MaxDelivery = 2 })
	x.send("q", 3, broker.Outgoing{})
	x.crashWith(3, "q")
	x.crashWith(1, "q")
	x.wantDeliveryCounts("q", 1, 1)
	x.wantDeliveryCounts("q/$DeadLetterQueue", 2)

	x.receiveAs("", "q", 2)
	x.after(2 * time.Minute)
	dead, err := x.b.Peek(t.Context(), "q/$DeadLetterQueue", 0, 10)
	x.ok(err)
	var saysApart []bool
	for _, m := range dead {
		saysApart = append(saysApart, strings.Contains(m.Dead.Description, "again after it was set apart"))
	}
	if !slices.Equal(saysApart, []bool{true, false, false}) {
		t.Errorf("which dead letters say that they were set apart: %v", saysApart)
	}
}

func TestASuspectDoesNotRunBesideTheOtherMessagesOfItsCrash(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	for queue, limit := range map[string]int{"q": 2, "other": 10} {
		x.configure(queue, func(q *broker.QueueSettings) { q.MaxDelivery = limit })
		x.send(queue, 3, broker.Outgoing{})
	}
	x.crashWith(3, "q", "other") // only those of q have one attempt left

	suspect := x.receiveAs("a", "q", 1)
	x.receiveAs("a", "other", 0)
	x.settle("q", suspect, broker.Settlement{})
	x.after(time.Second)
	bystanders := x.receiveAs("a", "other", 3)
	if shown := bystanders[0].Unit.Messages[0].Properties; len(shown) > 0 {
		t.Errorf("a bystander has the properties %v", shown)
	}
	x.settle("other", bystanders[:2], broker.Settlement{})
	x.receiveAs("a", "q", 0)
	x.settle("other", bystanders[2:], broker.Settlement{Verdict: broker.VerdictRollback})
	x.after(time.Minute)
	x.receiveAs("a", "other", 1) // it has ended without a crash, so it keeps no suspect out
	x.receiveAs("a", "q", 1)
	x.wantDeliveryCounts("q", 1, 1)
	x.audit()
}

func TestASuspectThatAReaderHadNotAdmittedIsNotCounted(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	x.configure("q", func(q *broker.QueueSettings) { q.MaxDelivery = 10 })
	x.send("q", 3, broker.Outgoing{})
	x.crashWith(3, "q")
	x.crashWith(3, "q")
	var admitted []broker.Delivery
	for _, process := range []string{"a", "b", "c"} { // an admission ends with its delivery
		admitted = append(admitted, x.receiveAs(process, "q", 1)...)
		x.after(time.Second)
	}
	x.settle("q", admitted, broker.Settlement{Verdict: broker.VerdictRelease})
	r, err := x.b.OpenReader(workernote.ForProcess(t.Context(), "host"), "q", broker.ReaderOptions{Slots: 3})
	x.ok(err)
	reply, err := r.Turn(t.Context(), broker.TurnRequest{Free: []int{0, 1, 2}, Empty: 3})
	x.ok(err)
	if len(reply.Units) != 1 || !reply.Again {
		t.Fatalf("got %d units, again %v", len(reply.Units), reply.Again)
	}
	x.after(2 * time.Minute) // the host has died
	x.wantDeliveryCounts("q", 3, 2, 2)
	x.audit()
}

func TestABystanderThatWaitsForASuspectIsNotCounted(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	for queue, limit := range map[string]int{"q": 2, "other": 10} {
		x.configure(queue, func(q *broker.QueueSettings) { q.MaxDelivery = limit })
		x.send(queue, 3, broker.Outgoing{})
	}
	x.crashWith(3, "q", "other")
	x.receiveAs("host", "q", 1)
	r, err := x.b.OpenReader(workernote.ForProcess(t.Context(), "host"), "other", broker.ReaderOptions{Slots: 3})
	x.ok(err)
	reply, err := r.Turn(t.Context(), broker.TurnRequest{Free: []int{0, 1, 2}, Empty: 3})
	x.ok(err)
	if len(reply.Units) != 0 {
		t.Fatalf("%d bystanders run beside the suspect", len(reply.Units))
	}
	x.after(2 * time.Minute) // the suspect has killed the host before its next turn
	x.wantDeliveryCounts("other", 1, 1, 1)
	x.audit()
}
