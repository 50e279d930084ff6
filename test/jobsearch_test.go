package test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"parley"
	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/config"
	"parley/internal/hidden/inclient"
	"parley/internal/testkit/redistest"
)

// jobDesk has job queues without handlers, so that a test decides what happens to each job.
type jobDesk struct {
	testing.TB
	ctx    context.Context
	client *parley.Client
	admin  *admin.Admin
	server *redistest.Server
}

func newJobDesk(t *testing.T, queues string) jobDesk {
	t.Parallel()
	server := redistest.Borrow(t)
	c := openAt(t, server.URL())
	d := jobDesk{t, context.Background(), c, admin.New(c), server}
	must(inclient.Store(c).Apply(d.ctx, must(must(config.Parse("test", []byte("queues: "+queues))).Definitions(func(string) bool { return false })), false))
	t.Cleanup(func() { d.equal("the audit's findings", must(inclient.Store(c).Audit(d.ctx)).Differences, "[]") })
	return d
}

func (d jobDesk) equal(what string, got, want any) {
	d.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		d.Errorf("%s:\n got %.300s\nwant %.300s", what, fmt.Sprint(got), fmt.Sprint(want))
	}
}

func (d jobDesk) start(m parley.Outgoing) api.JobRef {
	return must(d.client.StartJob(d.ctx, "in", m)).JobRef
}

func (d jobDesk) receive() api.Message {
	return must(d.client.Receive(d.ctx, api.ReceiveRequest{Path: "in", Max: 1, Wait: time.Minute}))[0]
}

func (d jobDesk) complete() string {
	m := d.receive()
	check(d.client.Complete(d.ctx, m))
	return m.MessageID
}

func (d jobDesk) input(ref api.JobRef) string {
	job := must(d.client.Job(d.ctx, ref))
	if !*job.InputKept {
		return "not kept"
	}
	return fmt.Sprintf("%s %v %s", job.MessageType, job.Properties["customer"], job.Stored.Input.Body)
}

func (d jobDesk) search(ctx context.Context, filter api.JobFilter) (ids []string, incomplete string) {
	for req := (api.JobSearchRequest{Filter: filter, Max: 2}); ; {
		page := must(d.admin.SearchJobs(ctx, req))
		for _, job := range page.Jobs {
			ids = append(ids, job.ID)
		}
		if req.Cursor, incomplete = page.Next, incomplete+page.Incomplete; page.Next == "" {
			return ids, incomplete
		}
	}
}

func orderOf(id, customer, body string) parley.Outgoing {
	return parley.Outgoing{MessageID: id, Type: "order", Properties: map[string]string{"customer": customer}, Body: []byte(body)}
}

func where(condition string) api.JobFilter {
	return api.JobFilter{Condition: api.Condition{Where: condition}}
}

func TestAJobKeepsItsInputHoweverItEnds(t *testing.T) {
	large := strings.Repeat("large|\n", 2000)
	for name, c := range map[string]struct{ settings, customer, body string }{
		"empty":            {"", "ada", ""},
		"small":            {"requires_duplicate_detection: true", "a&d|a", "small"},
		"large":            {"", "ada", large},
		"large properties": {"", strings.Repeat("a", 2000), "small"},
		"compressed":       {"compression: zstd", "ada", large},
	} {
		t.Run(name, func(t *testing.T) {
			d := newJobDesk(t, "[{name: in, jobs: {}, "+c.settings+"}]")
			want := "order " + c.customer + " " + c.body
			for _, ending := range []string{"completed", "queued", "scheduled", "dead"} {
				m := orderOf(ending, c.customer, c.body)
				if ending == "scheduled" {
					m.Delay = time.Hour
				}
				ref := d.start(m)
				if ending == "dead" {
					check(d.client.DeadLetter(d.ctx, d.receive(), "Bad", ""))
				}
				d.equal(ending+", before its end", d.input(ref), want)
				found, _ := d.search(d.ctx, where("EXISTS(customer) AND sys.MessageId = '"+ending+"'"))
				d.equal("found", found, []string{ending})
				if ending == "completed" {
					d.complete()
				} else {
					must(d.client.CancelJob(d.ctx, ref))
				}
				d.equal(ending, d.input(ref), want)

				rerun := must(d.client.RerunJob(d.ctx, ref, api.RerunOptions{Key: "once"}))
				delivered := d.receive()
				d.equal(ending+", rerun", fmt.Sprint(delivered.MessageType, " ", delivered.Properties["customer"], " ", string(delivered.Stored.Body)), want)
				check(d.client.Complete(d.ctx, delivered))
				d.equal("a repeated rerun", must(d.client.RerunJob(d.ctx, ref, api.RerunOptions{Key: "once"})).UID, rerun.UID)
			}
		})
	}
}

