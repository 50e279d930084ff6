package redisbroker

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/tier"
)

// The large messages of a backlog are together more than one script call may read.
const largeMessages, largeBytes = 32, 250_000

// backlogRig has messages that were sent before their queue became fair.
type backlogRig struct {
	*rig
	sent map[string][]string // ids by tenant, in order
}

func newBacklogRig(t *testing.T) *backlogRig {
	patch := func(name, source string) string { return metered(name, failOnReindex(name, source)) }
	return &backlogRig{newRig(t, patch), map[string][]string{}}
}

func byTenant(q *broker.QueueSettings) { q.Fairness.Key = "tenant" }

func (x *backlogRig) sendAs(tenant, session string, size int) {
	id := tenant + strconv.Itoa(len(x.sent[tenant]))
	x.sent[tenant] = append(x.sent[tenant], id)
	x.send("q", 1, broker.Outgoing{MessageID: id, SessionID: session, Properties: map[string]string{"tenant": tenant}, Body: make([]byte, size)})
}

// sendLarge sends the first half of the large messages as tenant a and the others as b. With sessions, each has its own.
func (x *backlogRig) sendLarge(sessions bool, afterEach func()) {
	for i := range largeMessages {
		x.sendAs([]string{"a", "b"}[2*i/largeMessages], sessionIf(sessions, i), largeBytes)
		afterEach()
	}
}

func sessionIf(sessions bool, i int) string {
	if sessions {
		return strconv.Itoa(i)
	}
	return ""
}

// takeLarge has a reader take all the large messages.
func (x *backlogRig) takeLarge() (r model.Reader, units []*model.Unit) {
	r, req := x.reader("q", largeMessages, 1)
	for len(req.Free) > 0 {
		rep, err := r.Turn(x.t.Context(), req)
		x.ok(err)
		req.Free, req.Empty, units = req.Free[len(rep.Units):], req.Empty-len(rep.Units), append(units, rep.Units...)
	}
	return r, units
}

// settleAll settles the units in one call, and closes the reader.
func (x *backlogRig) settleAll(r model.Reader, units []*model.Unit, s model.Settlement) {
	var req model.TurnRequest
	for _, s.Unit = range units {
		req.Settle = append(req.Settle, s)
	}
	_, err := r.Turn(x.t.Context(), req)
	x.ok(err)
	x.ok(r.Close(x.t.Context()))
}

// wantOldestFirst drains the queue, checks that each tenant's messages come once and in order, and returns all ids.
func (x *backlogRig) wantOldestFirst() []string {
	x.t.Helper()
	ids, got := x.drain("q", 1, 1, alwaysCommit), map[string][]string{}
	for _, id := range ids {
		got[id[:1]] = append(got[id[:1]], id)
	}
	if fmt.Sprint(got) != fmt.Sprint(x.sent) {
		x.t.Errorf("delivered %v, want %v", got, x.sent)
	}
	if keys := x.info("q").FairKeys; keys != 0 {
		x.t.Errorf("%d keys are left in an empty queue", keys)
	}
	x.audit()
	return ids
}

// wantRoundRobin is wantOldestFirst for a queue whose index is complete: the tenants alternate.
func (x *backlogRig) wantRoundRobin() {
	x.t.Helper()
	x.after(0)
	ids := x.wantOldestFirst()
	for i := 1; i < len(ids); i++ {
		if ids[i][0] == ids[i-1][0] {
			x.t.Fatalf("the tenants do not alternate: %v", ids)
		}
	}
}

func TestFairIndexingOfABacklogKeepsTheBudget(t *testing.T) {
	for name, sessions := range map[string]bool{"plain": false, "sessions": true} {
		t.Run(name, func(t *testing.T) {
			x := newBacklogRig(t)
			x.sendLarge(sessions, func() { x.file("q") }) // one at a time, so that the locks stay a small hash, which HSCAN returns whole
			x.wantBoundedCalls(func() {
				x.configure("q", byTenant)
				x.wantRoundRobin()
			})
		})
	}
}

