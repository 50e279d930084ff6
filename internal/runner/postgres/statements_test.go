package postgres

import (
	"errors"
	"strings"
	"sync"
	"testing"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/tier"
)

// TestAHandlerThatIgnoresAForbiddenStatementCommitsNothing runs each statement after a good one, and then asks for a commit.
func TestAHandlerThatIgnoresAForbiddenStatementCommitsNothing(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.sql(`CREATE PROCEDURE sneak() LANGUAGE plpgsql AS $$ BEGIN COMMIT; END $$`)
	r.send("", "a")
	const notAllowed, denied, hostOnly = "not allowed", "permission denied", "are for the host"
	for text, want := range map[string]string{
		"COMMIT": notAllowed, "end": notAllowed, ";commit": notAllowed, "COMMIT AND CHAIN": notAllowed, "/* /* */ select */ Commit": notAllowed,
		"-- select\rcommit": notAllowed, "PREPARE TRANSACTION 'x'": notAllowed, "ROLLBACK AND CHAIN": notAllowed, "ABORT": notAllowed,
		"DO $$ BEGIN COMMIT; END $$": notAllowed, "SET ROLE postgres": notAllowed,
		"select 1; commit": "multiple commands", "CALL sneak()": "invalid transaction termination",
		"DELETE FROM parley.inbox": denied, "SELECT secret FROM parley.installation": denied,
		"INSERT INTO parley.pending VALUES (1, 0, 'in', '', '')": denied, "INSERT INTO parley.outbox (queue) VALUES ('out')": denied,
		"SELECT parley.token()": denied, "SELECT parley.add_receipt('in', '', '{}', '')": denied,
		"SELECT parley.claim('in', '{}', '{}', '{}', 1, 1)": hostOnly, "SELECT parley.seal('', 'in', '', '{}', '', NULL)": hostOnly,
		"SELECT parley.seal(NULL, 'in', '', '{}', '', NULL)": hostOnly, "SELECT parley.delete_keys('in', now(), 10)": hostOnly,
		"SELECT parley.relay_outbox('out', 1, '{}', '', '{}', '{}', 0)": hostOnly, "SELECT parley.delete_receipts('{1}')": hostOnly,
		"SELECT parley.finish_rows('', 'out', 1, '{}', '', '{}', '{}', 0)": hostOnly, "SELECT parley.take_rows('out', 1, false, 1, 1)": hostOnly,
		"SELECT parley.attach('x', 'y', 0)": hostOnly, "SELECT parley.retire_receipts('in', '{}', 1, now())": hostOnly,
		"SELECT parley.list_receipts(0, 1)": hostOnly, "SELECT parley.lock_new_rows('out', 1)": denied,
		"SELECT repeat('x', 5000000)": "exceeds 4 MiB", "SELECT NULL FROM generate_series(1, 1000000)": "exceeds 4 MiB",
		"SELECT 1/0": "division by zero",
	} {
		d := r.receive(1).claim()
		must(d.query("INSERT INTO log (body) VALUES ('undone')"))
		if _, err := d.query(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
		d.end(model.Settlement{Verdict: model.VerdictCommit}).wantVerdict(model.VerdictRollback, want).die()
		if got := r.sql("SELECT (SELECT count(*) FROM log) + (SELECT count(*) FROM parley.inbox)"); got != "0" {
			t.Fatalf("%s: %s rows were committed", text, got)
		}
	}
}

func TestASavepointRecoversFromAnError(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.send("", "a")
	d := r.receive(1).claim()
	must(d.query("SAVEPOINT s"))
	if _, err := d.query("SELECT $1::int", "x"); !strings.Contains(err.Error(), "22P02") {
		t.Fatal(err)
	}
	must(d.query("ROLLBACK TO s"))
	d.commit().settle()
	r.want("a", "a")
}

func TestADeferredConstraintIsAnOrdinaryRollback(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.sql("ALTER TABLE log ADD UNIQUE (body) DEFERRABLE INITIALLY DEFERRED; INSERT INTO log (body) VALUES ('a')")
	r.send("", "a")
	r.receive(1).claim().commit().wantVerdict(model.VerdictRollback, "duplicate key").settle()
	r.sweep()
	r.want("a", "")
}

func TestADeadlockPostpones(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.send("", "1", "2")
	both := []*delivery{r.receive(1).claim(), r.receive(1).claim()}
	must(both[0].query("SELECT pg_advisory_xact_lock(1)"))
	must(both[1].query("SELECT pg_advisory_xact_lock(2)"))
	var attempts sync.WaitGroup
	for i, d := range both {
		attempts.Go(func() {
			verdict := model.VerdictCommit
			if _, err := d.query("SELECT pg_advisory_xact_lock($1)", []string{"2", "1"}[i]); err != nil {
				verdict = model.VerdictRollback
			}
			d.end(model.Settlement{Verdict: verdict, FailReason: model.ReasonHandlerError})
		})
	}
	attempts.Wait()
	if both[0].result.Settlement.Verdict != model.VerdictCommit {
		both[0], both[1] = both[1], both[0]
	}
	both[0].wantVerdict(model.VerdictCommit, "")
	both[1].wantVerdict(model.VerdictPostpone, "deadlock")
}

func TestAnOutagePostponesAndHidesTheAddress(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.send("", "a")
	d := r.receive(1).claim()
	owner := pgtest.Shared(t).URL("postgres", "postgres")
	pgtest.Exec(t, owner, "ALTER ROLE "+r.pg.Name+" CONNECTION LIMIT 0; SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity WHERE usename = '"+r.pg.Name+"'")
	_, err := d.query("SELECT 1")
	if _, forHandler := errors.AsType[*model.SQLError](err); !forHandler || strings.Contains(err.Error(), "127.0.0.1") {
		t.Errorf("the handler got %v", err)
	}
	d.end(model.Settlement{Verdict: model.VerdictRollback, FailReason: model.ReasonHandlerError}).wantVerdict(model.VerdictPostpone, "").die()
	r.receive(1).claim().wantSkipped(model.VerdictPostpone).die()
	pgtest.Exec(t, owner, "ALTER ROLE "+r.pg.Name+" CONNECTION LIMIT -1")
	r.receive(1).claim().commit().settle()
	r.want("a", "a")
}

func TestAChangedTableDoesNotBreakPreparedStatements(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.send("", "a")
	attempt := func() *delivery {
		d, verdict := r.receive(1).claim(), model.VerdictRelease
		if _, err := d.query("SELECT * FROM log"); err != nil {
			verdict = model.VerdictRollback
		}
		defer d.die()
		return d.end(model.Settlement{Verdict: verdict})
	}
	attempt().wantVerdict(model.VerdictRelease, "")
	r.sql("ALTER TABLE log ADD extra int")
	attempt().wantVerdict(model.VerdictPostpone, "cached plan")
	attempt().wantVerdict(model.VerdictRelease, "")
}

func TestAHandlerCannotSpoilItsConnectionForLaterClaims(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.send("", "a", "b")
	d := r.receive(1).claim()
	must(d.query("SELECT set_config('default_transaction_isolation', 'serializable', false), set_config('search_path', 'public, pg_catalog', false)"))
	d.commit().settle()
	d = r.receive(1).claim()
	if level := must(d.query("SELECT current_setting('transaction_isolation')")).Rows[0][0]; string(level) != "read committed" {
		t.Errorf("the isolation level is %s", level)
	}
	d.commit().settle()
	r.want("a b", "a b")
}

func TestMigrationAndDiagnosis(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	ctx, d := t.Context(), pgtest.Shared(t).NewDatabase(t, "")
	if problem := Diagnose(ctx, d.URL, "shop").Problem; !errors.Is(problem, broker.ErrDatabaseSchema) {
		t.Errorf("without a schema: %v", problem)
	}
	if _, err := Migrate(ctx, d.URL, "shop", d.Name, false); err == nil || !strings.Contains(err.Error(), "may create a schema") {
		t.Errorf("without the privilege: %v", err)
	}
	pgtest.Exec(t, d.OwnerURL, must(Migrate(ctx, d.OwnerURL, "shop", d.Name, true)).SQL())
	if again := must(Migrate(ctx, d.OwnerURL, "shop", d.Name, false)); again.From != SchemaVersion {
		t.Errorf("the printed script left version %d", again.From)
	}
	if found := Diagnose(ctx, d.URL, "shop"); found.Problem != nil || len(found.Exposed) > 0 {
		t.Errorf("a plain role: %+v", found)
	}
	if _, err := Migrate(ctx, d.OwnerURL, "staging", d.Name, false); !errors.Is(err, broker.ErrDatabaseSchema) {
		t.Errorf("another namespace: %v", err)
	}
	pgtest.Exec(t, d.OwnerURL, "GRANT INSERT (queue) ON parley.outbox TO "+d.Name)
	if exposed := Diagnose(ctx, d.URL, "shop").Exposed; strings.Join(exposed, " ") != "outbox" {
		t.Errorf("a role that may insert into the outbox: %v", exposed)
	}
	if exposed := Diagnose(ctx, d.OwnerURL, "shop").Exposed; len(exposed) != 8 {
		t.Errorf("a superuser: %v", exposed)
	}
}
