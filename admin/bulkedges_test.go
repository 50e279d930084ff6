package admin

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"parley/api"
	"parley/broker"
	"parley/internal/model/convert"
	"parley/internal/testkit/redistest"
)

// recreate replaces the queue with one of the same name that has three other dead letters.
func recreate(t *testing.T, a *Admin, queue string) {
	t.Helper()
	plan, err := a.PlanDeleteQueue(t.Context(), api.DeleteQueueRequest{Name: queue})
	must(t, err)
	_, err = a.DeleteQueue(t.Context(), plan)
	must(t, err)
	addDeadLetters(t, a, queue, "Timeout", 3)
}

func TestAResumedActionSparesARecreatedQueue(t *testing.T) {
	t.Parallel()
	numbers := map[string][]int64{convert.DeadLetterPath("a"): {1, 2, 3}, convert.DeadLetterPath("b"): {1, 2, 3}}
	for name, c := range map[string]struct {
		req  api.BulkRequest
		want string
	}{
		"resubmit by filter": {api.BulkRequest{All: true}, "0/3 3/0"},
		"purge by filter":    {api.BulkRequest{Purge: true, All: true}, "0/3 0/0"},
		"resubmit by number": {api.BulkRequest{SequenceNumbers: numbers}, "0/3 3/0"},
		"purge by number":    {api.BulkRequest{Purge: true, SequenceNumbers: numbers}, "0/3 0/0"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx := t.Context()
			one, other := twoHosts(t, redistest.Shared(t).URL())
			action := interrupted(t, one, c.req)
			recreate(t, other, "a")
			_, run, err := one.ResumeBulkAction(ctx, action.ID)
			must(t, err)
			if action = run(ctx); action.Status != api.BulkFinished || action.Done != 3 {
				t.Errorf("got %+v", action)
			}
			wantCounts(t, other, c.want)
		})
	}
}

func TestARunningActionSparesARecreatedQueue(t *testing.T) {
	t.Parallel()
	for name, req := range map[string]api.BulkRequest{
		"filter":  {Queue: "a"},
		"numbers": {SequenceNumbers: map[string][]int64{convert.DeadLetterPath("a"): {1, 2, 3}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx := t.Context()
			one, other := twoHosts(t, redistest.Shared(t).URL())
			req.Rate = 1
			_, run, err := one.StartBulkAction(ctx, req)
			must(t, err)
			ended := make(chan api.BulkAction, 1)
			go func() { ended <- run(ctx) }()
			redistest.Eventually(t, "the first message", func() bool {
				q, err := other.Queue(ctx, "a")
				return err == nil && q.Counts.Ready > 0
			})
			recreate(t, other, "a")
			<-ended
			wantCounts(t, other, "0/3 0/3")
		})
	}
}

// Without any queue there is no clock at which the filter could end.
func TestAnActionThatMatchedNothingCoversNothingLater(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	a := connect(t, redistest.Shared(t).URL(), redistest.Namespace(t))
	action := interrupted(t, a, api.BulkRequest{Purge: true, All: true})
	addDeadLetters(t, a, "a", "Timeout", 3)
	_, run, err := a.ResumeBulkAction(ctx, action.ID)
	must(t, err)
	run(ctx)
	wantCounts(t, a, "0/3")
}

// interrupted starts an action whose process dies before it does anything.
func interrupted(t *testing.T, a *Admin, req api.BulkRequest) api.BulkAction {
	t.Helper()
	action, _, err := a.StartBulkAction(t.Context(), req)
	must(t, err)
	rdb, key := redistest.Shared(t).Client(t), "{"+a.client.Namespace()+"}:bulk"
	state := strings.Replace(rdb.HGet(t.Context(), key, action.ID).Val(), api.BulkRunning, api.BulkInterrupted, 1)
	must(t, rdb.HSet(t.Context(), key, action.ID, state).Err())
	return action
}

func TestBulkActionsOnACluster(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	one, other := twoHosts(t, "redis-cluster://"+redistest.StartCluster(t).Addrs()[0])
	action, run, err := one.StartBulkAction(ctx, api.BulkRequest{All: true})
	must(t, err)
	run(ctx)
	action, err = other.CancelBulkAction(ctx, action.ID)
	must(t, err)
	wantAction(t, action, api.BulkFinished, 6, 6)
	wantCounts(t, other, "3/0 3/0")
}

// Scoped tokens read the errors of an action, and must not learn where Redis is.
func TestAnActionKeepsNoAddressOfRedis(t *testing.T) {
	t.Parallel()
	var record bulkRecord
	record.addError("a", broker.ErrUnreachable.With("Redis at 127.0.0.1:6379 does not answer"))
	record.addError("a", broker.ErrRights.With("user app at 127.0.0.1:6379 may not run EVALSHA"))
	if text := strings.Join(record.Errors, "\n"); len(record.Errors) != 2 || strings.Contains(text, "127.0.0.1") {
		t.Error(text)
	}
}

func asTenant(t *testing.T, queue string) context.Context {
	return WithPrincipal(t.Context(), api.Principal{Name: "owner of " + queue, Role: api.RoleManage, Scopes: []string{queue}})
}

func TestAScopedTokenCannotTakeEveryBulkSlot(t *testing.T) {
	t.Parallel()
	a, _ := twoHosts(t, redistest.Shared(t).URL())
	start := func(ctx context.Context) error {
		_, _, err := a.StartBulkAction(ctx, api.BulkRequest{All: true})
		return err
	}
	for range 4 {
		must(t, start(asTenant(t, "a")))
	}
	if err := start(asTenant(t, "a")); !errors.Is(err, broker.ErrQuota) || !strings.Contains(err.Error(), "4 bulk actions") {
		t.Errorf("the fifth action of a token: %v", err)
	}
	must(t, start(asTenant(t, "b")))
	for range 11 {
		must(t, start(t.Context()))
	}
	if err := start(asTenant(t, "b")); !errors.Is(err, broker.ErrQuota) || !strings.Contains(err.Error(), "16 bulk actions") {
		t.Errorf("the seventeenth action: %v", err)
	}
}

func TestAScopedTokenCannotEvictTheBulkActionsOfOthers(t *testing.T) {
	t.Parallel()
	a, _ := twoHosts(t, redistest.Shared(t).URL())
	finish := func(ctx context.Context) string {
		_, run, err := a.StartBulkAction(ctx, api.BulkRequest{Purge: true, All: true})
		must(t, err)
		return run(ctx).ID
	}
	oldest := finish(asTenant(t, "b"))
	for range 55 {
		finish(asTenant(t, "a"))
	}
	all, err := a.BulkActions(t.Context())
	if must(t, err); len(all) != 50 || !slices.ContainsFunc(all, func(action api.BulkAction) bool { return action.ID == oldest }) {
		t.Errorf("%d actions are kept, want 50 with that of the other token", len(all))
	}
}