func TestFairIndexingOfReturnedMessagesKeepsTheBudget(t *testing.T) {
	tier.Slow(t)
	for name, giveBack := range map[string]func(*backlogRig, model.Reader, []*model.Unit){
		"rollback": func(x *backlogRig, r model.Reader, units []*model.Unit) {
			x.settleAll(r, units, model.Settlement{Verdict: model.VerdictRollback})
		},
		"retry": func(x *backlogRig, r model.Reader, units []*model.Unit) {
			x.settleAll(r, units, model.Settlement{Verdict: model.VerdictRollback, Pause: time.Second})
			x.after(time.Second)
		},
		"close":     func(x *backlogRig, r model.Reader, _ []*model.Unit) { x.ok(r.Close(x.t.Context())) },
		"lease end": func(x *backlogRig, _ model.Reader, _ []*model.Unit) { x.after(2 * time.Minute) },
	} {
		for kind, sessions := range map[string]bool{"plain": false, "sessions": true} {
			t.Run(name+", "+kind, func(t *testing.T) {
				x := newBacklogRig(t)
				x.sendLarge(sessions, func() {})
				r, units := x.takeLarge()
				x.sendAs("a", sessionIf(sessions, 0), 1)
				x.sendAs("b", sessionIf(sessions, largeMessages-1), 1)
				x.wantBoundedCalls(func() {
					x.configure("q", byTenant)
					giveBack(x, r, units)
					x.wantRoundRobin()
				})
			})
		}
	}
}

func TestFairQueuesDeliverReturnedMessagesBeforeNewerOnes(t *testing.T) {
	x := newBacklogRig(t)
	for range largeMessages - 1 { // several calls of reading lie before the first message of b
		x.sendAs("a", "", 2*largeBytes)
	}
	x.sendAs("b", "", largeBytes)
	r, _ := x.takeLarge()
	x.sendAs("b", "", 1)
	x.file("q") // so that it is indexed first, while the keys of the others are unknown
	x.configure("q", byTenant)
	if rep, err := r.Turn(t.Context(), model.TurnRequest{Free: []int{0}, Top: 1}); err != nil || len(rep.Units) != 1 {
		t.Fatalf("received %d units while the index is built, %v; want 1", len(rep.Units), err)
	}
	x.wantBoundedCalls(func() {
		x.ok(r.Close(t.Context()))
		x.wantOldestFirst()
	})
}

func TestFairIndexingOfCommittedSessionsKeepsTheBudget(t *testing.T) {
	x := newBacklogRig(t)
	for i := range largeMessages {
		x.send("q", 1, broker.Outgoing{SessionID: strconv.Itoa(i)})
	}
	r, req := x.reader("q", largeMessages, 1)
	rep, err := r.Turn(t.Context(), req)
	x.ok(err)
	x.sendLarge(true, func() { x.file("q") })
	x.wantBoundedCalls(func() {
		x.configure("q", byTenant)
		x.settleAll(r, rep.Units, model.Settlement{})
		x.wantRoundRobin()
	})
}

func TestFairFilingOfManyPrioritiesKeepsTheBudget(t *testing.T) {
	x := newBacklogRig(t)
	var d broker.Definitions
	for level := 1; level <= 10; level++ {
		name := fmt.Sprint("level", level)
		d.Services = append(d.Services, broker.Service{Name: name, Queue: "q", Contracts: []string{broker.ContractDefault}})
		d.Priorities = append(d.Priorities, broker.PriorityRule{Name: name, Local: name, Level: level})
	}
	applyDefinitions(t, x.b, d)
	for _, s := range d.Services {
		e, err := x.b.Begin(t.Context(), broker.Dialog{From: "from", To: s.Name})
		x.ok(err)
		x.commitEffects(slices.Repeat([]model.Effect{{Kind: model.EffectSend, Conversation: e.Handle, Message: broker.Outgoing{Body: make([]byte, largeBytes)}}}, 3))
	}
	x.wantBoundedCalls(func() {
		x.configure("q", byTenant)
		if got := x.drain("q", 1, 1, alwaysCommit); len(got) != 30 {
			t.Errorf("%d messages were delivered, want 30", len(got))
		}
	})
	x.audit()
}

func TestFairFilingOfAFanOutKeepsTheBudget(t *testing.T) {
	x := newBacklogRig(t)
	queues := []broker.QueueSettings{broker.DefaultTopic("t")}
	for _, name := range numbered(8) {
		queues = append(queues, broker.DefaultSubscription("t", "s"+name))
	}
	applyDefinitions(t, x.b, broker.Definitions{Queues: queues})
	x.send("t", 4, broker.Outgoing{Body: make([]byte, largeBytes)})
	for i := range queues[1:] {
		byTenant(&queues[1+i])
	}
	applyDefinitions(t, x.b, broker.Definitions{Queues: queues})
	for _, q := range queues[1:] { // as when maintenance has reached the last step
		x.do(t, "HSET", x.b.conn.Keys().Prefix(q.Name)+"meta", "reindex", "unread")
	}
	x.wantBoundedCalls(func() { x.send("t", 1, broker.Outgoing{MessageID: "4"}) })
	x.wantOrder(queues[8].Name, numbered(5)...)
	x.audit()
}
