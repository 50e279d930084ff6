package admin

import (
	"context"
	"fmt"
	"math"
	"strings"
	"testing"

	"parley/api"
	"parley/broker"
	"parley/internal/model/convert"
	"parley/internal/testkit/redistest"
)

// twoHosts share a namespace in which the queues a and b have three dead letters each.
func twoHosts(t *testing.T, url string) (one, other *Admin) {
	namespace := redistest.Namespace(t)
	one, other = connect(t, url, namespace), connect(t, url, namespace)
	addDeadLetters(t, one, "a", "Timeout", 3)
	addDeadLetters(t, one, "b", "Timeout", 3)
	return one, other
}

// wantCounts takes ready/dead of each queue.
func wantCounts(t *testing.T, a *Admin, want string) {
	t.Helper()
	queues, err := a.Queues(t.Context())
	must(t, err)
	var got []string
	for _, q := range queues {
		got = append(got, fmt.Sprintf("%d/%d", q.Counts.Ready, q.Counts.DeadLetter))
	}
	if strings.Join(got, " ") != want {
		t.Errorf("ready/dead: got %v, want %s", got, want)
	}
}

func wantAction(t *testing.T, got api.BulkAction, status string, done, total int64) {
	t.Helper()
	if got.Status != status || got.Done != done || got.Total != total || got.Gone+got.Rejected > 0 || len(got.Errors) > 0 {
		t.Errorf("got %+v, want %s with %d of %d", got, status, done, total)
	}
}

func TestAnotherHostWatchesCancelsAndResumes(t *testing.T) {
	t.Parallel()
	for name, req := range map[string]api.BulkRequest{
		"filter":  {Filter: api.DeadLetterFilter{Reason: "Timeout"}},
		"numbers": {SequenceNumbers: map[string][]int64{convert.DeadLetterPath("a"): {3, 1, 2, 1}, convert.DeadLetterPath("b"): {1, 2, 3}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, url := t.Context(), redistest.Shared(t).URL()
			one, other := twoHosts(t, url)
			req.Rate, req.Expected, req.ID = 0.001, 6, "sameaction"
			action, run, err := one.StartBulkAction(ctx, req)
			must(t, err)
			ended := make(chan api.BulkAction, 1)
			go func() { ended <- run(ctx) }()
			redistest.Eventually(t, "the first message", func() bool {
				seen, err := other.BulkAction(ctx, action.ID)
				return err == nil && seen.Done == 1
			})
			_, again, err := other.StartBulkAction(ctx, req)
			must(t, err)
			wantAction(t, again(ctx), api.BulkRunning, 1, 6)
			_, again, err = other.ResumeBulkAction(ctx, action.ID)
			must(t, err)
			wantAction(t, again(ctx), api.BulkRunning, 1, 6)
			_, err = other.CancelBulkAction(ctx, action.ID)
			must(t, err)
			wantAction(t, <-ended, api.BulkCancelled, 1, 6)

			addDeadLetters(t, one, "b", "Timeout", 1) // after the start, so it stays
			record, err := other.bulkRecord(ctx, api.PermissionManage, action.ID)
			must(t, err)
			rdb, key := redistest.Shared(t).Client(t), "{"+one.client.Namespace()+"}:bulk:records"
			faster := strings.Replace(rdb.HGet(ctx, key, record.ID).Val(), `"rate":0.001`, `"rate":1000`, 1)
			if name == "filter" { // as if it was killed before it saved the count
				faster = strings.Replace(faster, `"handled":1`, `"handled":0`, 1)
			}
			must(t, rdb.HSet(ctx, key, record.ID, faster).Err())
			_, run, err = other.ResumeBulkAction(ctx, action.ID)
			must(t, err)
			wantAction(t, run(ctx), api.BulkFinished, 6, 6)
			wantCounts(t, one, "3/0 3/1")
			if jobs, err := one.ResubmitJobs(ctx, "a"); err != nil || len(jobs) > 0 {
				t.Errorf("jobs are left over: %v, %v", jobs, err)
			}
		})
	}
}

