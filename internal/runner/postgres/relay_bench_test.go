package postgres

import (
	"context"
	"fmt"
	"testing"
	"time"

	"parley/internal/system/sleep"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
)

const badRows = `INSERT INTO parley.outbox (queue, body, properties) SELECT 'out', n, '{"tags": ["a"]}' FROM generate_series(1, 100000) n`

// BenchmarkGoodRowBehindRejectedOnes times one row's way to its queue while 100,000 others are being retried. The target is 2 s.
func BenchmarkGoodRowBehindRejectedOnes(b *testing.B) {
	r := newRigOn(b, pgtest.Shared(b), withOutbox)
	app := pgtest.Connect(b, r.pg.OwnerURL)
	sent := int64(0)
	sendGoodRow := func() time.Duration {
		start := time.Now()
		must(app.Exec(b.Context(), "INSERT INTO parley.outbox (queue, body) VALUES ('out', 'good')"))
		sent++
		redistest.Eventually(b, "the good row", func() bool { return must(r.b.Queue(b.Context(), "out")).Counts.Ready == sent })
		return time.Since(start)
	}
	r.sql(badRows)
	r.run()
	first := sendGoodRow() // waits for each bad row's first rejection
	r.makeRetriesDue()
	var worst time.Duration
	for b.Loop() {
		worst = max(worst, sendGoodRow())
	}
	b.ReportMetric(first.Seconds(), "s-behind-new-rows")
	b.ReportMetric(worst.Seconds(), "s-worst")
}

// BenchmarkIdleRelayBesideAnOpenTransaction reports the share of time that PostgreSQL spends on an idle host, after 100,000 rows that
// an open transaction keeps from being vacuumed.
func BenchmarkIdleRelayBesideAnOpenTransaction(b *testing.B) {
	r := newRigOn(b, pgtest.Start(b, "track_functions=pl"), withOutbox)
	must(pgtest.Connect(b, r.pg.OwnerURL).Exec(context.Background(), "BEGIN; SELECT pg_current_xact_id()"))
	r.sql(badRows + "; DELETE FROM parley.outbox")
	stop, start := r.run(), time.Now()
	for b.Loop() {
		sleep.For(b.Context(), time.Second)
	}
	stop()
	elapsed := time.Since(start)
	r.publishStatistics()
	var busyMS float64
	r.check(pgtest.Connect(b, r.pg.OwnerURL).QueryRow(b.Context(), "SELECT sum(self_time) FROM pg_stat_user_functions").Scan(&busyMS))
	b.ReportMetric(100*busyMS/float64(elapsed.Milliseconds()), "%-busy")
}

// BenchmarkRelayInPostgreSQL reports the time that PostgreSQL's functions spend on a relayed row, and logs it by function.
func BenchmarkRelayInPostgreSQL(b *testing.B) {
	const rows = 20_000
	r := newRigOn(b, pgtest.Start(b, "track_functions=pl"), withOutbox)
	stop, sent := r.run(), int64(0)
	for b.Loop() {
		r.sql(fmt.Sprintf("INSERT INTO parley.outbox (queue, body) SELECT 'out', repeat('x', 256) FROM generate_series(1, %d)", rows))
		sent += rows
		redistest.Eventually(b, "the rows", func() bool { return must(r.b.Queue(b.Context(), "out")).Counts.Ready == sent })
	}
	stop()
	r.publishStatistics()
	var busyMS float64
	var profile string
	r.check(pgtest.Connect(b, r.pg.OwnerURL).QueryRow(b.Context(), `SELECT sum(self_time), string_agg(funcname || ' ' || round(self_time), ', ' ORDER BY self_time DESC)
		FROM pg_stat_user_functions WHERE self_time > 10`).Scan(&busyMS, &profile))
	b.Log("ms by function: ", profile)
	b.ReportMetric(1000*busyMS/float64(sent), "µs/row")
}