func TestInputsGoBeforeResults(t *testing.T) {
	d := newJobDesk(t, "[{name: in, jobs: {}, max_size: 1MiB}]")
	var refs []api.JobRef
	for i := range 8 {
		refs = append(refs, d.start(orderOf(fmt.Sprint(i), "ada", strings.Repeat("x", 200<<10))))
		d.complete()
	}
	d.equal("the oldest input", d.input(refs[0]), "not kept")
	d.equal("the newest input", d.input(refs[7])[:11], "order ada x")
	found, _ := d.search(d.ctx, where("customer = 'ada'"))
	d.equal("jobs", found, "[7 6 5 4 3 2 1 0]")
	_, err := d.client.RerunJob(d.ctx, refs[0], api.RerunOptions{})
	d.equal("a rerun says why not", strings.Contains(fmt.Sprint(err), "no input was kept"), true)
}

func TestInputsGoWhenRedisIsFull(t *testing.T) {
	d := newJobDesk(t, "[{name: in, jobs: {}}]")
	ref := d.start(orderOf("a", "ada", strings.Repeat("x", 2000)))
	d.complete()
	d.equal("the input", d.input(ref)[:11], "order ada x")
	redis := d.server.Client(t)
	check(redis.ConfigSet(d.ctx, "maxmemory", "1").Err())
	defer redis.ConfigSet(d.ctx, "maxmemory", "0")
	redistest.Eventually(t, "the input has gone", func() bool {
		must(inclient.Store(d.client).Queue(d.ctx, "in")) // it does what is due; a host would evict the whole job
		return d.input(ref) == "not kept"
	})
}

func TestKeepInputOffLeavesNothingInRedis(t *testing.T) {
	d := newJobDesk(t, "[{name: in, jobs: {keep_input: off}}]")
	for _, copies := range []int{1, 1000} {
		d.equal("input", d.input(d.start(orderOf("", "secret", strings.Repeat("secret", copies)))), "not kept")
		d.complete()
	}
	_, incomplete := d.search(d.ctx, where("customer = 'secret'"))
	d.equal("the search's note", incomplete, "skipped 2 jobs whose type and properties were not kept")
	d.equal("Redis has it", strings.Contains(redistest.Dump(t, d.server.Client(t), "*"), "secret"), false)
}

func TestSearchAcrossQueues(t *testing.T) {
	d := newJobDesk(t, "[{name: in, jobs: {}}, {name: other, jobs: {}}, {name: plain}]")
	var times []time.Time
	for i, queue := range []string{"in", "other", "in", "in", "other"} {
		must(d.client.SendBatch(d.ctx, queue, make([]parley.Outgoing, 300)))
		created := must(d.client.StartJob(d.ctx, queue, orderOf(fmt.Sprint("order-", i), "ada", ""))).CreatedTime.Time()
		redistest.Eventually(t, "the next millisecond", func() bool { return time.Since(created) > time.Millisecond })
		times = append(times, created)
	}
	must(d.client.CancelJob(d.ctx, api.JobRef{Queue: "in", ID: "order-2"}))
	for want, filter := range map[string]api.JobFilter{
		"[order-4 order-3 order-2 order-1 order-0]": where("customer = 'ada'"),
		"[order-4 order-3 order-1 order-0]":         {Type: "order", Status: broker.JobQueued},
		"[order-2 order-1]":                         {IDPrefix: "order-", Since: times[1], Until: times[3]},
		"[order-2]":                                 {Status: broker.JobCancelled},
	} {
		found, incomplete := d.search(d.ctx, filter)
		d.equal(fmt.Sprintf("%+v", filter), fmt.Sprint(found, incomplete), want)
	}
	found, _ := d.search(admin.WithPrincipal(d.ctx, api.Principal{Role: api.RoleRead, Scopes: []string{"other"}}), where("customer = 'ada'"))
	d.equal("in a scope", found, "[order-4 order-1]")
}

