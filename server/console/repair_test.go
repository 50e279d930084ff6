package console

import (
	"fmt"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/model/convert"
	"parley/internal/testkit/redistest"
)

// withFailures has 12 timeouts on orders, 8 on refunds, and 5 other dead letters on orders.
func withFailures(t *testing.T) *site {
	s := withQueues(t, "orders", "refunds")
	for i := range 25 {
		queue, reason, description := "orders", "Timeout", fmt.Sprintf("no answer after %d ms", i)
		if i >= 20 {
			reason, description = "Declined", "card declined"
		} else if i >= 12 {
			queue = "refunds"
		}
		s.deadLetter(queue, api.Outgoing{Type: "Payment", Body: fmt.Appendf(nil, `{"customer":"c-%d"}`, i)}, reason, description)
	}
	return s
}

func TestDeadLettersAreGroupedAcrossQueues(t *testing.T) {
	t.Parallel()
	b := withFailures(t).login(api.RoleRead)
	for page, texts := range map[string][]string{
		"":                       {"25 in 2 queues", "no answer after # ms Timeout Payment 20 2 queues", "card declined Declined Payment 5 orders"},
		"by=queue":               {"orders 17", "refunds 8"},
		"by=type":                {"Payment 25"},
		"by=version":             {"(none) 25"},
		"by=none&reason=Timeout": {"20 of 25", "refunds #8"},
		"q=DECLINED":             {"5 of 25"},
		"q=c-13":                 {"No dead letter matches"},
		"q=c-13&bodies=1":        {"1 of 25"},
		"until=1h":               {"No dead letter matches"},
	} {
		b.get("deadletters?"+page).want(http.StatusOK, texts...)
	}
	lines := strings.Split(strings.TrimSpace(b.get("deadletters/export?reason=Declined").body), "\n")
	var first api.MessageInput
	if m, err := first.Parse([]byte(lines[0])); err != nil || len(lines) != 5 || string(m.Body) != `{"customer":"c-20"}` {
		t.Errorf("the export has %d lines, the first with %q, %v", len(lines), m.Body, err)
	}
}

func TestAResubmitHappensOnce(t *testing.T) {
	t.Parallel()
	s := withFailures(t)
	one, other := s.login(api.RoleManage), s.login(api.RoleManage)
	const page, action = "deadletters/resubmit?reason=Timeout", "deadletters/resubmit"
	form, otherForm, lateForm := one.get(page).form(action), other.get(page).form(action), other.get(page).form(action)
	var clicks sync.WaitGroup
	clicks.Go(func() { one.finish(action, form) })
	clicks.Go(func() { one.finish(action, form) })
	clicks.Go(func() { other.finish(action, otherForm) })
	clicks.Wait()
	s.wantCounts("orders", 12, 5)
	s.wantCounts("refunds", 8, 0)
	actions, err := s.admin.BulkActions(s.ctx)
	if s.ok(err); len(actions) != 2 || actions[0].Done+actions[1].Done != 20 {
		t.Errorf("got %+v, want two actions that resubmitted 20 together", actions)
	}

	// One fails again before a third operator confirms what they saw earlier.
	_, err = s.admin.DeadLetterMessage(s.ctx, api.DeadLetterMessageRequest{Path: "refunds", SequenceNumber: 9, Reason: "Timeout"})
	s.ok(err)
	s.handler.invalidate()
	other.finish(action, lateForm).want(http.StatusOK, "Resubmitted 0 of 20", "already been resubmitted")
	s.wantCounts("refunds", 7, 1)
}

func TestAJobSaysResubmittedUntilTheOutcomeIsKnown(t *testing.T) {
	t.Parallel()
	s := withQueues(t, "orders")
	s.deadLetter("orders", api.Outgoing{}, "Timeout", "")
	s.deadLetter("orders", api.Outgoing{}, "Timeout", "")
	b, c := s.login(api.RoleManage), s.admin.Client()
	dead := url.QueryEscape(convert.DeadLetterPath("orders"))
	job := b.finish("deadletters/resubmit", b.get("deadletters/resubmit?item=1:"+dead+"&item=2:"+dead).form("deadletters/resubmit"))
	job.want(http.StatusOK, "was #1 resubmitted", "was #2 resubmitted")
	got, err := c.Receive(s.ctx, api.ReceiveRequest{Path: "orders", Max: 2})
	s.ok(err)
	s.ok(c.Complete(s.ctx, got[0]))
	s.ok(c.DeadLetter(s.ctx, got[1], "Timeout", "still down"))
	b.get(job.Request.URL.RequestURI()).want(http.StatusOK, "was #1 left the queue", "was #2 dead-lettered again still down")
}

