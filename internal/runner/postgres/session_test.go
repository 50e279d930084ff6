package postgres

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"parley/internal/model"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// onEachRoute runs a test with one server connection, reached directly and through PgBouncer.
func onEachRoute(t *testing.T, test func(r *rig)) {
	t.Parallel()
	t.Run("direct", func(t *testing.T) { test(newRig(t)) })
	t.Run("PgBouncer", func(t *testing.T) {
		test(newRig(t, func(o *Options, d pgtest.Database) {
			pgtest.Exec(t, d.OwnerURL, "ALTER DATABASE "+d.Name+" SET DateStyle = 'German'")
			o.URL = pgtest.StartBouncerAt(t, pgtest.Shared(t).Addr(), d, 1, "connect_query='SET work_mem = 1234'")
		}))
	})
}

func (d *delivery) value(text string, params ...string) string {
	d.Helper()
	result, err := d.query(text, params...)
	d.check(err)
	return string(result.Rows[0][0])
}

func (r *rig) addTenantRole() string {
	role := r.pg.Name + "_tenant"
	r.sql("CREATE ROLE " + role + "; GRANT " + role + " TO " + r.pg.Name + "; GRANT ALL ON log, log_n_seq TO " + role)
	return role
}

const sessionState = `SELECT concat_ws(' ', pg_backend_pid(), current_user, nullif(current_setting('app.tenant', true), ''), current_setting('DateStyle'),
	current_setting('TimeZone'), current_setting('work_mem'), current_setting('application_name'), to_regclass('pg_temp.scratch'), has_lastval(),
	(SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()), (SELECT count(*) FROM pg_cursors WHERE is_holdable),
	(SELECT count(*) FROM pg_prepared_statements WHERE from_sql), (SELECT count(*) FROM pg_listening_channels()))`

// addLitter creates litter(), which changes all that sessionState shows.
func (r *rig) addLitter() {
	role := r.addTenantRole()
	r.sql(`CREATE FUNCTION has_lastval() RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN RETURN lastval() > 0; EXCEPTION WHEN others THEN RETURN false; END $$;
		CREATE FUNCTION litter() RETURNS void LANGUAGE plpgsql AS $$ BEGIN
			CREATE TEMP TABLE scratch (); LISTEN news; PREPARE kept AS SELECT 1; EXECUTE 'DECLARE held CURSOR WITH HOLD FOR SELECT 1';
			PERFORM pg_advisory_lock(7), nextval('log_n_seq'); SET app.tenant = acme; SET TimeZone = 'Asia/Tokyo'; SET work_mem = 999; SET ROLE ` + role + `;
		END $$`)
}

func TestNoSessionStateOutlivesAnAttempt(t *testing.T) {
	tier.Slow(t)
	onEachRoute(t, func(r *rig) {
		r.addLitter()
		r.sql("ALTER TABLE log ADD UNIQUE (body) DEFERRABLE INITIALLY DEFERRED")
		r.send("", "a", "b", "c", "d", "e")
		var clean string
		for _, c := range []struct {
			last       string
			asked, got model.Verdict
		}{
			{"SELECT 1", model.VerdictCommit, model.VerdictCommit},
			{"SELECT 1", model.VerdictRollback, model.VerdictRollback},
			{"SELECT 1/0", model.VerdictCommit, model.VerdictRollback},
			{"INSERT INTO log (body) VALUES ('twice'), ('twice')", model.VerdictCommit, model.VerdictRollback},
			{"SELECT 1", model.VerdictRelease, model.VerdictRelease},
		} {
			d := r.receive(1).claim()
			if state := d.value(sessionState); clean == "" {
				clean = state
			} else if state != clean {
				r.Errorf("an attempt began with\n%s, want\n%s", state, clean)
			}
			_, _ = d.query("SELECT litter()")
			_, _ = d.query(c.last)
			d.end(model.Settlement{Verdict: c.asked}).wantVerdict(c.got, "")
		}
	})
}

func TestAHandlerCanSendUnderAnotherRole(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	role := r.addTenantRole()
	r.send("", "a", "b")
	for _, statement := range []string{"SELECT set_config('role', '" + role + "', true)", "SET LOCAL ROLE " + role} {
		d := r.receive(1).claim()
		_, err := d.query(statement)
		d.commit().wantVerdict(model.VerdictCommit, "").settle()
		r.check(err)
	}
	r.want("a b", "a b")
}

func TestAChangedColumnTypeCostsAtMostOneUncountedRetry(t *testing.T) {
	tier.Slow(t)
	onEachRoute(t, func(r *rig) {
		r.send("", "a")
		for _, c := range []struct {
			from, to, small, large string
			native                 any
		}{
			{"int", "bigint", "1", "5000000000", int64(5000000000)},
			{"int", "text", "1", "x", "x"},
			{"real", "numeric", "1", "1234567.891", 1234567.891},
			{"date", "timestamp", "2030-01-01", "2030-01-01 12:30:00", "2030-01-01 12:30:00"},
		} {
			for _, native := range []bool{false, true} {
				table := "t_" + c.from + c.to + map[bool]string{true: "_native"}[native]
				pgtest.Exec(r, r.pg.URL, "CREATE TABLE "+table+" (v "+c.from+")")
				attempt := func(text string, value any) model.Verdict {
					var err error
					d, insert := r.receive(1).claim(), "INSERT INTO "+table+" VALUES ($1)"
					defer d.die()
					if native {
						_, err = TxOf(d.tx).Exec(r.Context(), insert, value)
					} else {
						_, err = d.query(insert, text)
					}
					verdict := map[bool]model.Verdict{true: model.VerdictCommit, false: model.VerdictDeadLetter}[err == nil]
					defer r.sql("DELETE FROM parley.inbox")
					return d.end(model.Settlement{Verdict: verdict}).result.Settlement.Verdict
				}
				attempt(c.small, c.small)
				r.sql("DELETE FROM " + table + "; ALTER TABLE " + table + " ALTER v TYPE " + c.to)
				verdict := attempt(c.large, c.native)
				if verdict == model.VerdictPostpone {
					verdict = attempt(c.large, c.native)
				}
				if got := r.sql("SET DateStyle = ISO; TABLE " + table); verdict != model.VerdictCommit || got != c.large {
					r.Errorf("%s: verdict %d, stored %q", table, verdict, got)
				}
			}
		}
	})
}

