package postgres

import (
	"fmt"
	"strings"
	"testing"

	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// holds returns each database with the queues that it would hold back, and ! if some wait for it now.
func (r *rig) holds() string {
	var all []string
	for _, hold := range must(r.b.Fences().Holds(r.Context())) {
		all = append(all, hold.Database+map[bool]string{true: "!"}[hold.IsRaised]+" "+strings.Join(hold.Queues, ","))
	}
	return strings.Join(all, "; ")
}

func (r *rig) wantHolds(want string) {
	r.Helper()
	if got := r.holds(); got != want {
		r.Fatalf("the databases hold %q, want %q", got, want)
	}
}

func (r *rig) restartRedis() { r.loseWrites(r.redis.Written(r)) }

// openAs replaces the rig's database by a connected one of that name and URL, as a restarted host has.
func (r *rig) openAs(name, url string) {
	r.db = must(Open(r.b, Options{Name: name, URL: url, Namespace: "shop"}))
	r.Cleanup(r.db.Close)
	r.inbox = must(r.db.Inbox(InboxOptions{}))
	r.check(r.db.pool.Ping(r.Context()))
}

// ageClaims stands for the minutes in which no host claims a mark.
func (r *rig) ageClaims(database string) {
	const age = `local claims = redis.call('HGET', KEYS[1], 'claims') or ''
		return redis.call('HSET', KEYS[1], 'claims', (string.gsub(claims, '%f[%w]' .. ARGV[1] .. '=([^,]*):%d+,', ARGV[1] .. '=%1:1,')))`
	r.check(r.redis.Client(r).Eval(r.Context(), age, []string{"{shop/work}:meta"}, database).Err())
}

func (r *rig) withdraw() { must(r.b.Fences().Withdraw(r.Context())) }

func TestADatabaseHoldsOnlyTheQueuesThatItReaches(t *testing.T) {
	tier.Slow(t)
	r := newJobRig(t, "")
	r.apply(`
queues: [{name: a1, jobs: {}}, {name: a2, jobs: {}}, {name: b, jobs: {}}, {name: c, jobs: {}}, {name: hop, forward_to: b}]
topics: [{name: wide, subscriptions: [{name: s, forward_to: c}]}]`)
	r.inbox.Close()
	for i, c := range []struct {
		queue   string
		targets []string
		outbox  []string
		want    string
	}{
		{want: ""},
		{queue: "work", want: "work"},
		{queue: "in", targets: []string{"a*", "out"}, want: "a1,a2"},
		{queue: "in", targets: []string{"hop", "wide"}, want: "b,c"},
		{queue: "in", targets: []string{"*"}, want: "a1,a2,b,c,work"},
		{outbox: []string{"b"}, want: "b"},
		{outbox: []string{}, want: "a1,a2,b,c,work"},
	} {
		name := fmt.Sprint("db", i)
		db := must(Open(r.b, Options{Name: name, URL: r.pg.URL, Namespace: "shop", Outbox: c.outbox != nil, OutboxQueues: c.outbox}))
		t.Cleanup(db.Close)
		if c.queue != "" {
			db.ConfinedInbox(InboxOptions{}, c.queue, c.targets)
		}
		must(db.owedRecovery(t.Context()))
		if _, got, _ := strings.Cut(r.holds(), " "); got != c.want {
			t.Errorf("%+v holds %q", c, got)
		}
		must(r.b.LiftFence(t.Context(), name))
	}
}

func TestAHostSweepsForTheQueuesOfOtherHosts(t *testing.T) {
	tier.Slow(t)
	r := newFencedRig(t, "")
	r.inbox.Close()
	r.db.opt.Outbox = false
	r.restartRedis()
	r.wantHolds("db! work")
	r.recover()
	r.wantHolds("db work")
}

func TestARenamedDatabaseSweepsForItsEarlierName(t *testing.T) {
	tier.Slow(t)
	r := newJobRig(t, "")
	r.openAs("old", r.pg.URL)
	r.register()
	r.start("a", "one")
	written := r.redis.Written(t)
	r.runJob().settle()
	r.loseWrites(written)
	owner := r.db.owner.accepted.Load()
	r.openAs("new", r.pg.URL)
	r.db.owner.accepted.Store(owner) // otherwise the takeover takes 10 s
	r.recover()
	r.wantJob("a", "", "completed one")
	r.wantHolds("new work")
	marks := func() string { return r.redis.Client(t).HGet(t.Context(), "{shop/work}:meta", "swept").Val() }
	before := marks()
	r.ageClaims("old")
	r.withdraw()
	if after := marks(); !strings.Contains(before, "old=") || strings.Contains(after, "old=") || !strings.Contains(after, "new=") {
		t.Errorf("the marks %q became %q", before, after)
	}
}

func TestOneCommandLiftsTheFenceOfARenamedAndRemovedDatabase(t *testing.T) {
	tier.Slow(t)
	r := newJobRig(t, "")
	for _, name := range []string{"old", "new"} {
		r.openAs(name, r.pg.URL)
		r.register()
	}
	r.restartRedis()
	if holds := must(r.b.Fences().Holds(t.Context())); len(holds) != 1 || !holds[0].IsRaised || holds[0].HasHost {
		t.Errorf("the holds are %+v", holds)
	}
	if _, err := r.b.Job(t.Context(), "work", "a", ""); err == nil || !strings.Contains(err.Error(), "lift-fence new") {
		t.Errorf("behind the fence: %v", err)
	}
	must(r.b.LiftFence(t.Context(), "new"))
	r.start("a", "")
}

func TestTwoDatabasesWithOneNameAreKeptApart(t *testing.T) {
	tier.Slow(t)
	r := newJobRig(t, "")
	r.openAs("db", r.pg.URL)
	r.register()
	other := pgtest.Shared(t).NewDatabase(t, "")
	must(Migrate(t.Context(), other.OwnerURL, "shop", other.Name, false))
	r.openAs("db", other.URL)
	r.register()
	r.restartRedis()
	r.recover()
	if got := r.holds(); !strings.HasPrefix(got, "db! work; db-") || strings.Count(got, "!") != 1 {
		t.Errorf("after the sweep of the second, they hold %q", got)
	}
}

func TestADatabaseTakesTheNameOfOneThatItReplaces(t *testing.T) {
	tier.Slow(t)
	r := newJobRig(t, "")
	r.openAs("db", r.pg.URL)
	r.register()
	r.ageClaims("db")
	r.restartRedis()
	other := pgtest.Shared(t).NewDatabase(t, "")
	must(Migrate(t.Context(), other.OwnerURL, "shop", other.Name, false))
	r.openAs("db", other.URL)
	r.recover()
	r.wantHolds("db work")
}

func TestAnUnusedDatabaseIsWithdrawnOnlyWhenThatIsSafe(t *testing.T) {
	tier.Slow(t)
	r := newJobRig(t, "")
	redis := r.redis.Client(t)
	r.register()
	r.withdraw()
	r.wantHolds("db work")

	r.check(redis.HDel(t.Context(), "{shop/work}:meta", "claims").Err()) // as 0.6 leaves it
	r.withdraw()
	r.wantHolds("db work")

	r.ageClaims("db")
	r.restartRedis()
	r.withdraw()
	r.wantHolds("db! work")

	r.recover()
	r.ageClaims("db")
	redistest.Eventually(t, "the withdrawal", func() bool {
		r.withdraw()
		return r.holds() == ""
	})
	r.restartRedis()
	r.start("a", "")
}

func TestALostQueueThatIsAppliedAgainWaitsForItsReceipts(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.register()
	written := r.redis.Written(t)
	const work = "queues: [{name: work, jobs: {}}]"
	r.apply(work)
	r.queue = "work"
	r.start("a", "one")
	r.runJob().settle()
	r.loseWrites(written)
	redistest.Eventually(t, "a report of the receipt", func() bool { return r.report().PendingReceipts == 1 })
	r.apply(work)
	r.wantNoJobShown()
	r.recover()
	r.wantJob("a", "", "completed one")
}
