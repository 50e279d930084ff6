package postgres

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

func (r *rig) relayAll() {
	r.Helper()
	r.check(r.db.eachQueue(r.Context(), nextOutboxQueueSQL, false, func(ctx context.Context, queue string) error {
		_, err := r.db.relay(ctx, queue)
		return err
	}))
	r.check(r.db.eachQueue(r.Context(), nextOutboxQueueSQL, true, func(ctx context.Context, queue string) (err error) {
		for sent := true; sent; {
			sent, err = r.db.retry(ctx, queue)
		}
		return err
	}))
}

func TestOnlyCommittedRowsAreSentEvenIfTheyCommitOutOfOrder(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	slow := pgtest.Connect(t, r.pg.OwnerURL)
	must(slow.Exec(t.Context(), "BEGIN; INSERT INTO parley.outbox (queue, body) VALUES ('out', 'slow')"))
	r.sql("BEGIN; INSERT INTO parley.outbox (queue, body) VALUES ('out', 'undone'); ROLLBACK")
	r.sql("INSERT INTO parley.outbox (queue, body) VALUES ('out', 'a'), ('out', 'b')")
	r.relayAll()
	must(slow.Exec(t.Context(), "COMMIT"))
	r.relayAll()
	r.relayAll()
	r.sweep()
	r.wantBodies("out", "a b slow")
}

func TestARowArrivesOnceAcrossACutCommitAndLostWrites(t *testing.T) {
	tier.Slow(t)
	proxy := pgtest.NewProxy(t, pgtest.Shared(t))
	r := newRig(t, func(o *Options, d pgtest.Database) { o.URL = d.Via(proxy.Addr()) })
	before := r.redis.Written(t)
	r.sql("INSERT INTO parley.outbox (queue, body) VALUES ('out', 'a')")
	proxy.CutCommits(1)
	if _, err := r.db.relay(t.Context(), "out"); err == nil {
		t.Fatal("the commit was not cut")
	}
	r.sql("INSERT INTO parley.outbox (queue, body) VALUES ('out', 'b')")
	r.relayAll()
	r.wantBodies("out", "") // b waits for a
	r.sweep()
	r.wantBodies("out", "a b")
	r.loseWrites(before)
	r.sweep()
	r.sweep()
	r.wantBodies("out", "a b")
}

func TestRowsStayWhileAnUnappliedBatchMayTakeTheirRoom(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.apply("queues: [{name: small, max_size: 4KiB, max_message_size: 2KiB}]")
	const insert = "INSERT INTO parley.outbox (queue, body) SELECT 'small', repeat('x', 1000) FROM generate_series(1, 3)"
	r.sql(insert)
	if _, _, err := r.db.commitBatch(t.Context(), "small", false); err != nil { // as a relay that has yet to apply its receipt
		t.Fatal(err)
	}
	r.sql(insert)
	r.relayAll()
	r.sweep()
	r.relayAll()
	counts := must(r.b.Queue(t.Context(), "small")).Counts
	if rows := r.sql("SELECT count(*) FROM parley.outbox"); counts.Ready != 4 || counts.TransferDeadLetter != 0 || rows != "2" {
		t.Errorf("the queue has %+v, and the outbox %s rows; want 4 messages and 2 rows", counts, rows)
	}
}

func TestOutboxRowsWaitForAFullTopic(t *testing.T) {
	tier.Slow(t)
	const memory, rowBytes, subscription = 12 << 20, 250_000, "full/Subscriptions/s"
	r := newRig(t)
	r.apply("topics: [{name: full, subscriptions: [{name: s, max_size: 4MiB}]}]")
	r.check(r.redis.Client(t).ConfigSet(t.Context(), "maxmemory", strconv.Itoa(memory+4<<20)).Err())
	const rows = 10 * memory / rowBytes
	r.sql(fmt.Sprintf("INSERT INTO parley.outbox (queue, session_id, message_id, body) SELECT 'full', 's', n, repeat('x', %d) FROM generate_series(1, %d) n", rowBytes, rows))
	for range 12 {
		r.relayAll()
	}
	if topic := must(r.b.Queue(t.Context(), "full")); topic.FullSubscription != subscription || topic.Bytes > 2*relayBytes+rowBytes || topic.Counts.TransferDeadLetter > 0 {
		t.Fatalf("the topic has %d bytes and %+v, and is full for %q", topic.Bytes, topic.Counts, topic.FullSubscription)
	}
	arrived := 0
	for idle := 0; arrived < rows && idle < 10; idle++ {
		for _, d := range must(r.b.Receive(t.Context(), subscription, model.ReceiveOptions{Max: 1, Top: 16})) {
			for _, m := range d.Unit.Messages {
				arrived, idle = arrived+1, 0
				if m.MessageID != strconv.Itoa(arrived) {
					t.Fatalf("row %s arrived as number %d", m.MessageID, arrived)
				}
			}
			must(r.b.Settle(t.Context(), subscription, d.Token, model.Settlement{Unit: d.Unit}))
		}
		r.sql("UPDATE parley.outbox SET retry_at = now() WHERE retry_at IS NOT NULL")
		r.relayAll()
	}
	if arrived != rows {
		t.Errorf("%d of %d rows arrived", arrived, rows)
	}
}