func TestNativeHandlersCanUseNamedArguments(t *testing.T) {
	tier.Slow(t)
	onEachRoute(t, func(r *rig) {
		r.send("", "a")
		d := r.receive(1).claim()
		_, err := TxOf(d.tx).Exec(r.Context(), "INSERT INTO log (body) VALUES (@text)", pgx.NamedArgs{"text": "named"})
		d.commit().settle()
		r.check(err)
		r.want("named a", "a")
	})
}

func TestConnectionsDoNotStayOnAStandby(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	primary := pgtest.Start(t)
	address := pgtest.NewProxy(t, primary)
	r := newRigOn(t, primary, func(o *Options, d pgtest.Database) { o.URL = d.Via(address.Addr()) })
	address.LeadTo(primary.Standby(t))
	r.send("", "a", "b")
	r.receive(1).claim().wantSkipped(model.VerdictPostpone).die()
	if Diagnose(t.Context(), r.db.opt.URL, "shop").Problem == nil {
		t.Error("doctor accepts a standby")
	}
	address.LeadTo(primary)
	r.receive(1).claim().commit().settle()

	// A managed service can also make a primary read-only under open connections.
	setReadOnly := func(value string) {
		url := primary.URL("postgres", "postgres")
		pgtest.Exec(t, url, "ALTER SYSTEM SET default_transaction_read_only = "+value)
		pgtest.Exec(t, url, "SELECT pg_reload_conf()")
		redistest.Eventually(t, "the reload", func() bool { return pgtest.Exec(t, url, "SHOW default_transaction_read_only") == value })
	}
	setReadOnly("on")
	r.receive(1).claim().wantSkipped(model.VerdictPostpone).die()
	redistest.Eventually(t, "the connections to close", func() bool { return r.db.attemptPool.Stat().TotalConns() == 0 })
}

func TestACrashBehindPgBouncerPostpones(t *testing.T) {
	tier.Slow(t)
	proxy := pgtest.NewProxy(t, pgtest.Shared(t))
	r := newRig(t, func(o *Options, d pgtest.Database) { o.URL = pgtest.StartBouncerAt(t, proxy.Addr(), d, 2, "") })
	r.send("", "a")
	d := r.receive(1).claim()
	go func() {
		redistest.Eventually(t, "the statement to run", func() bool {
			return r.sql("SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'PgSleep'") == "1"
		})
		proxy.Disconnect()
	}()
	_, err := d.query("SELECT pg_sleep(50)")
	if d.end(model.Settlement{Verdict: model.VerdictRollback}).wantVerdict(model.VerdictPostpone, "08P01"); err == nil {
		t.Error("the statement succeeded")
	}
}

func TestAStoppedStatementIsTracedAsCancelled(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.send("", "a")
	d := r.receive(1).claim()
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	_, err := d.tx.Query(ctx, &model.SQLStatement{Text: "SELECT pg_sleep(50)", Span: 3})
	if d.end(model.Settlement{Verdict: model.VerdictRollback}); err == nil || d.result.Statements[0].State != "57014" || d.result.Statements[0].Span != 3 {
		t.Errorf("got %v and %+v", err, d.result.Statements)
	}
}

func TestACancelledStatementIsNoOutage(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.send("", "a")
	d := r.receive(1).claim()
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if _, err := TxOf(d.tx).Exec(ctx, "SELECT pg_sleep(50)"); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v", err)
	}
	if _, err := d.query("SELECT 1"); err == nil {
		t.Error("the transaction is still open")
	}
	d.end(model.Settlement{Verdict: model.VerdictCommit}).wantVerdict(model.VerdictRollback, "statement was cancelled")
}

func TestTheMessagesOwnErrorsCount(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.sql("ALTER ROLE " + r.pg.Name + " SET temp_file_limit = 64")
	r.send("", "a")
	for state, statements := range map[string]string{
		"53400": "SELECT count(*) FROM generate_series(1, 1000000)",
		"08P01": "SELECT $1::int",
		"25006": "SELECT set_config('transaction_read_only', 'on', true); DELETE FROM log",
	} {
		d := r.receive(1).claim()
		for text := range strings.SplitSeq(statements, ";") {
			_, _ = d.query(text)
		}
		if s := d.end(model.Settlement{Verdict: model.VerdictCommit}).result.Settlement; s.Verdict != model.VerdictRollback || !strings.Contains(s.FailText, state) {
			t.Errorf("%s: got verdict %d (%s)", state, s.Verdict, s.FailText)
		}
		d.die()
	}
}

func TestTheOwnerOfTheSchemaNeedNotCreateOne(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	d := pgtest.Shared(t).NewDatabase(t, "")
	pgtest.Exec(t, d.OwnerURL, "CREATE SCHEMA parley AUTHORIZATION "+d.Name)
	if _, err := Migrate(t.Context(), d.URL, "shop", d.Name, false); err != nil {
		t.Error(err)
	}
}
