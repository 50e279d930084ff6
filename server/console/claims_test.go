package console

import (
	"encoding/binary"
	"fmt"
	"net/http"
	"testing"
	"time"
	"unicode/utf16"

	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/server/console/internal/view"
)

func TestASearchReadsUTF16AndSaysWhenItSkipsBodies(t *testing.T) {
	t.Parallel()
	s := withQueues(t, "orders")
	for _, order := range []binary.AppendByteOrder{binary.LittleEndian, binary.BigEndian} {
		for _, mark := range []string{"\ufeff", ""} {
			var body []byte
			for _, unit := range utf16.Encode([]rune(mark + "<to>zoë@example.com</to>")) {
				body = order.AppendUint16(body, unit)
			}
			s.deadLetter("orders", api.Outgoing{Body: body}, "Bad", "")
		}
	}
	s.deadLetter("orders", api.Outgoing{Body: []byte("\x00\x01other")}, "Bad", "")
	b := s.login(api.RoleManage)
	b.get("deadletters/purge?q=zoë@example.com&bodies=1").want(http.StatusOK, "Type purge 4", "also in bodies")
	b.get("deadletters?q=zoë@example.com").want(http.StatusOK, "Bodies were not searched")
}

func TestTwoDeadLettersWithOneIDEachHaveTheirEnding(t *testing.T) {
	t.Parallel()
	s := withQueues(t, "orders")
	for _, reason := range []string{"First", "Second"} {
		seq := s.deadLetter("orders", api.Outgoing{MessageID: "m"}, reason, "bad")
		s.ok(s.broker.KeepSteps(s.ctx, []broker.Step{{
			Kind: model.StepAttempt, At: time.Now(), Queue: "orders", MessageID: "m", Number: seq, Attempt: 1, Outcome: "dead_lettered",
		}}))
	}
	s.login(api.RoleRead).get("trace?id=m").want(http.StatusOK, "dead First: bad", "dead Second: bad").lacks("purged")
}

func TestAFloodOfOneErrorHidesNoOtherCause(t *testing.T) {
	t.Parallel()
	s := withQueues(t, "orders")
	s.ok(s.broker.PublishHost(s.ctx, model.HostReport{Name: "h", Monitors: []model.MonitorReport{{Queue: "orders", Plugin: "shop"}}}, time.Hour))
	for i := range 31 {
		f := api.PluginFailure{Time: api.Time(time.Unix(int64(i+1), 0)), Plugin: "shop", Reason: "Trap", Text: fmt.Sprint("no stock of part ", i)}
		f.Queue = "orders"
		if i == 0 {
			f.Text = "a rare bug"
		}
		s.ok(s.admin.RecordFailure(s.ctx, fmt.Sprint(i), f, 1<<20))
	}
	d, err := s.admin.Plugin(s.ctx, api.PluginRequest{Plugin: "shop"})
	if s.ok(err); len(d.Failures) != 11 || d.Failures[0].Repeats != 29 || d.Failures[10].Text != "a rare bug" {
		t.Errorf("the failures are %+v", d.Failures)
	}
	s.login(api.RoleRead).get("plugin?name=shop").want(http.StatusOK, "At least 29 earlier failures", "a rare bug", "Traces has the others")
}

func TestTheRuleTesterNamesADeadLetter(t *testing.T) {
	t.Parallel()
	s := withQueues(t)
	topic, large := broker.DefaultQueue("sales", false), broker.DefaultQueue(broker.FormatSubscriptionPath("sales", "large"), false)
	topic.Topic, large.Subscription = &broker.Topic{}, &broker.Subscription{Rules: []broker.Rule{{Name: "amount", SQL: "amount > 100"}}}
	_, err := s.broker.Apply(s.ctx, broker.Definitions{Queues: []broker.QueueSettings{topic, large}}, false)
	s.ok(err)
	s.login(api.RoleRead).get("topic?name=sales&test=1&properties=amount%3Dmuch").want(http.StatusOK, "gets a dead letter").lacks("no match")
}

func TestCustomersAreSelectedByAPatternAndTheIdleOnesShareANode(t *testing.T) {
	t.Parallel()
	s := withCustomers(t)
	b := s.login(api.RoleOperate)
	b.get("jobs/search?queue=t-1*").want(http.StatusOK, "t-19").lacks("t-29")
	b.get("jobs/bulk?do=retry&queue=t-1*").want(http.StatusOK, "Retry 2 jobs")
	s.login(api.RoleRead, "t-19").get("jobs/search?queue=t-*").want(http.StatusOK, "t-19").lacks("t-29")
	for _, queue := range []string{"t-19", "t-29"} {
		s.ok(s.broker.KeepSteps(s.ctx, []broker.Step{{Kind: model.StepAttempt, At: time.Now(), Queue: queue, MessageID: "of-" + queue, Attempt: 1, Reason: "Trap"}}))
	}
	b.get("trace?queue=t-1*").want(http.StatusOK, "of-t-19").lacks("of-t-29")
	if _, _, err := s.admin.StartBulkAction(s.ctx, api.BulkRequest{Queue: "*", Jobs: &api.BulkJobsRequest{Action: "cancel"}}); broker.KindOf(err) != broker.ErrorInvalid {
		t.Errorf("a cancel on * without all: %v", err)
	}

	s.ok(s.broker.ForgetHost(s.ctx, "web1"))
	s.handler.invalidate()
	b.get("map").want(http.StatusOK, "its idle plugins", "t-19").lacks("t-20")
	b.get("map?q=t-20").want(http.StatusOK, "t-20")
}

func TestTheArchiveOpensByTheConversationsID(t *testing.T) {
	t.Parallel()
	s := withQueues(t)
	near, far := s.converse("a claim")
	store, b := inclient.Store(s.admin.Client()), s.login(api.RoleRead)
	for _, side := range []string{near, far} { // the target's side comes first, once it is there
		s.ok(store.End(s.ctx, side, model.Ending{}, 0))
		b.get("archive/conversation?queue=claims&handle="+model.ConversationID(near)).want(http.StatusOK, side)
	}
}

func TestATraceSaysHowToTellCallsApart(t *testing.T) {
	t.Parallel()
	for summary, want := range map[string]bool{"GET http://host": true, "GET http://host/rates": false} {
		if got := view.NewWaterfall([]api.TraceStep{{Step: "http", Summary: summary}}).HasCallWithoutPath; got != want {
			t.Errorf("%s: got %v", summary, got)
		}
	}
}
