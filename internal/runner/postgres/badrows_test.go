package postgres

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// relayUntilIdle relays until every row has been looked at once.
func (r *rig) relayUntilIdle() {
	redistest.Eventually(r, "every row to be sent or marked", func() bool {
		r.relayAll()
		return r.sql("SELECT count(*) FROM parley.outbox WHERE retry_at IS NULL AND error IS NULL AND coalesce(session_id, '') = ''") == "0"
	})
}

func (r *rig) makeRetriesDue() {
	r.sql("UPDATE parley.outbox SET retry_at = retry_at - interval '1 hour' WHERE retry_at IS NOT NULL")
}

func TestRetriesDoNotTakeThePlaceOfNewRows(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for name, rows := range map[string]string{
		"many":  `SELECT 'out', NULL, 'x', '{"tags": ["a"]}'::jsonb FROM generate_series(1, 2000)`,
		"large": `SELECT 'out', NULL, repeat('x', 1100000), NULL::jsonb FROM generate_series(1, 4)`,
		"held":  `SELECT 'out', 's', 'x', CASE n WHEN 1 THEN '{"tags": ["a"]}'::jsonb END FROM generate_series(1, 2000) n`,
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.sql("INSERT INTO parley.outbox (queue, session_id, body, properties) " + rows)
			for range 5 {
				r.relayAll()
			}
			r.makeRetriesDue()
			r.sql("INSERT INTO parley.outbox (queue, body) VALUES ('out', 'good')")
			must(r.db.relay(t.Context(), "out"))
			if got := r.bodies("out"); got != "good" {
				t.Errorf("the next batch sent %q", got)
			}
		})
	}
}

func TestACorrectedRowGoesAheadOfOtherRetries(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.sql(`INSERT INTO parley.outbox (queue, body, properties) SELECT 'out', n, '{"tags": []}' FROM generate_series(1, 1500) n`)
	r.relayUntilIdle()
	r.makeRetriesDue()
	r.sql("UPDATE parley.outbox SET properties = NULL WHERE body = '1500'")
	r.relayAll()
	if got := r.bodies("out"); got != "1500" {
		t.Errorf("sent %q", got)
	}
}

func TestASessionFollowsInOrderOnceItsBadRowIsDeleted(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.sql(`INSERT INTO parley.outbox (queue, session_id, body, properties) SELECT 'out', 's', n, CASE n WHEN 0 THEN '{"tags": []}'::jsonb END FROM generate_series(0, 90) n`)
	r.relayAll()
	r.sql("UPDATE parley.outbox SET retry_at = now() - n * interval '1 s'") // due in reverse order
	r.relayAll()
	r.wantBodies("out", "")
	r.sql("DELETE FROM parley.outbox WHERE body = '0'; UPDATE parley.outbox SET retry_at = now() WHERE body = '1'")
	r.sql("INSERT INTO parley.outbox (queue, session_id, body) VALUES ('out', 's', '91')")
	r.relayAll()
	r.wantBodies("out", r.sql("SELECT generate_series(1, 91)"))
}

func TestARowThatIsHardToMarkStopsNothing(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	const noise = "(SELECT string_agg(md5(n::text), '') FROM generate_series(1, 200) n)"
	r.sql("INSERT INTO parley.outbox (queue, session_id, body) VALUES ('out', " + noise + ", 'long session'), (left(" + noise + ", 2680), 's', 'long queue'), ('out', NULL, 'good')")
	r.sql("INSERT INTO parley.outbox (queue, created_at) VALUES ('missing', '-infinity')")
	r.relayAll()
	r.wantBodies("out", "good")
	if report := r.report(); report.StuckRows != 3 || report.Error != "" {
		t.Errorf("got %+v", report)
	}
}

func TestALockedRowHoldsUpOnlyItsSession(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.sql(`INSERT INTO parley.outbox (queue, body, properties) VALUES ('home', 'stuck', '{"tags": []}')`)
	r.relayAll()
	r.makeRetriesDue()
	r.sql("INSERT INTO parley.outbox (queue, session_id, body) VALUES ('out', 's', 's1'), ('out', 's', 's2'), ('out', 't', 't1'), ('home', NULL, 'h')")
	operator := pgtest.Connect(t, r.pg.OwnerURL)
	must(operator.Exec(t.Context(), "BEGIN; UPDATE parley.outbox SET properties = NULL, body = upper(body) WHERE body IN ('stuck', 's1')"))
	r.relayAll()
	r.wantBodies("out", "t1")
	r.wantBodies("home", "h")
	must(operator.Exec(t.Context(), "COMMIT"))
	r.relayAll()
	r.wantBodies("out", "t1 S1 s2")
	r.wantBodies("home", "h STUCK")
}

