package console

import (
	"fmt"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
)

// withJobQueue returns a site with the job queue reports and the plain queue plain.
func withJobQueue(t *testing.T) *site {
	s := withQueues(t, "plain")
	s.addJobQueue("reports")
	return s
}

func (s *site) addJobQueue(name string) {
	s.t.Helper()
	q := broker.DefaultQueue(name, false)
	q.Jobs, q.OnDeadLetter = broker.DefaultJobs(), "park"
	_, err := s.broker.Apply(s.ctx, broker.Definitions{Queues: []broker.QueueSettings{q}}, false)
	s.ok(err)
}

func (s *site) startJob(m api.Outgoing) api.Job {
	s.t.Helper()
	job, err := s.admin.Client().StartJob(s.ctx, "reports", m)
	s.ok(err)
	return job
}

// runJob starts a job, locks it and reports progress. The function that it returns completes the job.
func (s *site) runJob(queue, id, progress string) (complete func(result string)) {
	s.t.Helper()
	_, err := s.admin.Client().StartJob(s.ctx, queue, api.Outgoing{MessageID: id})
	s.ok(err)
	b := inclient.Store(s.admin.Client())
	got, err := b.Receive(s.ctx, queue, model.ReceiveOptions{Max: 1, Top: 1})
	s.ok(err)
	answers, err := b.ReportJobs(s.ctx, queue, []model.JobReport{{Token: got[0].Token, Progress: []byte(progress)}})
	s.ok(err)
	s.ok(answers[0])
	return func(result string) {
		s.t.Helper()
		effects := []model.Effect{{Kind: model.EffectJobResult, Queue: queue, Value: []byte(result)}}
		r, err := b.Settle(s.ctx, queue, got[0].Token, model.Settlement{Unit: got[0].Unit, Verdict: model.VerdictCommit, Effects: effects})
		s.ok(err)
		s.ok(r.Err)
	}
}

func jobByID(id string) string { return "queue/job?name=reports&id=" + url.QueryEscape(id) }

// target returns where the link or the form with that label leads.
func (r response) target(label string) string {
	r.t.Helper()
	found := regexp.MustCompile(`(?:href|action)="([^"]*)"[^>]*>(?:(?:<input[^>]*>)+<button[^>]*>)?` + regexp.QuoteMeta(label) + `<`).FindStringSubmatch(r.body)
	if found == nil {
		r.t.Fatalf("%s has no link or button %q: %s", r.Request.URL, label, r.text())
	}
	return html.UnescapeString(found[1])
}

func (r response) lacks(markup ...string) response {
	r.t.Helper()
	for _, unwanted := range markup {
		if strings.Contains(r.body, unwanted) {
			r.t.Errorf("%s has %q", r.Request.URL, unwanted)
		}
	}
	return r
}

func TestJobsAreListedByStatusAndPaged(t *testing.T) {
	t.Parallel()
	s := withJobQueue(t)
	s.runJob("reports", "busy", `{"done":3,"total":8}`)
	for i := range pageSize + 1 {
		s.startJob(api.Outgoing{MessageID: fmt.Sprintf("job-%02d", i)})
	}
	b := s.login(api.RoleRead, "reports")
	all := b.get(b.get("queue?name=reports").target("Jobs")).want(http.StatusOK, "all 52", "queued 51", "running 1", "failed 0")
	b.get(all.target("running 1")).want(http.StatusOK, "busy", "3 of 8").lacks(">job-50<")
	first := b.get(all.target("queued 51")).want(http.StatusOK, "job-50", "job-01").lacks(">job-00<")
	b.get(first.target("Next")).want(http.StatusOK, "job-00", "First").lacks(">job-01<", ">busy<", ">Next<")
	b.get(jobByID("busy")).want(http.StatusOK).lacks("queue/job/cancel")

	b.get(jobByID("nothing")).want(http.StatusNotFound, `no job "nothing"`)
	b.get("queue/jobs?name=reports&status=done").want(http.StatusBadRequest, "unknown job status")
	b.get("queue/jobs?name=reports&from=x").want(http.StatusBadRequest, "cursor")
	outsider := s.login(api.RoleManage, "plain")
	outsider.get("queue?name=plain").want(http.StatusOK).lacks("queue/jobs")
	for _, page := range []string{"queue/jobs", "queue/job", "queue/job/result"} {
		outsider.get(page + "?name=reports&id=busy").want(http.StatusForbidden)
	}
}

func TestJobsAndDeadLettersAreFoundByVersion(t *testing.T) {
	t.Parallel()
	s := withJobQueue(t)
	store := inclient.Store(s.admin.Client())
	for id, digits := range map[string]string{"of-good": "600d", "of-bad": "bad0"} {
		s.startJob(api.Outgoing{MessageID: id})
		got, err := store.Receive(s.ctx, "reports", model.ReceiveOptions{Max: 1, Top: 1})
		s.ok(err)
		_, err = store.Settle(s.ctx, "reports", got[0].Token, model.Settlement{Verdict: model.VerdictDeadLetter, Ran: &model.Ran{Digest: strings.Repeat(digits, 16)}})
		s.ok(err)
	}
	b := s.login(api.RoleOperate, "reports")
	found := b.get(b.get(jobByID("of-bad")).target("bad0bad0bad0")).want(http.StatusOK, "of-bad").lacks("of-good")
	b.get(found.target("Retry matches…")).want(http.StatusOK, "1 of 1 matching job").lacks("of-good")
	b.get("deadletters/export?version=bad0").want(http.StatusOK, "of-bad").lacks("of-good")
}

