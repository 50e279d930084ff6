package activity

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.opentelemetry.io/otel/attribute"

	"parley/api"
	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

func (s *memoryStore) attempts(logName string) (all []api.RecentAttempt) {
	time.Sleep(time.Second)
	synctest.Wait()
	for _, e := range s.logs[logName] {
		var a api.RecentAttempt
		_ = json.Unmarshal(e.Data, &a)
		all = append(all, a)
	}
	return all
}

func ofType(messageType, id string) *host.Invocation {
	inv := invocation("v", 1)
	inv.Unit.Messages[0].Type, inv.Unit.Messages[0].MessageID = messageType, id
	return inv
}

func TestOnlyOutliersAndAFewExamplesAreSlow(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, r := start(t)
		run := func(messageType, id string, ms time.Duration) {
			r.Ended(ofType(messageType, id), ended(model.VerdictCommit, ms*time.Millisecond))
		}
		run("quick", "cold start", 900)
		run("always slow", "example", 2000)
		for range 1000 {
			run("quick", "usual", 5)
			run("always slow", "usual", 1900)
		}
		run("quick", "too quick to matter", 90)
		run("quick", "outlier", 400)
		run("quick", "another outlier", 300)
		run("always slow", "record", 2100)
		var ids []string
		for _, a := range s.attempts(SlowLog("q")) {
			ids = append(ids, a.MessageID)
		}
		if got := strings.Join(ids, ", "); got != "cold start, example, outlier, another outlier, record" {
			t.Errorf("slow: %s", got)
		}
		if sampled := s.attempts(SampledLog("q")); len(sampled) > 0 {
			t.Errorf("%d attempts were kept without being sampled", len(sampled))
		}
	})
}

func TestATraceKeepsItsLongestAndFailedSpansWithTheirParents(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, r := start(t)
		res, at := ended(model.VerdictRollback, time.Second), time.Now().Add(-time.Second)
		res.Settlement.FailReason, res.Attributes = "Bug", []attribute.KeyValue{attribute.String("customer", "ada hunter2")}
		res.Telemetry = &host.GuestTelemetry{Dropped: 7}
		res.Spans = []host.GuestSpan{{Name: "outer", Start: at, End: at}, {Name: "inner", Start: at, End: at, Parent: 1}}
		for i := range 5000 {
			res.Statements = append(res.Statements, model.SQLCall{Text: "SELECT 1", Start: at.Add(time.Duration(i)), End: at.Add(time.Millisecond)})
		}
		res.Statements[4000] = model.SQLCall{Text: "SELECT\n  slowly", Start: at, End: at.Add(900 * time.Millisecond), Span: 2}
		res.Calls = []model.HTTPCall{{Method: "GET", Scheme: "https", Host: "shop.example", Port: 443, Status: 503, Start: at.Add(time.Second), End: at.Add(time.Second)}}
		r.Ended(invocation("v", 1), res)
		kept := s.attempts(FailureLog("q"))[0]
		got := fmt.Sprint(kept.Attributes, len(kept.Spans), kept.OmittedSpans, kept.Dropped, kept.Spans[:3], kept.Spans[len(kept.Spans)-1])
		const want = "map[customer:ada ***] 60 4943 7 [{span outer 0 0 0  map[] 0} {span inner 1 0 0  map[] 0} {sql SELECT slowly 2 0 0.9  map[] 0}] " +
			"{http GET https://shop.example 0 1 0 status 503 map[] 503}"
		if got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	})
}

func TestEndlessTypesAndAttributeValuesTakeBoundedRoom(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, r := start(t)
		for i := range 20_000 {
			inv, res := ofType(fmt.Sprint("type ", i), "m"), ended(model.VerdictCommit, time.Millisecond)
			inv.Trace, res.Attributes = host.Traceparent("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"), []attribute.KeyValue{attribute.Int("order", i)}
			r.Ended(inv, res)
		}
		if kept := len(s.attempts(SampledLog("q"))); kept == 0 || kept > attemptBurst/attemptOverhead {
			t.Errorf("%d sampled attempts were kept", kept)
		}
		types := s.detail(t, 0).Types
		if len(types) != maxTypes+1 || types[0].MessageType != otherType || types[0].Total.Attempts != 20_000-maxTypes {
			t.Errorf("got %d types, the busiest being %+v", len(types), types[0])
		}
	})
}

func TestAFloodOfSlowAttemptsIsCountedAndLeavesRoomForASlowerOne(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, r := start(t)
		const flood = 2000
		unstored := 0
		r.(*plugin).recorder.opt.Unstored = func(n int) { unstored += n }
		for i := range time.Duration(flood) { // each is a record
			r.Ended(ofType("order", "slow"), ended(model.VerdictCommit, time.Second+i))
		}
		r.Ended(ofType("order", "slowest"), ended(model.VerdictCommit, time.Minute))
		kept := s.attempts(SlowLog("q"))
		if last := kept[len(kept)-1].MessageID; last != "slowest" || unstored == 0 || len(kept)+unstored != flood+1 {
			t.Errorf("kept %d, of which the last is %q, and counted %d", len(kept), last, unstored)
		}
	})
}

func TestACommitsDeadLettersAreFiledUnderTheirOwnMessages(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, r := start(t)
		inv, res := invocation("v", 1), ended(model.VerdictCommit, 1)
		inv.Unit.Messages = []broker.Message{{MessageID: "b1", SequenceNumber: 1}, {MessageID: "b2", SequenceNumber: 2}, {MessageID: "b3", SequenceNumber: 3}}
		res.Settlement.Effects = []model.Effect{{Kind: model.EffectDeadLetter, Index: 1, Reason: "Invalid"}, {Kind: model.EffectDeadLetter, Index: 2, Reason: "Late"}}
		r.Ended(inv, res)
		s.detail(t, 0)
		var got []string
		for _, a := range s.attempts(FailureLog("q")) {
			got = append(got, a.MessageID+" "+a.Reason)
		}
		if fmt.Sprint(got) != "[b2 Invalid b3 Late]" {
			t.Errorf("the failures are %q", got)
		}
		for _, entry := range s.logs[FailureLog("q")] {
			if slices.Contains(entry.Keys, StepKey("b1", 1)) {
				t.Error("a failure is found by a message that has committed")
			}
		}
	})
}
