package postgres

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/host"
	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
)

func TestMain(m *testing.M) {
	redisbroker.DisableClientLog()
	code := m.Run()
	pgtest.StopShared()
	os.Exit(code)
}

const definitions = `
queues: [{name: in, retry: {initial: 0s}}, {name: out}, {name: home}, {name: ordered, requires_session: true}]
topics: [{name: news, subscriptions: [{name: all}]}]
services: [{name: //t/In, queue: in, contracts: [DEFAULT]}, {name: //t/Home, queue: home, contracts: [DEFAULT]}]
`

// rig plays the hosts by hand, so that a test can stop one between any two steps of the protocol.
type rig struct {
	testing.TB
	redis *redistest.Server
	b     *redisbroker.Broker
	pg    pgtest.Database
	db    *Database
	inbox *Inbox
	queue string // that receive takes from

	takesBatches bool // receive joins plain messages
}

func newRig(t *testing.T, adjust ...func(*Options, pgtest.Database)) *rig {
	t.Helper()
	t.Parallel()
	return newRigOn(t, pgtest.Shared(t), adjust...)
}

func newRigOn(t testing.TB, server *pgtest.Server, adjust ...func(*Options, pgtest.Database)) *rig {
	t.Helper()
	pg := server.NewDatabase(t, "CREATE TABLE log (n serial, body text)")
	must(Migrate(t.Context(), pg.OwnerURL, "shop", pg.Name, false))
	return newRedisFor(t, pg, adjust...)
}

// newRedisFor starts a Redis whose hosts use pg.
func newRedisFor(t testing.TB, pg pgtest.Database, adjust ...func(*Options, pgtest.Database)) *rig {
	t.Helper()
	r := &rig{TB: t, redis: redistest.Start(t, redistest.Persistent()), pg: pg, queue: "in"}
	r.b = must(redisbroker.Open(t.Context(), redisbroker.Options{URL: r.redis.URL(), Namespace: "shop"}))
	t.Cleanup(func() { _ = r.b.Close() })
	r.apply(definitions)
	opt := Options{Name: "db", URL: r.pg.URL, Namespace: "shop"}
	for _, f := range adjust {
		f(&opt, r.pg)
	}
	r.db = must(Open(r.b, opt))
	t.Cleanup(r.db.Close)
	r.inbox = must(r.db.Inbox(InboxOptions{}))
	return r
}

func (r *rig) apply(yaml string) {
	must(r.b.Apply(r.Context(), must(must(config.Parse("test", []byte(yaml))).Definitions(func(string) bool { return false })), false))
}

