package postgres

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/host"
	"parley/internal/model"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// queueFor adds n waiters, each of which sends name to admitted in its turn.
func (s *shares) queueFor(t *testing.T, own *share, n int, name string, admitted chan<- string) {
	for range n {
		go func() {
			if s.take(t.Context(), own, nil) {
				admitted <- name
			}
		}()
	}
	redistest.Eventually(t, "the waiters of "+name, func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return len(own.waiters) == n
	})
}

// takeFree returns how many connections own gets without waiting.
func (s *shares) takeFree(own *share) (n int) {
	atOnce := make(chan struct{})
	close(atOnce)
	for s.take(context.Background(), own, atOnce) {
		n++
	}
	return n
}

func TestABusyPluginLeavesConnectionsForIdleOnes(t *testing.T) {
	t.Parallel()
	for idle, want := range map[int]int{0: 17, 1: 16, 3: 14, 99: 13} {
		s := &shares{size: 17}
		var others []*share
		for range idle {
			others = append(others, s.open(4))
		}
		busy := s.open(200)
		if got := s.takeFree(busy); got != want {
			t.Errorf("beside %d idle plugins, one took %d connections, want %d", idle, got, want)
		}
		for _, other := range others {
			s.close(other)
		}
		if got := s.takeFree(busy); want+got != 17 || s.isWaiting(busy) {
			t.Errorf("after %d plugins were removed, it has %d connections", idle, want+got)
		}
	}
	s := &shares{size: 17}
	if got := s.takeFree(s.open(4)); got != 4 {
		t.Errorf("a plugin with a limit of 4 took %d", got)
	}
}

func TestAFreeConnectionGoesToThePluginWithTheFewest(t *testing.T) {
	t.Parallel()
	s, admitted := &shares{size: 6}, make(chan string, 100)
	hog := s.open(200)
	s.takeFree(hog)
	s.queueFor(t, hog, 20, "hog", admitted)
	s.queueFor(t, s.open(200), 20, "a", admitted)
	s.queueFor(t, s.open(200), 20, "b", admitted)
	var order []string
	for range 5 {
		s.give(hog)
		order = append(order, <-admitted)
	}
	if got := strings.Join(order, " "); got != "a b a b hog" {
		t.Errorf("the order was %s", got)
	}
}

func withConnections(n int) func(*Options, pgtest.Database) {
	return func(o *Options, _ pgtest.Database) { o.MaxConnections = n }
}

// as makes the deliveries that follow those of another plugin.
func (r *rig) as(in *Inbox) *rig {
	other := *r
	other.inbox = in
	return &other
}

func (r *rig) connections() string {
	return r.sql("SELECT count(*) FROM pg_stat_activity WHERE usename = '" + r.pg.Name + "'")
}

func TestPluginsThatTakeTurnsShareAConnectionWhichClosesWhenIdle(t *testing.T) {
	tier.Slow(t)
	r := newRig(t, func(o *Options, _ pgtest.Database) { o.idleTime = 3 * time.Second })
	for range 30 {
		r.send("", "a")
		r.as(must(r.db.Inbox(InboxOptions{}))).receive(1).claim().commit().settle()
	}
	if open := r.connections(); len(open) > 1 || open > "2" {
		t.Errorf("%s connections are open", open)
	}
	redistest.Eventually(t, "the idle connections to close", func() bool { return r.connections() == "0" })
}

func TestAFullServerIsReportedWithTheRemedy(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.send("", "a")
	r.receive(1).claim().commit().settle()
	r.sql("ALTER ROLE " + r.pg.Name + " CONNECTION LIMIT 0")
	_, err := connect(t.Context(), strings.Replace(r.pg.URL, "sslmode=disable", "sslmode=prefer", 1))
	if err == nil || !strings.Contains(err.Error(), "lower max_connections") || strings.Contains(err.Error(), "TLS") {
		t.Errorf("got %v", err)
	}
	r.db.attemptPool.Reset()
	if r.inbox.RefusedConnections() {
		t.Error("connections are refused before an attempt has asked for one")
	}
	r.send("", "b")
	if r.receive(1).claim().wantSkipped(model.VerdictPostpone); !r.inbox.RefusedConnections() {
		t.Error("the refusal is not reported")
	}
}

