package stranded

import (
	"context"
	"slices"
	"testing"
	"time"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// shop has conversations from the queue front to the queue stock.
type shop struct {
	*testing.T
	*redisbroker.Broker
	steps int // of scans
}

func (s *shop) UnansweredRequests(ctx context.Context, queue string, before time.Time, cursor uint64, handles []string) ([]model.UnansweredRequest, uint64, error) {
	if len(handles) == 0 {
		s.steps++
	}
	return s.Broker.UnansweredRequests(ctx, queue, before, cursor, handles)
}

func (s *shop) BusyGroups(ctx context.Context, queue string, cursor uint64, isWanted func(string) bool) ([]string, uint64, error) {
	s.steps++
	return s.Broker.BusyGroups(ctx, queue, cursor, isWanted)
}

// delegate has the target of e ask another service, in its own group.
func (s *shop) delegate(e broker.Endpoint) broker.Endpoint {
	target, err := s.Endpoint(s.Context(), e.FarHandle)
	s.ok(err)
	return s.ask(broker.Dialog{From: "Stock", To: "Front", Group: target.Group})
}

func (s *shop) ok(err error) {
	if s.Helper(); err != nil {
		s.Fatal(err)
	}
}

func newShop(t *testing.T) *shop {
	b, err := redisbroker.Open(t.Context(), redisbroker.Options{URL: redistest.Shared(t).URL(), Namespace: redistest.Namespace(t)})
	s := &shop{T: t, Broker: b}
	s.ok(err)
	t.Cleanup(func() { _ = b.Close() })
	_, err = b.Apply(t.Context(), broker.Definitions{
		Queues:       []broker.QueueSettings{broker.DefaultQueue("front", true), broker.DefaultQueue("stock", true)},
		MessageTypes: []broker.MessageType{{Name: "note"}},
		Contracts: []broker.Contract{
			{Name: "Notes", Messages: map[string]broker.Direction{broker.TypeDefault: broker.ByInitiator}},
			{Name: "Calls", Messages: map[string]broker.Direction{broker.TypeDefault: broker.ByInitiator, "note": broker.ByTarget}},
			{Name: "Mixed", Messages: map[string]broker.Direction{broker.TypeDefault: broker.ByAny, "note": broker.ByInitiator}},
		},
		Services: []broker.Service{
			{Name: "Front", Queue: "front", Contracts: []string{broker.ContractDefault}}, {Name: "Stock", Queue: "stock", Contracts: []string{broker.ContractDefault, "Notes", "Calls", "Mixed"}},
		},
	}, false)
	s.ok(err)
	return s
}

var toStock = broker.Dialog{From: "Front", To: "Stock"}

func (s *shop) send(handle string) {
	_, err := s.SendOn(s.Context(), handle, broker.Outgoing{})
	s.ok(err)
}

// ask sends a request, and returns its initiator.
func (s *shop) ask(d broker.Dialog) broker.Endpoint {
	e, err := s.Begin(s.Context(), d)
	s.ok(err)
	s.send(e.Handle)
	e, err = s.Endpoint(s.Context(), e.Handle)
	s.ok(err)
	return e
}

func (s *shop) consume() {
	for {
		got, err := s.Receive(s.Context(), "stock", model.ReceiveOptions{Max: 1})
		if s.ok(err); len(got) == 0 {
			return
		}
		_, err = s.Settle(s.Context(), "stock", got[0].Token, model.Settlement{Verdict: model.VerdictCommit})
		s.ok(err)
	}
}

// answerOnce shows that Stock replies to messages without a type.
func (s *shop) answerOnce() {
	e := s.ask(toStock)
	s.consume()
	s.send(e.FarHandle)
}

// after returns the queue front as if it were read so much later.
func after(d time.Duration) *broker.QueueInfo {
	return &broker.QueueInfo{QueueSettings: broker.QueueSettings{Name: "front"}, Open: 1, At: time.Now().Add(d)}
}

func TestOnlyARequestThatNothingWillAnswerIsStranded(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name       string
		isStranded bool
		change     func(*shop, broker.Endpoint)
	}{
		{"the service did nothing", true, func(*shop, broker.Endpoint) {}},
		{"it was answered", false, func(s *shop, e broker.Endpoint) { s.send(e.FarHandle) }},
		{"only the first was answered", true, func(s *shop, e broker.Endpoint) { s.send(e.FarHandle); s.send(e.Handle); s.consume() }},
		{"it is part of a stream", false, func(s *shop, e broker.Endpoint) { s.send(e.Handle); s.send(e.Handle); s.send(e.Handle); s.consume() }},
		{"it waits in a backlog", false, func(s *shop, e broker.Endpoint) { s.send(e.Handle) }},
		{"it is in transmission", false, func(s *shop, e broker.Endpoint) {
			s.ok(s.SetStatus(s.Context(), "stock", broker.QueueDisabled))
			s.send(e.Handle)
		}},
		{"the caller has a timer", false, func(s *shop, e broker.Endpoint) { s.ok(s.Timer(s.Context(), e.Handle, time.Hour, "", "", 0)) }},
		{"the service has a timer", false, func(s *shop, e broker.Endpoint) { s.ok(s.Timer(s.Context(), e.FarHandle, time.Hour, "", "", 0)) }},
		{"the service has asked another", false, func(s *shop, e broker.Endpoint) { s.delegate(e) }},
		{"the other's answer waits in a backlog", false, func(s *shop, e broker.Endpoint) { s.send(s.delegate(e).FarHandle) }},
		{"the other has answered", true, func(s *shop, e broker.Endpoint) { s.send(s.delegate(e).FarHandle); s.consume() }},
	} {
		s := newShop(t)
		s.answerOnce()
		e := s.ask(toStock)
		s.ask(broker.Dialog{From: "Front", To: "Stock", Contract: "Notes"})
		s.consume()
		c.change(s, e)
		for age, isStranded := range map[time.Duration]bool{0: false, time.Hour: c.isStranded} {
			found, err := new(RequestFinder).Find(t.Context(), s, after(age), time.Now().Add(time.Hour))
			if err != nil || found.IsPartial || (len(found.Initiators) > 0) != isStranded {
				t.Errorf("%s, after %v: %+v, %v", c.name, age, found, err)
			}
		}
	}
}