func TestSearchExplainsMissingQuotes(t *testing.T) {
	d := newJobDesk(t, "[{name: in, jobs: {}}]")
	d.start(parley.Outgoing{MessageID: "a", Properties: map[string]string{"customer": "1234", "x-trace-id": "t", "user.id": "u"}})
	for condition, want := range map[string]string{
		"x-trace-id = 't'":        "as [x-trace-id]",
		"user.id = 'u'":           "as [user.id]",
		"customer > 1":            `first on job "a"`,
		"customer = 1234":         "the string '1234' with",
		"customer <> 1234":        "the string '1234' with",
		"customer NOT IN (1234)":  "the string '1234' with",
		`customer = "1234"`:       "single quotes, as '1234'",
		`customer IN (ada, bob)`:  "single quotes, as 'ada'",
		`'x' = other OR more = 1`: "",
	} {
		found, incomplete := d.search(d.ctx, where(condition))
		if len(found) > 0 || !strings.Contains(incomplete, want) || want == "" && incomplete != "" {
			t.Errorf("%s finds %v and reports %q, want nothing and %q", condition, found, incomplete, want)
		}
	}
}

func TestBulkActionsOnJobs(t *testing.T) {
	d := newJobDesk(t, "[{name: in, jobs: {}}]")
	for i := range 260 {
		must(d.client.Send(d.ctx, "in", orderOf(fmt.Sprint(i), []string{"ada", "bob"}[i%2], "")))
	}
	for range 4 {
		check(d.client.DeadLetter(d.ctx, d.receive(), "Bad", ""))
	}
	for _, c := range [][2]string{{"retry", "130 2 2"}, {"cancel", "130 130 130"}, {"rerun", "130 130 130"}, {"rerun", "260 0 0"}} {
		jobs := api.BulkJobsRequest{Action: c[0], Filter: where("customer = 'ada'")}
		preview := must(d.admin.PreviewBulkJobs(d.ctx, "", jobs))
		_, run, err := d.admin.StartBulkAction(d.ctx, api.BulkRequest{Jobs: &jobs})
		check(err)
		d.equal(c[0]+": matched, eligible and done", fmt.Sprint(preview.Matched, preview.Eligible, run(d.ctx).Done), c[1])
	}
	counts := must(d.client.Jobs(d.ctx, api.JobsRequest{Queue: "in"})).Counts
	d.equal("queued, failed, cancelled", []int64{counts["queued"], counts["failed"], counts["cancelled"]}, "[258 2 130]")
}

func TestPrioritySurvivesEveryWayBackIntoTheQueue(t *testing.T) {
	for _, settings := range []string{"", "fairness: {key: customer}", "priority_aging: 1h", "rate_limit: {rate: 1000/s}"} {
		t.Run(settings, func(t *testing.T) {
			d := newJobDesk(t, "[{name: plain}, {name: in, jobs: {}, retry: {initial: 1ms}, "+settings+"}]")
			d.start(parley.Outgoing{MessageID: "last", Priority: 1})
			d.start(parley.Outgoing{MessageID: "usual"})
			ref := d.start(parley.Outgoing{MessageID: "urgent", Priority: 10, Debounce: time.Hour, Body: []byte("old")})
			d.start(parley.Outgoing{MessageID: "urgent", Debounce: time.Millisecond, Body: []byte("new")})
			d.equal("the debounced input", d.input(ref), "DEFAULT <nil> new")
			urgent := func(after string) api.Message {
				redistest.Eventually(t, "it is queued", func() bool {
					must(inclient.Store(d.client).Queue(d.ctx, "in")) // which promotes what is due
					return must(d.client.Job(d.ctx, api.JobRef{Queue: "in", ID: "urgent"})).Status == broker.JobQueued
				})
				m := d.receive()
				d.equal("first after "+after, fmt.Sprint(m.MessageID, m.Priority), "urgent10")
				return m
			}
			check(d.client.Abandon(d.ctx, urgent("a debounce"), "again"))
			check(d.client.Release(d.ctx, urgent("a backoff")))
			check(d.client.DeadLetter(d.ctx, urgent("a release"), "Bad", ""))
			must(d.client.RetryJob(d.ctx, ref))
			check(d.client.Complete(d.ctx, urgent("a retry")))
			must(d.client.RerunJob(d.ctx, ref, api.RerunOptions{}))
			check(d.client.Complete(d.ctx, urgent("a rerun")))
			must(d.client.CancelJob(d.ctx, d.start(parley.Outgoing{Priority: 8})))
			must(d.admin.DeleteMessage(d.ctx, "in", must(d.client.Send(d.ctx, "in", parley.Outgoing{Priority: 8})).SequenceNumber))
			d.equal("the others", d.complete()+" "+d.complete(), "usual last")

			_, err := d.client.Send(d.ctx, "plain", parley.Outgoing{Priority: 9})
			d.equal("a plain queue rejects it", errors.Is(err, broker.ErrNotJobQueue), true)
		})
	}
}
