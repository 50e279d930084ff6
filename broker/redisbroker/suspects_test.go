package redisbroker

import (
	"slices"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/diagnose/bottleneck"
	"parley/internal/model"
)

// receiveAs is a receive by a worker process.
func (x *rig) receiveAs(process, queue string, want int) []model.Delivery {
	x.t.Helper()
	got, err := x.b.Receive(x.t.Context(), queue, model.ReceiveOptions{Process: process, Max: 200, Lock: time.Minute})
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

func TestAProcessStartsWithOneSuspectOverAllQueues(t *testing.T) {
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
	x.settle("q", x.receiveAs("a", "q", 2), model.Settlement{}) // new messages go on
	x.after(time.Second)
	x.receiveAs("b", "q", 1) // and so do other processes
	x.wantDeliveryCounts("q", 2, 2, 2)
	x.audit()

	x.settle("q", first, model.Settlement{})
	x.receiveAs("a", "other", 2)
	x.after(time.Second)
	x.receiveAs("", "other", 1) // a receiver that is no worker gets what it asks for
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

func TestASuspectHoldsBackNoOtherMessageOfItsCrash(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	for queue, limit := range map[string]int{"q": 2, "other": 10} {
		x.configure(queue, func(q *broker.QueueSettings) { q.MaxDelivery = limit })
		x.send(queue, 3, broker.Outgoing{})
	}
	x.crashWith(3, "q", "other") // only those of q have one attempt left
	x.receiveAs("a", "q", 1)
	x.receiveAs("a", "other", 3)
	x.audit()
}

func TestASuspectThatAReaderHadNotAdmittedIsNotCounted(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	x.configure("q", func(q *broker.QueueSettings) { q.MaxDelivery = 10 })
	x.send("q", 3, broker.Outgoing{})
	x.crashWith(3, "q")
	x.crashWith(3, "q")
	var admitted []model.Delivery
	for _, process := range []string{"a", "b", "c"} { // an admission ends with its delivery
		admitted = append(admitted, x.receiveAs(process, "q", 1)...)
		x.after(time.Second)
	}
	x.settle("q", admitted, model.Settlement{Verdict: model.VerdictRelease})
	r, err := x.b.OpenReader(t.Context(), "q", model.ReaderOptions{Process: "host", Slots: 3})
	x.ok(err)
	reply, err := r.Turn(t.Context(), model.TurnRequest{Free: []int{0, 1, 2}, Empty: 3})
	x.ok(err)
	if len(reply.Units) != 1 || !reply.Again {
		t.Fatalf("got %d units, again %v", len(reply.Units), reply.Again)
	}
	x.after(2 * time.Minute) // the host has died
	x.wantDeliveryCounts("q", 3, 2, 2)
	x.audit()
}

// twiceCrashed returns a rig whose queue q has n suspects.
func twiceCrashed(t *testing.T, n int, change func(*broker.QueueSettings)) *rig {
	x := newRig(t, nil)
	x.configure("q", func(q *broker.QueueSettings) { q.MaxDelivery = broker.DefaultMaxDelivery; change(q) })
	x.send("q", n, broker.Outgoing{})
	x.crashWith(n, "q")
	x.crashWith(n, "q")
	return x
}

// completeRounds checks how many suspects a process gets in each round.
func (x *rig) completeRounds(process string, sizes ...int) {
	x.t.Helper()
	for _, size := range sizes {
		running := x.receiveAs(process, "q", size)
		x.after(6 * time.Second)
		x.settle("q", running, model.Settlement{})
	}
}

func TestAHundredHealthySuspectsTakeSevenRounds(t *testing.T) {
	t.Parallel()
	t.Run("lock tokens", func(t *testing.T) {
		x := twiceCrashed(t, 100, func(*broker.QueueSettings) {})
		x.completeRounds("a", 1, 2, 4, 8, 16, 32, 37)
		x.wantCounts("q", broker.Counts{})
	})
	t.Run("a reader", func(t *testing.T) {
		x := twiceCrashed(t, 100, func(*broker.QueueSettings) {})
		r, err := x.b.OpenReader(t.Context(), "q", model.ReaderOptions{Process: "host", Slots: 100, Lease: time.Hour})
		x.ok(err)
		request := model.TurnRequest{Empty: 100}
		for slot := range 100 {
			request.Free = append(request.Free, slot)
		}
		for _, want := range []int{1, 2, 4, 8, 16, 32, 37, 0} {
			reply, err := r.Turn(t.Context(), request)
			for request.Settle = nil; err == nil && reply.Again && len(reply.Units) == 0; {
				reply, err = r.Turn(t.Context(), request)
			}
			x.ok(err)
			if len(reply.Units) != want {
				t.Fatalf("a round has %d suspects, want %d", len(reply.Units), want)
			}
			for _, u := range reply.Units {
				request.Settle = append(request.Settle, model.Settlement{Unit: u})
			}
			x.after(6 * time.Second)
			x.info("q") // ends the pauses, which maintenance does only once it is notified
		}
		x.wantCounts("q", broker.Counts{})
	})
}

func TestACrashTakesEveryProcessBackToOneSuspect(t *testing.T) {
	t.Parallel()
	x := twiceCrashed(t, 30, func(*broker.QueueSettings) {})
	x.completeRounds("a", 1, 2)
	x.completeRounds("b", 1, 2)
	x.receiveAs("a", "q", 4)
	x.after(2 * time.Minute)
	x.completeRounds("a", 1, 2) // a container comes back with the same name
	x.completeRounds("b", 1, 2)
	x.audit()
}

func TestOnlyASecondAttemptThatIsTheLastRunsBesideOtherSuspects(t *testing.T) {
	t.Parallel()
	x := twiceCrashed(t, 3, func(*broker.QueueSettings) {})
	x.configure("q", func(q *broker.QueueSettings) { q.MaxDelivery = 3 })
	x.configure("other", func(q *broker.QueueSettings) { q.MaxDelivery = 2 })
	x.send("other", 3, broker.Outgoing{})
	x.crashWith(3, "other")
	x.settle("other", x.receiveAs("a", "other", 1), model.Settlement{})
	x.completeRounds("a", 1)
	last := x.receiveAs("a", "q", 1)
	x.receiveAs("a", "other", 0)
	x.settle("q", last, model.Settlement{})
	x.after(time.Second)
	x.settle("other", x.receiveAs("a", "other", 2)[1:], model.Settlement{})
	x.receiveAs("a", "q", 0)
}

func TestRoomForSuspectsEndsTheirPauses(t *testing.T) {
	t.Parallel()
	x := twiceCrashed(t, 100, func(*broker.QueueSettings) {})
	x.completeRounds("a", 1, 2, 4, 8)
	running := x.receiveAs("a", "q", 16)
	x.settle("q", running[1:], model.Settlement{})
	x.settle("q", running[:1], model.Settlement{Verdict: model.VerdictRelease}) // the only one that does not pause
	x.receiveAs("a", "q", 1)
	x.receiveAs("a", "q", 31)
	x.audit()
}

func TestTheWaitOfASuspectIsNamed(t *testing.T) {
	t.Parallel()
	x := twiceCrashed(t, 3, func(q *broker.QueueSettings) { q.Jobs, q.OnDeadLetter = broker.DefaultJobs(), "park" })
	x.settle("q", x.receiveAs("a", "q", 1), model.Settlement{Verdict: model.VerdictRollback, Pause: time.Minute}) // an ordinary backoff
	info := x.info("q")
	if held := bottleneck.Find(&info, nil, true); held == nil || held.Limit != bottleneck.Suspects || !strings.HasPrefix(held.Detail, "2 suspects") {
		t.Errorf("held back by %+v", held)
	}
	messages, err := x.b.Peek(t.Context(), "q", 0, 3)
	x.ok(err)
	var named []bool
	for _, m := range messages {
		job, err := x.b.Job(t.Context(), "q", m.MessageID, "")
		x.ok(err)
		named = append(named, strings.Contains(job.WaitsFor, "suspects of a crash"))
	}
	if !slices.Equal(named, []bool{false, true, true}) {
		t.Errorf("which jobs name the wait: %v", named)
	}
	x.after(time.Second)
	x.receiveAs("a", "q", 2)
	if waiting := x.info("q").WaitingSuspects; waiting != 0 {
		t.Errorf("%d suspects still wait", waiting)
	}
}

func TestNoMessageOvertakesTheWaitingSuspectOfItsSession(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	x.configure("q", func(q *broker.QueueSettings) { q.MaxDelivery = 2 })
	x.send("q", 1, broker.Outgoing{})
	x.send("q", 1, broker.Outgoing{SessionID: "s"})
	x.crashWith(2, "q")
	x.send("q", 1, broker.Outgoing{SessionID: "s"})
	got, err := x.b.Receive(t.Context(), "q", model.ReceiveOptions{Process: "a", Max: 5, Top: 5})
	x.ok(err)
	if len(got) != 1 || got[0].Unit.Group != "" {
		t.Errorf("got %d messages, want only the plain one", len(got))
	}
	x.audit()
}

func TestRaisingALimitOfThreeLetsLastAttemptsRunTogether(t *testing.T) {
	t.Parallel()
	x := twiceCrashed(t, 100, func(q *broker.QueueSettings) { q.MaxDelivery = 3 })
	x.completeRounds("a", 1, 1, 1)
	x.configure("q", func(q *broker.QueueSettings) { q.MaxDelivery = 4 })
	x.completeRounds("a", 4, 8, 16, 32, 37)
	x.wantCounts("q", broker.Counts{})
}

func TestALongSuspectBlocksNoOthers(t *testing.T) {
	t.Parallel()
	x := twiceCrashed(t, 7, func(*broker.QueueSettings) {})
	for _, admitted := range []int{1, 0, 2, 0, 4} {
		x.receiveAs("a", "q", admitted)
		x.after(6 * time.Second)
	}
	x.after(2 * time.Minute) // one of them was slow to crash, so the next attempts must last longer
	for _, admitted := range []int{1, 0, 0, 2} {
		x.receiveAs("b", "q", admitted)
		x.after(15 * time.Second)
	}
}

func TestASlowHostDeliversASuspectBeforeItsLockExpires(t *testing.T) {
	t.Parallel()
	x := twiceCrashed(t, 5, func(*broker.QueueSettings) {})
	otherHost, receives := x.open(t), 0
	x.b.conn.Redis().AddHook(&wire{client: x.b, choose: func(script string) Fault {
		if script == "receive" && receives < 20 { // each call takes longer than the suspects pause
			receives++
			x.clock.Add(time.Second.Milliseconds() / 2)
			_, err := otherHost.Queue(t.Context(), "q")
			x.ok(err)
		}
		return NoFault
	}})
	x.receiveAs("a", "q", 1)
	if receives > 3 {
		t.Errorf("the suspect was locked during %d calls", receives)
	}
}