func TestComputedValuesAreSent(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	for _, c := range []struct {
		column, value string
		want          func(broker.Message) bool
	}{
		{"delay", "'2020-01-01'::timestamptz - now()", isReady},
		{"delay", "'100 years'", func(m broker.Message) bool { return m.ScheduledAt.Year() > 2100 }},
		{"time_to_live", "'100 years'", func(m broker.Message) bool { return m.ExpiresAt.Year() > 2100 }},
		{"time_to_live", "'9999-12-31'::timestamptz - now()", func(m broker.Message) bool { return m.ExpiresAt.Year() > 2200 }},
		{"tracestate", "'a=1,b=' || repeat('x', 250) || ',c=' || repeat('y', 256)", func(m broker.Message) bool { return strings.HasPrefix(m.Properties["tracestate"], "a=1") }},
		{"scheduled_time", "now() - interval '1 day'", isReady},
		{"scheduled_time", "'-infinity'", isReady},
		{"scheduled_time", "'2100-01-01 09:00+01'", func(m broker.Message) bool {
			late := m.ScheduledAt.Sub(time.Date(2100, 1, 1, 8, 0, 0, 0, time.UTC))
			return late >= 0 && late < 30*time.Minute // the zone is right
		}},
	} {
		t.Run(c.column, func(t *testing.T) {
			pgtest.Exec(t, r.pg.OwnerURL, "DELETE FROM parley.outbox; INSERT INTO parley.outbox (queue, "+c.column+") VALUES ('out', "+c.value+")")
			r.relayAll()
			if got := r.messages("out"); len(got) != 1 || !c.want(got[0]) {
				t.Errorf("%s: got %+v, and the errors %q", c.value, got, r.sql("SELECT error FROM parley.outbox"))
			}
			must(r.b.Purge(t.Context(), "out"))
		})
	}
	r.sql(`INSERT INTO parley.outbox (queue, delay, scheduled_time, time_to_live) VALUES
		('out', '1 s', now(), NULL), ('out', NULL, 'infinity', NULL), ('out', '1000 years', NULL, NULL), ('out', NULL, NULL, '-1 s')`)
	r.relayAll()
	if stuck := r.report().StuckRows; stuck != 4 {
		t.Errorf("%d of 4 impossible rows are marked", stuck)
	}
}

func isReady(m broker.Message) bool { return m.Status == broker.StatusReady }

// publishStatistics closes the host's connections, because a backend publishes its statistics when it ends.
func (r *rig) publishStatistics() {
	r.db.Close()
	redistest.Eventually(r, "the backends to end", func() bool {
		return r.sql("SELECT count(*) FROM pg_stat_activity WHERE usename = current_database()") == "0"
	})
}

func TestABatchReadsOnlyItsOwnRowsWithPlansForEmptyTables(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.sql("ALTER TABLE parley.outbox SET (autovacuum_enabled = off); ALTER TABLE parley.pending SET (autovacuum_enabled = off); ANALYZE")
	const rows = `INSERT INTO parley.outbox (queue, session_id, properties) SELECT 'out', n %% 50, CASE n WHEN 1 THEN '{"tags": []}'::jsonb END FROM generate_series(1, %d) n`
	r.sql(fmt.Sprintf(rows, 60))
	r.relayAll()
	r.makeRetriesDue()
	r.relayAll()
	const many = 30000
	r.sql(fmt.Sprintf(rows+`; INSERT INTO parley.outbox (queue, session_id, retry_at) SELECT 'out', -n, now() - n * interval '1 ms' FROM generate_series(1, %[1]d) n;
		INSERT INTO parley.pending SELECT n, n, 'out', '', '', -n FROM generate_series(1, %[1]d) n`, many))
	must(r.db.relay(t.Context(), "out"))
	must(r.db.retry(t.Context(), "out"))
	r.send("new session", "a")
	r.receive(1).claim().commit().settle()
	r.publishStatistics()
	if got := r.sql(fmt.Sprintf("SELECT sum(idx_tup_read) BETWEEN 1000 AND %d, string_agg(indexrelname || '=' || idx_tup_read, ' ') FROM pg_stat_user_indexes", many/2)); got[0] != 't' {
		t.Errorf("index entries read: %s", got)
	}
}