func TestACancelledResubmitResumesWithItsFilter(t *testing.T) {
	t.Parallel()
	s := withFailures(t)
	b := s.login(api.RoleManage)
	form := b.get("deadletters/resubmit?queue=orders&reason=Timeout").form("deadletters/resubmit")
	form.Set("rate", "0.1")
	b.post("deadletters/resubmit", form)
	redistest.Eventually(t, "the first message", func() bool {
		action, err := s.admin.BulkAction(s.ctx, form.Get("id"))
		return err == nil && action.Done == 1
	})
	b.finish("job/cancel", url.Values{"id": form["id"]}).want(http.StatusOK, "cancelled", "Resubmitted 1 of 12")
	s.wantCounts("orders", 1, 16)
	b.finish("job/resume", b.get("jobs").want(http.StatusOK, "1 of 12").form("job/resume")).want(http.StatusOK, "Resubmitted 11 of 11")
	s.wantCounts("orders", 12, 5)
}

func TestAPurgeNeedsItsPhraseAndSparesLaterFailures(t *testing.T) {
	t.Parallel()
	s := withFailures(t)
	b := s.login(api.RoleManage)
	form := b.get("deadletters/purge?reason=Declined").want(http.StatusOK, "Type purge 5").form("deadletters/purge")
	form.Set("confirm", "yes")
	b.post("deadletters/purge", form).want(http.StatusBadRequest, "Nothing was deleted")
	s.wantCounts("orders", 0, 17)
	s.deadLetter("orders", api.Outgoing{}, "Declined", "")
	form.Set("confirm", "purge 5")
	b.finish("deadletters/purge", form).want(http.StatusOK, "Deleted 5 of 5")
	s.wantCounts("orders", 0, 13)
}

func TestAPurgeLeavesPartialMatches(t *testing.T) {
	t.Parallel()
	s := withFailures(t)
	b := s.login(api.RoleManage)
	b.get("deadletters?q=c-2&bodies=1").want(http.StatusOK, "6 of 25")
	form := b.get("deadletters/purge?q=c-2&bodies=1").want(http.StatusOK, "Type purge 1", "leaves 5 results", "c-20").form("deadletters/purge")
	form.Set("confirm", "purge 1")
	b.finish("deadletters/purge", form).want(http.StatusOK, "Deleted 1 of 1", "leaves 5 results")
	s.wantCounts("orders", 0, 16)
	b.get("deadletters/purge?q=*c-2*&bodies=1").want(http.StatusOK, "Type purge 5").lacks("part of a word")
}

func TestAnAmbiguousSearchGetsNoBulkAction(t *testing.T) {
	t.Parallel()
	s := withJobQueue(t)
	for _, body := range []string{"customer is null", "customer is nullable", "fine"} {
		s.startJob(api.Outgoing{Body: []byte(body)})
	}
	b := s.login(api.RoleOperate)
	const text = "q=customer+is+null"
	b.get("jobs/search?"+text).want(http.StatusOK, "Read as a filter", "Choose one").lacks("Cancel matches")
	b.get("jobs/bulk?do=cancel&"+text).want(http.StatusBadRequest, "a filter or words")
	b.post("jobs/bulk?do=cancel&until=0&"+text, url.Values{"id": {"0123456789"}, "count": {"3"}}).want(http.StatusBadRequest, "a filter or words")
	b.get("jobs/search?q=customer+%3D+'ada'").want(http.StatusOK, "Read as a filter").lacks("Choose one")
	b.get("jobs/search?as=filter&"+text).want(http.StatusOK, "Read as a filter", "Cancel matches")
	b.get("jobs/bulk?do=cancel&as=filter&"+text).want(http.StatusOK, "Cancel 3 jobs")
	b.get("jobs/search?as=words&"+text).want(http.StatusOK, "Searched for these words", "Cancel matches")
	b.get("jobs/bulk?do=cancel&as=words&"+text).want(http.StatusOK, "Cancel 1 job", "leaves 1 result", "nullable")
}