func TestTheActionOfADeadHostIsResumedWithinItsScope(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	dead, other := twoHosts(t, redistest.Shared(t).URL())
	action, _, err := dead.StartBulkAction(WithPrincipal(ctx, api.Principal{Role: api.RoleManage, Scopes: []string{"a"}}), api.BulkRequest{All: true})
	must(t, err)
	// It never runs, and its last save is a minute old.
	state := fmt.Sprint("running|dead|", action.Began.Time().UnixMilli()-60_000)
	must(t, redistest.Shared(t).Client(t).HSet(ctx, "{"+dead.client.Namespace()+"}:bulk", action.ID, state).Err())
	action, err = other.BulkAction(ctx, action.ID)
	must(t, err)
	wantAction(t, action, api.BulkInterrupted, 0, 0)
	if _, _, err := other.ResumeBulkAction(WithPrincipal(ctx, api.Principal{Role: api.RoleManage, Scopes: []string{"b"}}), action.ID); broker.KindOf(err) != broker.ErrorForbidden {
		t.Errorf("resuming with another scope: %v", err)
	}
	_, run, err := other.ResumeBulkAction(ctx, action.ID)
	must(t, err)
	wantAction(t, run(ctx), api.BulkFinished, 3, 3)
	wantCounts(t, other, "3/0 0/3")
}

func TestAShutdownInterruptsAnAction(t *testing.T) {
	t.Parallel()
	one, other := twoHosts(t, redistest.Shared(t).URL())
	action, run, err := one.StartBulkAction(t.Context(), api.BulkRequest{Purge: true, All: true, Expected: 6})
	must(t, err)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	run(ended)
	action, err = other.BulkAction(t.Context(), action.ID)
	must(t, err)
	wantAction(t, action, api.BulkInterrupted, 0, 6)
}

func TestABulkPurgeWorksOnAFullRedis(t *testing.T) {
	t.Parallel()
	ctx, redis := t.Context(), redistest.Start(t)
	one, other := twoHosts(t, redis.URL())
	must(t, redis.Client(t).ConfigSet(ctx, "maxmemory", "1").Err())
	if _, err := one.client.Send(ctx, "a", api.Outgoing{}); broker.KindOf(err) != broker.ErrorQuota {
		t.Fatalf("Redis is not full: %v", err)
	}
	for _, c := range []struct {
		req  api.BulkRequest
		want int64
	}{{api.BulkRequest{Purge: true, SequenceNumbers: map[string][]int64{convert.DeadLetterPath("a"): {2}}}, 1}, {api.BulkRequest{Purge: true, All: true}, 5}} {
		action, run, err := one.StartBulkAction(ctx, c.req)
		must(t, err)
		run(ctx)
		action, err = other.BulkAction(ctx, action.ID)
		must(t, err)
		wantAction(t, action, api.BulkFinished, c.want, c.want)
	}
	wantCounts(t, other, "0/0 0/0")
}

func TestBadBulkRequestsChangeNothing(t *testing.T) {
	t.Parallel()
	a, _ := twoHosts(t, redistest.Shared(t).URL())
	dead := convert.DeadLetterPath("a")
	for _, req := range []api.BulkRequest{
		{},
		{Purge: true},
		{Jobs: &api.BulkJobsRequest{Action: api.JobsCancel}},
		{Jobs: &api.BulkJobsRequest{Action: api.JobsForget}, All: true},
		{All: true, Rate: math.NaN()},
		{All: true, Rate: -1},
		{All: true, Purge: true, Rate: 1},
		{All: true, ID: "a|b"},
		{Job: "j"},
		{SequenceNumbers: map[string][]int64{}},
		{SequenceNumbers: map[string][]int64{dead: {}}},
		{SequenceNumbers: map[string][]int64{"a": {1}}, Purge: true},
		{SequenceNumbers: map[string][]int64{dead: {1}}, Queue: "b"},
		{Filter: api.DeadLetterFilter{Text: strings.Repeat("x", maxBulkRequestBytes)}},
	} {
		if _, _, err := a.StartBulkAction(t.Context(), req); broker.KindOf(err) != broker.ErrorInvalid {
			t.Errorf("%.200v: got %v", fmt.Sprint(req), err)
		}
	}
	if actions, err := a.BulkActions(t.Context()); err != nil || len(actions) > 0 {
		t.Errorf("got %v, %v", actions, err)
	}
}

func TestAnUnreadableQueueIsReportedAndHidesNoOther(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	a, _ := twoHosts(t, redistest.Shared(t).URL())
	must(t, redistest.Shared(t).Client(t).Set(ctx, "{"+a.client.Namespace()+"/a}:meta", "not a hash", 0).Err())
	found, err := a.SearchDeadLetters(ctx, api.DeadLetterSearchRequest{})
	if err != nil || found.Matched != 3 || !strings.Contains(found.Incomplete, "cannot be read (a)") {
		t.Errorf("got %d matches, %q, %v", found.Matched, found.Incomplete, err)
	}
	_, run, err := a.StartBulkAction(ctx, api.BulkRequest{Purge: true, All: true})
	must(t, err)
	if action := run(ctx); action.Done != 3 || len(action.Errors) != 1 {
		t.Errorf("got %+v", action)
	}
}
