package httpapi_test

import (
	"bufio"
	"context"
	"net/url"
	"strings"
	"testing"

	"parley/api"
	"parley/internal/server/httpapi"
	"parley/internal/testkit/redistest"
)

const (
	reports    = " /v1/queues/shop-reports"
	reportJobs = reports + "/jobs"
)

func newJobRig(t *testing.T, opt httpapi.Options) *rig {
	x := newRig(t, opt)
	x.want(200, "POST /v1/apply", `{name: jobs, queues: [{name: shop-reports, jobs: {max_finished: 50}, max_message_size: 2KiB, retry: {initial: 1h, max: 1h}}]}`)
	return x
}

func (x *rig) startJob(id string, headers ...string) *response {
	x.t.Helper()
	return x.want(201, "POST"+reportJobs, "input", append(headers, "Parley-Message-Id: "+id)...)
}

// lockJob receives the next job, and returns the start of its settle routes.
func (x *rig) lockJob() string {
	x.t.Helper()
	return "POST" + reports + "/locks/" + x.want(200, "POST"+reports+"/receive", "").get("items", 0, "lock_token") + "/"
}

func (x *rig) followJob(path string, headers ...string) eventStream {
	x.t.Helper()
	resp, err := x.open(x.t.Context(), "GET"+reportJobs+path, "", headers...)
	must(x.t, err)
	x.t.Cleanup(func() { _ = resp.Body.Close() })
	return eventStream{bufio.NewScanner(resp.Body)}
}

// awaitWaiter waits until the queue has had its first waiter.
func (x *rig) awaitWaiter() {
	x.t.Helper()
	rdb := redistest.Shared(x.t).Client(x.t)
	redistest.Eventually(x.t, "a request waits for a job", func() bool {
		return rdb.HExists(x.t.Context(), "{"+x.client.Namespace()+"/shop-reports}:meta", "jobwatch").Val()
	})
}

func TestAJobFromStartToResult(t *testing.T) {
	t.Parallel()
	x := newJobRig(t, httpapi.Options{})
	x.equal("settings", x.want(200, "GET"+reports, "").get("jobs"), `{"keep_input":true,"max_finished":50,"max_finished_bytes":268435456,"max_wait":"1h0m0s","retention":"24h0m0s"}`)
	uid := x.startJob("a").get("uid")
	again := x.want(200, "POST"+reportJobs, "other", "Parley-Message-Id: a")
	x.equal("a repeat", again.get("duplicate")+again.get("uid"), "true"+uid)
	x.equal("not done", x.want(202, "GET"+reportJobs+"/a/wait?wait=1ms", "").get("status"), "queued")
	x.rejects(422, "InvalidValue", "at most", "GET"+reportJobs+"/a/wait?wait=6m", "")

	waited := make(chan *response)
	go func() { waited <- x.otherHost(httpapi.Options{}).want(200, "GET"+reportJobs+"/a/wait?wait=5m", "") }()
	x.awaitWaiter()
	changes := x.followJob("/a/stream")
	_, first := changes.next()
	x.equal("first event", first.get("status"), "queued")
	lock := x.lockJob()
	x.rejects(413, "JobDataSizeExceeded", "1024", lock+"progress", strings.Repeat("x", 1025))
	x.equal("outcome", x.want(200, lock+"progress", `{"done":1}`).get("outcome"), "renewed")
	for _, e := changes.next(); e.get("progress", "done") != "1"; _, e = changes.next() {
	}
	x.rejects(413, "JobDataSizeExceeded", "max_message_size", lock+"result", strings.Repeat("x", 2049))
	x.want(200, lock+"result", "{\n\"n\": 12345678901234567890123}")
	if r := <-waited; !strings.Contains(r.text, `"result":{"n":12345678901234567890123}`) || r.get("status") != "completed" || r.get("attempts") != "1" {
		t.Errorf("the waiter got %s", r.text)
	}
	lastID, last := changes.next()
	x.equal("last event", last.get("status"), "completed")
	if _, e := changes.next(); e != nil {
		t.Errorf("the stream went on with %s", e.text)
	}

	x.startJob("a")
	x.want(204, "GET"+reportJobs+"/a/stream", "", "Last-Event-ID: "+lastID)
	_, resumed := x.followJob("/a/stream", "Last-Event-ID: "+uid).next()
	x.equal("a resumed stream", resumed.get("status"), "completed")
	_, chosen := x.followJob("/a/stream?uid=" + uid).next()
	x.equal("a stream by uid", chosen.get("status"), "completed")
	x.equal("by id", x.want(200, "GET"+reportJobs+"/a", "").get("status"), "queued")
	x.equal("by uid", x.want(200, "GET"+reportJobs+"/a?uid="+uid, "").get("status"), "completed")
	x.want(200, "GET"+reportJobs+"/a/wait?uid="+uid, "")
	x.rejects(409, "JobStatusConflict", "completed", "POST"+reportJobs+"/a/cancel?uid="+uid, "")
	x.rejects(409, "JobStatusConflict", "completed", "POST"+reportJobs+"/a/retry?uid="+uid, "")
	x.rejects(404, "JobNotFound", "", "GET"+reportJobs+"/b/stream", "")
}