var textareaPattern = regexp.MustCompile(`(?s)<textarea name="(\w+)"[^>]*>\n(.*?)</textarea>`)

// editor returns the edit form as a browser would post it.
func (r response) editor() url.Values {
	form := r.form("message/edit")
	for _, area := range textareaPattern.FindAllStringSubmatch(r.body, -1) {
		form.Set(area[1], strings.ReplaceAll(html.UnescapeString(area[2]), "\n", "\r\n"))
	}
	return form
}

func TestAnEditChangesOnlyWhatWasEdited(t *testing.T) {
	t.Parallel()
	s := withQueues(t, "orders")
	b := s.login(api.RoleManage)
	for _, body := range []string{`{"id":9007199254740993,"ratio":1.10}`, "\nunix\nlines\n", "dos\r\nlines\r\n", "mixed\r\nlines\n", "\x00\xff"} {
		m := api.Outgoing{Body: []byte(body)}
		for name, value := range map[string]any{"big": int64(1<<53 + 1), "whole": 2.0, "ok": true, "two lines": "a\nb", "a=b": "c", "raw": []byte{0xff}, "gone": "x"} {
			s.ok(m.SetProperty(name, value))
		}
		seq := s.deadLetter("orders", m, "Bad", "")
		form := b.get(fmt.Sprint("message/edit?path=orders&seq=", seq)).editor()
		b.post("message/edit", form).want(http.StatusBadRequest, "Nothing has changed")

		form.Set("properties", strings.Replace(form.Get("properties"), "gone=x", "region=eu", 1))
		form.Set("action", "apply") // without a review it only shows the diff
		form = b.post("message/edit", form).want(http.StatusOK, "Changes to the properties").editor()
		form.Set("action", "apply")
		b.post("message/edit", form).want(http.StatusOK, "Resubmitted as message")
		b.post("message/edit", form).want(http.StatusConflict, "already been edited")

		edited, err := s.admin.Client().Message(s.ctx, "orders", seq+1)
		s.ok(err)
		delete(m.Properties, "gone")
		m.Properties["region"] = "eu"
		for name := range edited.Stored.Properties {
			if broker.SystemProperty(name) {
				delete(edited.Stored.Properties, name)
				delete(edited.Stored.PropertyTypes, name)
			}
		}
		if d := cmp.Diff(body, string(edited.Bytes())) + cmp.Diff(m.Properties, edited.Stored.Properties) + cmp.Diff(m.PropertyTypes, edited.Stored.PropertyTypes); d != "" {
			t.Errorf("the edited copy differs (-want +got):\n%s", d)
		}
	}
}

func TestPoisonRecovery(t *testing.T) {
	t.Parallel()
	for _, remedy := range []string{"conversation/end", "message/deadletter"} {
		s := withQueues(t)
		shop := s.addShop("shop-")
		b := s.login(api.RoleOperate, "shop-*")
		form := b.get("queue?name=shop-stock").want(http.StatusOK, "failed 5 times in a row", "shop-error").form(remedy)
		form.Set("code", "127")
		form.Set("description", "cannot be done")
		form = b.post(remedy, form).want(http.StatusOK, "The message is out of the way").form("queue/status")
		form.Set("status", "active")
		b.post("queue/status", form).want(http.StatusOK, "shop-stock is ON")
		b.get("events?queue="+shop.stock).want(http.StatusOK, "active again by token:user1")
	}
}

func TestARepeatedRollbackDoesNotGoFurtherBack(t *testing.T) {
	t.Parallel()
	s := withQueues(t)
	shop := s.addShop("shop-")
	b := s.login(api.RoleManage)
	form := b.get("plugin?name="+shop.plugin).want(http.StatusOK, "Canary on 10 %").form("plugin/rollback")
	b.post("plugin/rollback", form).want(http.StatusOK, "The trial has ended")
	b.post("plugin/rollback", form).want(http.StatusConflict, "have changed since you looked")
	if d, err := s.broker.Deployment(s.ctx, shop.plugin); err != nil || d.Digest != form.Get("stable") || d.OnTrial() != "" {
		t.Errorf("the deployment is %+v, %v", d, err)
	}
}