func TestWaitingForAConnectionCostsNothingAndBlocksNoMaintenance(t *testing.T) {
	tier.Slow(t)
	r := newRig(t, withConnections(4))
	other := r.as(must(r.db.Inbox(InboxOptions{TimeLimit: time.Second})))
	r.send("", "a", "b")
	holder, waiter := r.receive(1).claim(), other.receive(1)

	draining := make(chan struct{})
	close(draining)
	_, result := other.inbox.Begin(t.Context(), &host.Invocation{Queue: "in", Unit: waiter.unit, Draining: draining}, waiter.reader.Name())
	if s := result.Settlement; s.Verdict != model.VerdictRelease || !s.Refund || other.inbox.WaitingForConnection() {
		t.Fatalf("a draining host got %+v", s)
	}

	claimed := make(chan *delivery)
	go func() { claimed <- waiter.claim() }()
	redistest.Eventually(t, "the attempt to wait", other.inbox.WaitingForConnection)
	r.sql("INSERT INTO parley.outbox (queue, body) VALUES ('home', 'row')")
	r.relayAll()
	r.sweep()
	if r.wantBodies("home", "row"); r.inbox.WaitingForConnection() || !other.inbox.WaitingForConnection() {
		t.Error("the wrong plugin waits")
	}
	holder.commit().settle()
	(<-claimed).commit().wantVerdict(model.VerdictCommit, "").settle()
	if r.want("a b", "a b"); other.inbox.WaitingForConnection() {
		t.Error("it still waits")
	}
}

func TestNothingThatOnePluginSetsReachesAnother(t *testing.T) {
	tier.Slow(t)
	r := newRig(t, withConnections(4))
	other := r.as(must(r.db.Inbox(InboxOptions{})))
	r.addLitter()
	r.sql("CREATE FUNCTION forget() RETURNS void LANGUAGE plpgsql AS $$ BEGIN DEALLOCATE ALL; END $$")
	r.send("", numbered(20)...)
	clean, drawn := "", map[string]bool{}
	for _, last := range []string{"SELECT 1", "SELECT 1/0", "SELECT forget()"} {
		for _, verdict := range []model.Verdict{model.VerdictCommit, model.VerdictRollback} {
			for range 2 { // the second attempt prepares its statements
				d := r.receive(1).claim()
				if clean == "" {
					clean = d.value(sessionState)
				}
				must(d.query("SELECT setseed(0.5), litter() AS private_text"))
				_, _ = d.query(last)
				d.end(model.Settlement{Verdict: verdict})
			}
			r.send("", "next")
			d := other.receive(1).claim()
			if state := d.value(sessionState); state != clean {
				t.Errorf("after %s, another plugin began with\n%s, want\n%s", last, state, clean)
			}
			if seen := d.value("SELECT count(*) FROM pg_prepared_statements WHERE statement LIKE '%private' || '_text%'"); seen != "0" {
				t.Errorf("after %s, another plugin sees its statement", last)
			}
			drawn[d.value("SELECT random()")] = true
			d.commit().wantVerdict(model.VerdictCommit, "").settle()
		}
	}
	if len(drawn) != 6 {
		t.Errorf("another plugin's seed decided random(): %v", drawn)
	}
}

func numbered(n int) (bodies []string) {
	for i := range n {
		bodies = append(bodies, fmt.Sprint(i))
	}
	return bodies
}

func TestPluginsCanRunOneStatementOnDifferentTables(t *testing.T) {
	tier.Slow(t)
	r := newRig(t, withConnections(4))
	plugins := map[string]*rig{"int": r, "text": r.as(must(r.db.Inbox(InboxOptions{})))}
	for kind := range plugins {
		r.sql(fmt.Sprintf("CREATE SCHEMA s_%[1]s; CREATE TABLE s_%[1]s.t AS SELECT 1::%[1]s v; GRANT USAGE ON SCHEMA s_%[1]s TO public; GRANT SELECT ON s_%[1]s.t TO public", kind))
	}
	for _, kind := range strings.Fields("int int text text text int text int int") {
		r.send("", "a")
		d := plugins[kind].receive(1).claim()
		must(d.query("SET LOCAL search_path = s_" + kind))
		d.value("SELECT v FROM t WHERE v = $1", "1")
		d.end(model.Settlement{Verdict: model.VerdictCommit}).wantVerdict(model.VerdictCommit, "").settle()
	}
}

func TestTheLimitOnARowFollowsThePlugin(t *testing.T) {
	tier.Slow(t)
	r := newRig(t, withConnections(4))
	native := r.as(must(r.db.Inbox(InboxOptions{Native: true})))
	r.send("", "a", "b", "c")
	r.receive(1).claim().commit().settle()
	const huge = "SELECT repeat('x', 70000000)"
	d := native.receive(1).claim()
	must(TxOf(d.tx).Exec(t.Context(), huge))
	d.commit().settle()
	if _, err := r.receive(1).claim().query(huge); err != ErrResultTooLarge {
		t.Errorf("a plugin got %v", err)
	}
}