func TestStartingJobs(t *testing.T) {
	t.Parallel()
	x := newJobRig(t, httpapi.Options{})
	x.rejects(422, "NotAJobQueue", "jobs: {}", "POST /v1/queues/shop/jobs", "x")
	x.equal("sent to the plain queue", x.bodies("shop"), "")
	x.rejects(422, "InvalidValue", "does not apply", "POST"+reportJobs, "", "Parley-TTL: 1h")
	x.rejects(422, "InvalidValue", "does not apply", "POST"+reports+"/messages", "", "Parley-Debounce: 1h")
	x.rejects(422, "NotAllowedForJobs", "instead of sessions", "GET"+reports+"/sessions", "")

	first, replay := x.want(201, "POST"+reportJobs, "k", "Idempotency-Key: k"), x.want(201, "POST"+reportJobs, "k", "Idempotency-Key: k")
	x.equal("replay", replay.get("uid")+replay.Header.Get("Idempotent-Replayed"), first.get("uid")+"true")
	x.equal("delayed", x.startJob("later", "Parley-Delay: 1h").get("status"), "scheduled")
	debounced := x.startJob("d", "Parley-Debounce: 1m")
	x.equal("debounced", x.want(201, "POST"+reportJobs, "latest", "Parley-Message-Id: d", "Parley-Debounce: 1m").get("uid"), debounced.get("uid"))
	x.equal("bodies", x.bodies("shop-reports"), "k input latest")

	page := x.want(200, "GET"+reportJobs+"?status=scheduled&limit=1", "")
	x.equal("first page", page.column("id")+page.get("job_counts", "scheduled"), "d2")
	x.equal("second page", x.want(200, "GET"+reportJobs+"?status=scheduled&cursor="+page.get("next_cursor"), "").column("id"), "later")
	x.rejects(422, "InvalidValue", "cursor", "GET"+reportJobs+"?cursor=x", "")
	x.rejects(422, "InvalidValue", "status", "GET"+reportJobs+"?status=done", "")
}

func TestAnyJobIDWorksInAPath(t *testing.T) {
	t.Parallel()
	x := newJobRig(t, httpapi.Options{})
	for _, id := range []string{"a/b", "a/../b/", "a b+c", "v1.2", ".", "..", "Müller 日本", "100%", "a?b#c", "wait", "a/wait", "//", "/"} {
		location := x.startJob(id).Header.Get("Location")
		x.equal(location, x.want(200, "GET "+location, "").get("id"), id)
		path, _, _ := strings.Cut(location, "?")
		want := url.PathEscape(id)
		if id == "." || id == ".." || id == "/" {
			want = "%09" + want
		}
		x.equal("path", " "+path, reportJobs+"/"+want)
		x.equal("cancel of "+id, x.want(200, "POST "+path+"/cancel", "").get("id"), id)
	}
}

func TestCancellingAndRetryingOverHTTP(t *testing.T) {
	t.Parallel()
	x := newJobRig(t, httpapi.Options{})
	x.startJob("a")
	x.want(200, x.lockJob()+"abandon", `{"description":"busy"}`)
	job := x.want(200, "GET"+reportJobs+"/a", "")
	x.equal("after a failure", job.get("status")+" "+job.get("error", "message")+" "+job.get("is_retryable"), "retrying busy true")
	x.want(200, "POST"+reportJobs+"/a/retry", "")
	x.want(200, x.lockJob()+"dead-letter", `{"reason":"Bad","description":"no"}`)
	job = x.want(200, "GET"+reportJobs+"/a/wait", "")
	x.equal("dead", job.get("status")+job.get("error"), `failed{"code":"Bad","message":"no"}`)
	x.equal("retried", x.want(200, "POST"+reportJobs+"/a/retry", "").get("status"), "queued")

	lock := x.lockJob()
	cancelled := make(chan *response)
	go func() { cancelled <- x.do("POST"+reportJobs+"/a/cancel", "") }()
	redistest.Eventually(t, "renewing reports the cancel", func() bool { return x.do(lock+"renew", "").get("code") == "JobCancelled" })
	x.rejects(409, "JobCancelled", "", lock+"progress", "1")
	x.want(200, lock+"abandon", "")
	if r := <-cancelled; r.get("status") != "cancelled" && r.StatusCode != 202 {
		t.Errorf("the cancel got %d %s", r.StatusCode, r.text)
	}
	x.equal("in the end", x.want(200, "GET"+reportJobs+"/a", "").get("status"), "cancelled")
}