func TestJobPageIsLiveUntilTheJobEndsAndStaysWithIt(t *testing.T) {
	t.Parallel()
	s := withJobQueue(t)
	complete, b := s.runJob("reports", "a", "40"), s.login(api.RoleManage)
	running := b.get(jobByID("a")).want(http.StatusOK, "Job a running", "40 %", "Cancel job").lacks("Retry")
	if !strings.Contains(running.body, `id="job" data-live`) || !strings.Contains(running.body, `<progress max="100" value="40"`) {
		t.Errorf("a running job is not live, or has no bar: %s", running.body)
	}
	complete(`{"rows":9007199254740993}`)
	b.get(running.target("Trace")).want(http.StatusOK, "job a on reports", "completed")
	s.startJob(api.Outgoing{MessageID: "a"})
	b.get(running.Request.URL.RequestURI()).want(http.StatusOK, "Job a completed", `"rows": 9007199254740993`).lacks("data-live", "Cancel")
	b.post(running.target("Cancel job"), url.Values{}).want(http.StatusConflict)
	b.get(jobByID("a")).want(http.StatusOK, "Job a queued")
}

func TestJobIsRetriedAndCancelledFromItsPage(t *testing.T) {
	t.Parallel()
	s := withJobQueue(t)
	s.deadLetter("reports", api.Outgoing{MessageID: "a"}, "NoData", "the table is empty")
	b := s.login(api.RoleManage)
	failed := b.get(jobByID("a")).want(http.StatusOK, "Job a failed", "the table is empty")
	letter := b.get(failed.target("Dead letter")).want(http.StatusOK, "dead letter").lacks("message/edit")
	b.get(letter.target("Job")).want(http.StatusOK, "Job a failed")
	queued := b.post(failed.target("Retry now"), url.Values{}).want(http.StatusOK, "Job a queued")
	message := b.get(queued.target("Message")).want(http.StatusOK).lacks("message/edit")
	b.get(message.target("Job")).want(http.StatusOK, "Job a queued")
	b.post(queued.target("Cancel job"), url.Values{}).want(http.StatusOK, "Job a cancelled").lacks("Retry now", "Cancel job")
	s.wantCounts("reports", 0, 0)

	s.startJob(api.Outgoing{MessageID: "later", Delay: time.Hour})
	scheduled := b.get(jobByID("later")).want(http.StatusOK, "Job later scheduled", "Due")
	b.get(b.get(scheduled.target("Message")).target("Job")).want(http.StatusOK, "Job later scheduled")
}

func TestDebouncedJobLeadsToTheOneThatItWaitsFor(t *testing.T) {
	t.Parallel()
	s := withJobQueue(t)
	s.runJob("reports", "a", "1")
	second, b := s.startJob(api.Outgoing{MessageID: "a", Debounce: time.Millisecond}), s.login(api.RoleRead)
	b.get("queue/jobs?name=reports").want(http.StatusOK, "after the earlier job")
	page := b.get(jobByID("a")+"&uid="+url.QueryEscape(second.UID)).want(http.StatusOK, "Job a scheduled")
	b.get(page.target("the earlier job with its id")).want(http.StatusOK, "Job a running")
}

func TestSendFormStartsAJob(t *testing.T) {
	t.Parallel()
	b := withJobQueue(t).login(api.RoleManage)
	form := b.get("queue?name=reports&tab=send").want(http.StatusOK, "Start job").lacks(`name="session"`).form("queue/send")
	form.Set("id", "a")
	b.post("queue/send", form).want(http.StatusOK, "Started", "Job a queued")
	b.post("queue/send", form).want(http.StatusOK, "already has the id", "Job a queued")
	b.wantCounts("reports", 1, 0)
}

func TestJobDataStaysText(t *testing.T) {
	t.Parallel()
	const markup = `"'></pre><xss a=1>&uid=#`
	s := withJobQueue(t)
	b := s.login(api.RoleManage)
	for id, result := range map[string]string{markup: markup, "binary": "\xff\x00<xss>", "large": strings.Repeat("<xss>", 256<<10/5)} {
		s.runJob("reports", id, result[:min(len(result), model.MaxJobProgress)])(result)
		page := b.get(jobByID(id)).want(http.StatusOK, "Job "+id+" completed").lacks("<xss")
		if got := b.get(page.target("Download")); got.body != result || got.Header.Get("Content-Type") != "application/octet-stream" {
			t.Errorf("the result of %q is downloaded as %.40q, %s", id, got.body, got.Header.Get("Content-Type"))
		}
	}
	s.deadLetter("reports", api.Outgoing{MessageID: markup}, markup, markup)
	b.get("queue/jobs?name=reports").want(http.StatusOK, markup, "7 bytes of binary data").lacks("<xss")
	failed := b.get(jobByID(markup)).want(http.StatusOK, "failed").lacks("<xss")
	b.post(failed.target("Cancel and delete the dead letter"), url.Values{}).want(http.StatusOK, "The job is cancelled")
}