// report makes one sweep, and returns what operators see afterwards.
func (r *rig) report() model.DatabaseReport {
	r.Helper()
	r.sql("DELETE FROM parley.sweepers")
	_ = newSweeper(r.db).sweepIfDue(r.Context(), false) // the report has the error
	reports := must(r.b.Databases(r.Context()))
	if len(reports) == 0 {
		r.Fatal("no report was stored")
	}
	return reports[0]
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func (r *rig) check(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rig) send(session string, bodies ...string) {
	for _, body := range bodies {
		must(r.b.Send(r.Context(), "in", broker.Outgoing{SessionID: session, MessageID: "same id", Body: []byte(body)}))
	}
}

// delivery is a unit that one host holds.
type delivery struct {
	*rig
	reader model.Reader
	unit   *model.Unit
	tx     host.Transaction
	result host.Result
	ended  bool
}

// receive has a new host take up to top messages of one group.
func (r *rig) receive(top int) *delivery {
	r.Helper()
	d := &delivery{rig: r}
	redistest.Eventually(r, "a message", func() bool {
		_, _ = r.b.Maintain(r.Context())
		reader, err := r.b.OpenReader(r.Context(), r.queue, model.ReaderOptions{Slots: 1, Limit: 100, Lease: time.Minute, Inbox: true})
		if err != nil { // Redis may be restarting
			return false
		}
		reply := must(reader.Turn(r.Context(), model.TurnRequest{Free: []int{0}, Empty: 1, Top: top, Batch: r.takesBatches}))
		if len(reply.Units) == 0 {
			r.check(reader.Close(r.Context()))
			return false
		}
		d.reader, d.unit = reader, reply.Units[0]
		return true
	})
	return d
}

// claim begins the transaction. Afterwards tx is nil if the handler must not run.
func (d *delivery) claim() *delivery {
	d.tx, d.result = d.inbox.Begin(d.Context(), &host.Invocation{Queue: d.queue, Unit: d.unit}, d.reader.Name())
	d.result.Settlement.Unit = d.unit
	d.Cleanup(func() { // otherwise closing the pool would hang after a failure
		if d.tx != nil && !d.ended {
			d.end(model.Settlement{Verdict: model.VerdictRelease})
		}
	})
	return d
}

func (d *delivery) query(text string, params ...string) (*model.SQLResult, error) {
	if d.tx == nil {
		d.Fatalf("the handler may not run: %+v", d.result.Settlement)
	}
	s := &model.SQLStatement{Text: text}
	for _, p := range params {
		s.Params = append(s.Params, model.SQLValue{Data: []byte(p)})
	}
	return d.tx.Query(d.Context(), s)
}

// commit runs the usual handler and commits in PostgreSQL: it logs each message, sends it on to out, and appends it to the state.
func (d *delivery) commit(more ...model.Effect) *delivery {
	d.Helper()
	if d.tx == nil {
		d.Fatalf("the handler may not run: %+v", d.result.Settlement)
	}
	var effects []model.Effect
	state := string(d.unit.State["seen"])
	for _, m := range d.tx.Unit().Messages {
		must(d.query("INSERT INTO log (body) VALUES ($1)", string(m.Body)))
		effects, state = append(effects, model.Effect{Kind: model.EffectSendTo, Queue: "out", Message: broker.Outgoing{Body: m.Body}}), state+string(m.Body)
	}
	if d.unit.Group != "" {
		effects = append(effects, model.Effect{Kind: model.EffectPutState, Key: "seen", Value: []byte(state)})
	}
	return d.end(model.Settlement{Verdict: model.VerdictCommit, Effects: append(effects, more...)})
}

// end ends the transaction after a handler that asked for s.
func (d *delivery) end(s model.Settlement) *delivery {
	d.result, d.ended = host.Result{Settlement: s}, true
	d.tx.Handled(&d.result)
	d.tx.End(d.Context(), &d.result)
	return d
}

// settle tells Redis the outcome, and ends the host.
func (d *delivery) settle() {
	d.Helper()
	d.result.Settlement.Pause = min(d.result.Settlement.Pause, time.Millisecond)
	reply := must(d.reader.Turn(d.Context(), model.TurnRequest{Settle: []model.Settlement{d.result.Settlement}, Top: 1}))
	d.check(reply.Results[0].Err)
	d.die()
}

// die gives the unit back, as the end of its lease would.
func (d *delivery) die() { d.check(d.reader.Close(d.Context())) }

func (d *delivery) wantSkipped(verdict model.Verdict) *delivery {
	d.Helper()
	if d.tx != nil {
		d.end(model.Settlement{Verdict: model.VerdictRelease})
		d.Fatal("the handler was allowed to run")
	}
	return d.wantVerdict(verdict, "")
}

func (d *delivery) wantVerdict(verdict model.Verdict, text string) *delivery {
	d.Helper()
	if s := &d.result.Settlement; s.Verdict != verdict || !strings.Contains(s.FailText, text) {
		d.Fatalf("got verdict %d (%s), want %d (%s)", s.Verdict, s.FailText, verdict, text)
	}
	return d
}

func (d *delivery) receipt() *model.DatabaseReceipt {
	effects := d.result.Settlement.Effects
	return effects[len(effects)-1].Receipt
}

// sweep makes one sweep, and returns how many receipts it could not apply.
func (r *rig) sweep() int64 {
	r.Helper()
	return must(newSweeper(r.db).sweep(r.Context()))
}

// loseWrites sets Redis back to a moment of redis.Written.
func (r *rig) loseWrites(since int64) {
	r.redis.Lose(r, since)
	redistest.Eventually(r, "Redis to answer", func() bool {
		_, err := r.b.Queue(r.Context(), "in")
		return err == nil
	})
}

func (r *rig) sql(statements string) string { return pgtest.Exec(r, r.pg.OwnerURL, statements) }

func (r *rig) messages(path string) []broker.Message {
	for range 3 { // a message may need a hop to a topic, and one to its subscription
		_, _ = r.b.Maintain(r.Context())
	}
	return must(r.b.Peek(r.Context(), path, 0, 100))
}

func (r *rig) bodies(path string) string {
	var bodies []string
	for _, m := range r.messages(path) {
		bodies = append(bodies, string(m.Body))
	}
	return strings.Join(bodies, " ")
}

func (r *rig) wantBodies(path, want string) {
	r.Helper()
	redistest.Eventually(r, path+" to have "+want, func() bool { return len(r.bodies(path)) >= len(want) })
	if got := r.bodies(path); got != want {
		r.Fatalf("%s has %q, want %q", path, got, want)
	}
}

// want checks the bodies in the table and in the queue out.
func (r *rig) want(logged, sent string) {
	r.Helper()
	if got := r.sql("SELECT body FROM log ORDER BY n"); got != logged {
		r.Fatalf("the table has %q, want %q", got, logged)
	}
	r.wantBodies("out", sent)
}

func (r *rig) wantState(session, want string) {
	r.Helper()
	if got := string(must(r.b.SessionState(r.Context(), "in", session))["seen"]); got != want {
		r.Fatalf("the state is %q, want %q", got, want)
	}
}

func (r *rig) hasEvent(kind string) bool {
	var kinds []string
	r.check(r.b.Events(r.Context(), broker.EventQuery{}, func(e broker.Event) bool {
		kinds = append(kinds, e.Type)
		return true
	}))
	return slices.Contains(kinds, kind)
}