func TestASendTokenHasOnlyItsOwnJobs(t *testing.T) {
	t.Parallel()
	x := newJobRig(t, httpapi.Options{})
	anna, ben := x.as(x.newToken("anna", api.RoleSend, "shop*")), x.as(x.newToken("ben", api.RoleSend))
	anna.startJob("started", "Parley-Debounce: 1h", "Idempotency-Key: k")
	anna.want(201, "POST"+reports+"/messages", "", "Parley-Message-Id: sent", "Idempotency-Key: k2")
	anna.want(201, "POST"+reports+"/batch", `{"messages":[{"message_id":"batched"}]}`)
	event := anna.want(201, "POST"+reports+"/cloudevents", "", "ce-specversion: 1.0", "ce-source: s", "ce-type: t", "ce-id: e").get("receipts", 0, "message_id")
	x.startJob("root")
	hidden := func(who *rig, id string) {
		t.Helper()
		unknown := who.want(404, "GET"+reportJobs+"/none", "").get("detail")
		for _, route := range []string{"GET@", "GET@/wait", "GET@/stream", "GET@/output", "GET@/output/stream", "POST@/cancel"} {
			who.rejects(404, "JobNotFound", strings.Replace(unknown, "none", id, 1), strings.Replace(route, "@", reportJobs+"/"+id, 1), "")
		}
	}
	hidden(anna, "root")
	ben.rejects(409, "JobStatusConflict", "another sender", "POST"+reportJobs, "mine", "Parley-Message-Id: started", "Parley-Debounce: 1s")
	ben.rejects(409, "JobStatusConflict", "another sender", "POST"+reportJobs, "input", "Parley-Message-Id: started", "Parley-Debounce: 1h", "Idempotency-Key: k")
	anna.rejects(403, "Forbidden", "", "GET"+reportJobs, "")
	anna.rejects(403, "Forbidden", "", "POST"+reportJobs+"/sent/retry", "")
	for _, id := range []string{"started", "sent", "batched", event} {
		hidden(ben, id)
		anna.want(202, "GET"+reportJobs+"/"+id+"/wait?wait=1ms", "")
		x.equal("cancelled by its owner", anna.want(200, "POST"+reportJobs+"/"+id+"/cancel", "").get("status"), "cancelled")
	}
	x.as(x.newToken("reader", api.RoleRead, "shop-reports")).want(200, "GET"+reportJobs+"/sent", "")
	must(t, x.admin.RevokeToken(t.Context(), "anna"))
	hidden(x.as(x.newToken("anna", api.RoleSend, "shop*")), "sent")
}

func TestWaitersForJobsEnd(t *testing.T) {
	t.Parallel()
	const wait = "GET" + reportJobs + "/a/wait?wait=5m"
	for name, c := range map[string]struct {
		end    func(*rig)
		status int
	}{
		"revoked":  {func(x *rig) { _ = x.admin.RevokeToken(x.t.Context(), "root") }, 401},
		"shutdown": {func(x *rig) { _ = x.listener.Shutdown(x.t.Context()) }, 202},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x := newJobRig(t, httpapi.Options{}).otherHost(httpapi.Options{})
			x.startJob("a")
			waited := make(chan *response)
			go func() { waited <- x.want(c.status, wait, "") }()
			x.awaitWaiter()
			changes := x.followJob("/a/stream")
			changes.next()
			c.end(x)
			if _, e := changes.next(); e != nil {
				t.Errorf("the stream went on with %s", e.text)
			}
			<-waited
		})
	}
	t.Run("the client leaves", func(t *testing.T) {
		t.Parallel()
		x := newJobRig(t, httpapi.Options{Limits: httpapi.Limits{MaxStreams: 1}})
		x.startJob("a")
		ctx, leave := context.WithCancel(t.Context())
		go func() { _, _ = x.open(ctx, wait, "") }()
		x.awaitWaiter()
		x.rejects(503, "Overloaded", "", wait, "")
		x.want(200, "GET"+reportJobs+"/a", "")
		leave()
		redistest.Eventually(t, "its slot is free", func() bool { return x.do("GET"+reportJobs+"/a/wait?wait=1ms", "").StatusCode == 202 })
	})
}