func TestTheRuleTesterSendsNothing(t *testing.T) {
	t.Parallel()
	s := withQueues(t)
	s.addShop("shop-")
	b := s.login(api.RoleRead)
	b.get("topic?name=shop-topic&test=1&properties=note%3Dshop-").want(http.StatusOK, "gets the message")
	b.get("topic?name=shop-topic&test=1&properties=note%3Dother").want(http.StatusOK, "no match")
	s.wantCounts("shop-topic/Subscriptions/shop-sub", 0, 0)
}

func TestAQueuePagesItsMessagesByState(t *testing.T) {
	t.Parallel()
	s := withQueues(t, "orders")
	c, b := s.admin.Client(), s.login(api.RoleManage)
	_, err := c.SendBatch(s.ctx, "orders", make([]api.Outgoing, pageSize+1))
	s.ok(err)
	b.post("queue/send", url.Values{"name": {"orders"}, "body": {"later"}, "delay": {"1h"}, "properties": {"qty:=9"}}).want(http.StatusOK, "Sent message 52")
	for query, want := range map[string]int{"": pageSize, "from=51": 2, "state=scheduled": 1, "state=locked": 0, "where=qty+%3E+8": 1} {
		if got := strings.Count(b.get("queue?name=orders&"+query).want(http.StatusOK, "all 52").body, "/message?"); got != want {
			t.Errorf("%q lists %d messages, want %d", query, got, want)
		}
	}
}

func TestDatabaseTroubleIsFlagged(t *testing.T) {
	t.Parallel()
	s := withQueues(t, "orders")
	for _, r := range []model.DatabaseReport{
		{Name: "down", Error: "connection refused"},
		{Name: "fine", PendingReceipts: 3, OutboxLag: time.Second},
		{Name: "slow", OutboxLag: 5 * time.Minute},
		{Name: "stuck", StuckRows: 30, Stuck: []model.StuckRow{{ID: "17", Queue: "ordrs", Error: "there is no such queue"}}},
	} {
		s.ok(s.broker.ReportDatabase(s.ctx, r))
	}
	b := s.login(api.RoleRead)
	overview := b.get("").want(http.StatusOK, "Database down needs attention. connection refused", "has waited 5 min", "rejects 30 rows")
	if strings.Contains(overview.text(), "Database fine") {
		t.Error("the overview flags a healthy database")
	}
	b.get("hosts").want(http.StatusOK, "Database fine healthy", "Database slow lagging", "ordrs17there is no such queue", "These are the first 1.")
	scoped := s.login(api.RoleRead, "orders")
	if text := scoped.get("").text() + scoped.get("hosts").text(); strings.Contains(text, "Database") {
		t.Errorf("a scoped token sees databases: %s", text)
	}
}

func TestADeadLetterShowsTheTraceOfItsLastAttempt(t *testing.T) {
	t.Parallel()
	s := withQueues(t, "orders")
	b, attempt := inclient.Store(s.admin.Client()), strings.Repeat("b", 32)
	_, err := b.Send(s.ctx, "orders", api.Outgoing{Properties: map[string]string{"traceparent": "00-" + strings.Repeat("a", 32) + "-1111111111111111-00"}})
	s.ok(err)
	got, err := b.Receive(s.ctx, "orders", model.ReceiveOptions{Max: 1})
	s.ok(err)
	_, err = b.Settle(s.ctx, "orders", got[0].Token, model.Settlement{Verdict: model.VerdictDeadLetter, Reason: "Bad", Ran: &model.Ran{TraceID: attempt}})
	s.ok(err)
	if page := s.login(api.RoleRead).get("message?seq=1&path=" + url.QueryEscape(broker.FormatDeadLetterPath("orders"))); !strings.Contains(page.body, ">"+attempt+"</a>") {
		t.Errorf("the page lacks the trace id %s:\n%s", attempt, page.body)
	}
}