func TestAContractOfRequestAndReplyNeedsNoEarlierReply(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	call := s.ask(broker.Dialog{From: "Front", To: "Stock", Contract: "Calls"})
	s.ask(toStock)
	s.consume()
	found, err := new(RequestFinder).Find(t.Context(), s, after(time.Hour), time.Now().Add(time.Hour))
	if err != nil || len(found.Initiators) != 1 || found.Initiators[0].Handle != call.Handle {
		t.Errorf("found %+v, %v", found, err)
	}
}

func TestOnlyATypeThatItsServiceHasRepliedToIsARequest(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	begin := func(types ...string) broker.Endpoint {
		e, err := s.Begin(t.Context(), broker.Dialog{From: "Front", To: "Stock", Contract: "Mixed"})
		s.ok(err)
		for _, messageType := range types {
			_, err = s.SendOn(t.Context(), e.Handle, broker.Outgoing{Type: messageType})
			s.ok(err)
		}
		s.consume()
		e, err = s.Endpoint(t.Context(), e.Handle)
		s.ok(err)
		return e
	}
	expect := func(when string, want int) {
		t.Helper()
		if found, err := new(RequestFinder).Find(t.Context(), s, after(time.Hour), time.Now().Add(time.Hour)); err != nil || len(found.Initiators) != want {
			t.Errorf("%s: %d are unanswered, want %d; %v", when, len(found.Initiators), want, err)
		}
	}
	begin("note")
	begin("")
	begin("", "note")
	expect("before any reply", 0)
	s.send(begin("", "note").FarHandle)
	s.send(begin("note", "").FarHandle)
	expect("after replies that may be to either type", 0)
	answered := begin("", "")
	s.send(answered.FarHandle)
	expect("after a reply to one type", 2)
	_, err := s.SendOn(t.Context(), answered.Handle, broker.Outgoing{Type: "note"})
	s.ok(err)
	s.consume()
	expect("after a note that follows a reply", 2)
}