func TestEveryColumnReachesTheMessage(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	const traceparent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
	id := r.sql(`INSERT INTO parley.outbox (queue, body_bytes, session_id, message_type, properties, subject, content_type, correlation_id, reply_to, time_to_live, traceparent)
		VALUES ('news', '\x00ff', 's', 'order', '{"qty": 9, "rush": true, "note": "é", "none": null}', 'su', 'a/b', 'c', 'home', '1 day', '` + traceparent + `') RETURNING id`)
	r.sql("INSERT INTO parley.outbox (queue, body, delay) VALUES ('out', 'later', '1 hour')")
	r.relayAll()
	r.wantBodies("news/Subscriptions/all", "\x00\xff")
	m := r.messages("news/Subscriptions/all")[0]
	got := strings.Join([]string{m.MessageID, m.SessionID, m.Type, m.Subject, m.ContentType, m.CorrelationID, m.ReplyTo, m.Properties["qty"], m.Properties["note"], m.Properties["traceparent"]}, " ")
	if want := id + " s order su a/b c home 9 é " + traceparent; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	if len(m.Properties) != 4 || m.PropertyTypes["qty"] != broker.PropertyInteger || time.Until(m.ExpiresAt) < 23*time.Hour {
		t.Errorf("got %+v", m)
	}
	if counts := must(r.b.Queue(t.Context(), "out")).Counts; counts.Scheduled != 1 || counts.Ready != 0 {
		t.Errorf("the delayed row: %+v", counts)
	}
}

func TestARejectedRowHoldsUpOnlyItsSession(t *testing.T) {
	tier.Slow(t)
	r := newRig(t, func(o *Options, _ pgtest.Database) { o.OutboxQueues = []string{"o*", "missing"} })
	r.sql(`INSERT INTO parley.outbox (queue, session_id, body, properties) VALUES
		('out', 's', 's1', '{"bad": []}'), ('out', 's', 's2', NULL), ('out', 't', 't1', NULL), ('out', NULL, 'plain', NULL),
		('in', NULL, 'forbidden', NULL), ('missing', NULL, 'x', NULL), ('ordered', NULL, 'no session', NULL), ('', NULL, 'no name', NULL)`)
	r.relayAll()
	r.relayAll()
	r.wantBodies("out", "t1 plain")
	r.wantBodies("in", "")
	r.check(newSweeper(r.db).sweepIfDue(t.Context(), false))
	report := must(r.b.Databases(t.Context()))[0]
	var reasons []string
	for _, row := range report.Stuck {
		reasons = append(reasons, row.Error)
	}
	for _, want := range []string{"must be a string, a number or a boolean", "not in outbox_queues", "missing", "session"} {
		if !strings.Contains(strings.Join(reasons, "\n"), want) {
			t.Errorf("no stuck row says %q: %q", want, reasons)
		}
	}
	if report.StuckRows != 5 || report.OutboxLag <= 0 {
		t.Errorf("got the report %+v", report)
	}
	r.sql("UPDATE parley.outbox SET properties = NULL, retry_at = NULL WHERE body = 's1'")
	r.relayAll()
	r.wantBodies("out", "t1 plain s1 s2")
}

func TestARowIsStoredCompressed(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	out := broker.DefaultQueue("out", false)
	out.Compression = model.CompressionZstd
	must(r.b.Apply(t.Context(), broker.Definitions{Queues: []broker.QueueSettings{out}}, false))
	body := strings.Repeat("an order line,", 1000)
	r.sql("INSERT INTO parley.outbox (queue, body) VALUES ('out', '" + body + "')")
	r.relayAll()
	r.wantBodies("out", body)
	if stored := redistest.Dump(t, r.redis.Client(t), "*"); strings.Contains(stored, body) || !strings.Contains(stored, "parley.size,zstd=14000") {
		t.Errorf("Redis holds the body uncompressed")
	}
	if got := must(r.b.Receive(t.Context(), "out", model.ReceiveOptions{})); len(got) != 1 || string(got[0].Unit.Messages[0].Body) != body {
		t.Errorf("received %d messages, or another body", len(got))
	}
}