func TestAFewConversationsThatAwaitNothingAreNotScanned(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	expect := func(when string, isScanned bool) {
		t.Helper()
		q, err := s.Queue(t.Context(), "front")
		s.ok(err)
		q.At, s.steps = q.At.Add(time.Hour), 0
		if _, err = new(RequestFinder).Find(t.Context(), s, &q, time.Now().Add(time.Hour)); err != nil || (s.steps > 0) != isScanned {
			t.Errorf("%s: %d steps, %v", when, s.steps, err)
		}
	}
	e := s.ask(toStock)
	expect("after a request", true)
	s.send(e.FarHandle)
	expect("after its reply", false)
	s.send(e.Handle)
	expect("after a second request", true)
}

func TestAResumedScanFindsOneUnansweredRequestAmongMany(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := newShop(t)
	s.answerOnce()
	e := s.ask(toStock)
	s.consume()
	for range 3000 {
		_, err := s.Begin(t.Context(), toStock)
		s.ok(err)
	}
	var last scan
	step := func() { // out of time at once
		before := s.steps
		if s.ok(last.resume(t.Context(), s, after(time.Hour), time.Time{})); s.steps != before+1 || s.steps > 100 {
			t.Fatalf("a scan without time went from step %d to %d", before, s.steps)
		}
	}
	for !last.hasReadAll {
		step()
	}
	if step(); s.steps < 5 || len(last.found) != 1 || last.found[0].Initiator.Handle != e.Handle {
		t.Fatalf("found %+v in %d steps", last.found, s.steps)
	}
	s.send(e.FarHandle)
	if step(); len(last.found) > 0 {
		t.Error("it is still found after its reply")
	}
	if found, err := new(RequestFinder).Find(t.Context(), s, after(time.Hour), time.Time{}); err != nil || !found.IsPartial {
		t.Errorf("a scan that never began returned %+v, %v", found, err)
	}
}

func TestOnALargeQueueARelatedConversationExcusesOnlyWhileItIsBusy(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := newShop(t)
	s.answerOnce()
	forgotten, delegated := s.ask(toStock), s.ask(toStock)
	s.consume()
	finished := s.delegate(forgotten)
	s.send(finished.FarHandle)
	s.delegate(delegated)
	s.consume()
	for range 2000 {
		_, err := s.Begin(t.Context(), broker.Dialog{From: "Stock", To: "Front"})
		s.ok(err)
	}
	var last scan
	pass := func() {
		for last.hasReadAll, s.steps = false, 0; !last.hasReadAll; {
			before := s.steps
			if s.ok(last.resume(t.Context(), s, after(time.Hour), time.Time{})); s.steps != before+1 || s.steps > 100 {
				t.Fatalf("a scan without time went from step %d to %d", before, s.steps)
			}
		}
	}
	if pass(); s.steps < 4 || len(last.found) != 1 || last.found[0].Initiator.Handle != forgotten.Handle {
		t.Fatalf("found %+v in %d steps", last.found, s.steps)
	}
	s.send(finished.Handle)
	if pass(); len(last.found) > 0 {
		t.Errorf("found %+v after the service has asked again", last.found)
	}
}

// endlessGroup has any number of requests, whose targets share one busy group.
type endlessGroup struct{ Store }

func (endlessGroup) UnansweredRequests(_ context.Context, _ string, _ time.Time, cursor uint64, _ []string) ([]model.UnansweredRequest, uint64, error) {
	return slices.Repeat([]model.UnansweredRequest{{FarQueue: "stock", SharedGroup: "g"}}, maxUndecided/10), cursor + 1, nil
}

func (endlessGroup) BusyGroups(context.Context, string, uint64, func(string) bool) ([]string, uint64, error) {
	return []string{"g"}, 0, nil
}

func TestAScanKeepsABoundedNumberOfRequestsOfOneGroup(t *testing.T) {
	t.Parallel()
	var s scan
	for range 15 {
		err := s.resume(t.Context(), endlessGroup{}, after(time.Hour), time.Time{})
		if kept := len(s.undecided["stock"]["g"]); err != nil || kept > maxUndecided {
			t.Fatalf("it keeps %d requests: %v", kept, err)
		}
	}
	if s.cursor != 14 {
		t.Errorf("15 steps with one decision have read %d pages", s.cursor)
	}
}
