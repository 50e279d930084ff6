package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"parley/internal/runner/postgres"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/test/internal/rig"
)

// transferScenarios move money in PostgreSQL. Transfers enter through the outbox, half of them in sessions, and meet each of their faults.
func transferScenarios() []scenario {
	return []scenario{
		{name: "PostgreSQL transfers, Cluster", transfers: true, cluster: true},
		{name: "PostgreSQL transfers, PgBouncer, Redis out of memory", transfers: true, pooled: true, bankFaults: []func(*bank) error{cutCommits, crashPostgres, fillRedis}},
		{name: "PostgreSQL transfers, lost commits, new column type", transfers: true, bankFaults: []func(*bank) error{promoteStandby, crashWithAsyncCommit, widenBalances}},
		{name: "PostgreSQL transfers, inbox off (must double)", transfers: true, noInbox: true},
	}
}

// transfersPerSecond of a scenario's length makes 20,000 in 40 s.
const transfersPerSecond = 500

const bankTables = `
	CREATE TABLE accounts AS SELECT id, 0::int AS balance FROM generate_series(0, 499) id;
	ALTER TABLE accounts ADD PRIMARY KEY (id);
	CREATE TABLE requested (id int PRIMARY KEY, payer int, payee int, amount bigint, session text);
	CREATE TABLE booked (id int, previous int, payer int, payee int, amount bigint, booking uuid DEFAULT gen_random_uuid())`

// requestTransfers pads a body to more than its follow-up. Nobody consumes those, so otherwise a full Redis would hold a long backlog back.
const requestTransfers = `
	WITH new AS (
		INSERT INTO requested SELECT id, id * 7 %% 500, id * 13 %% 499, (1 + id %% 97) * %d::bigint, CASE WHEN id %% 2 = 0 THEN 's' || id %% 100 END
		FROM generate_series(%d, %d) id RETURNING *)
	INSERT INTO parley.outbox (queue, session_id, body) SELECT 'in', session, rpad(concat_ws(' ', id, payer, payee, amount), 64) FROM new ORDER BY id`

// forgetKeys switches the inbox off: no key is ever found again.
const forgetKeys = `
	CREATE FUNCTION forget() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.key := gen_random_uuid(); RETURN NEW; END $$;
	CREATE TRIGGER forget BEFORE INSERT ON parley.inbox FOR EACH ROW EXECUTE FUNCTION forget()`

const bankDefinitions = `
host: {lease: 2s, cache: %s}
databases: [{name: bank, url: "file:url", outbox: on, horizon: 20s}]
queues: [{name: in, max_delivery_count: 1000, retry: {initial: 100ms, max: 1s}}, {name: done}]
plugins: [{name: bank, source: %s, queue: in, max_queue_readers: 8, top: 3, capabilities: ["database:bank"], limits: {time: 2s}}]
`

// bank is the world of a transfer scenario. server is the Redis that has the queue "in".
type bank struct {
	*world
	postgres *pgtest.Server
	database pgtest.Database
	commits  *pgtest.Proxy

	perRound, requested int
	scale               int // of the amounts
	lostCommits         bool
}

func newBank(t *rig.TB, s *scenario, with tools) (*bank, error) {
	b := &bank{world: &world{t: t, dir: t.TempDir()}, postgres: pgtest.Start(t), scale: 1}
	b.database, b.commits = b.postgres.NewDatabase(t, bankTables), pgtest.NewProxy(t, b.postgres)
	if _, err := postgres.Migrate(t.Ctx, b.database.OwnerURL, namespace, b.database.Name, false); err != nil {
		return nil, err
	}
	if s.noInbox {
		b.sql(forgetKeys)
	}
	url := b.startRedis(s.cluster)
	databaseURL := b.database.Via(b.commits.Addr())
	if s.pooled {
		databaseURL = pgtest.StartBouncerAt(t, b.commits.Addr(), b.database, 12, "")
	}
	file := filepath.Join(b.dir, "bank.yaml")
	err := errors.Join(os.WriteFile(file, fmt.Appendf(nil, bankDefinitions, with.cache, with.bank), 0o600),
		os.WriteFile(filepath.Join(b.dir, "url"), []byte(databaseURL), 0o600))
	if err == nil {
		err = b.startHosts(with.command, file, url)
	}
	if err == nil {
		b.check, err = b.open(url)
	}
	return b, err
}

func (b *bank) startRedis(cluster bool) (url string) {
	if !cluster {
		b.server = redistest.Start(b.t, always...)
		return b.server.URL()
	}
	b.cluster = redistest.StartCluster(b.t, always...)
	b.server = b.cluster.Nodes[0]
	return "redis-cluster://" + addresses(b.cluster)
}

func (b *bank) sql(statements string) string {
	return pgtest.Exec(b.t, b.database.OwnerURL, statements)
}

func (b *bank) count(query string) (n int) {
	if _, err := fmt.Sscan(b.sql(query), &n); err != nil {
		b.t.Fatalf("%s: %v", query, err)
	}
	return n
}

// request adds a round of transfers.
func (b *bank) request() {
	b.sql(fmt.Sprintf(requestTransfers, b.scale, b.requested+1, b.requested+b.perRound))
	b.requested += b.perRound
}

// awaitWork waits until hosts are booking transfers, so that a fault meets transactions in flight.
func (b *bank) awaitWork() {
	const booked = "SELECT count(*) FROM booked"
	before := b.count(booked)
	redistest.Eventually(b.t, "transfers to be booked", func() bool {
		b.rest(20 * time.Millisecond)
		return b.count(booked) > before+20
	})
}

// playTransfers requests a share of the transfers before each fault, and then checks the books.
func playTransfers(t *rig.TB, s *scenario, with tools, length time.Duration, v *verdict) error {
	b, err := newBank(t, s, with)
	if err != nil {
		return err
	}
	faults := s.bankFaults
	if faults == nil {
		faults = crashFaults
	}
	rounds := len(faults) * max(int(length/(20*time.Second)), 1)
	b.perRound = max(int(length.Seconds()*transfersPerSecond)/rounds, transfersPerSecond)
	for i := range rounds {
		b.request()
		b.awaitWork()
		if err := faults[i%len(faults)](b); err != nil {
			return err
		}
		v.faults++
	}
	v.sent = int64(b.requested)
	if err := b.checkBooks(v); err != nil {
		return err
	}
	if s.noInbox {
		return expectDoubles(v)
	}
	for i := 0; v.failed() && i < hostCount; i++ {
		v.note("host %d said last: %s", i, b.hosts[i].LastLines())
	}
	return nil
}

// expectDoubles turns the failure that shows that the checker works into a pass.
func expectDoubles(v *verdict) error {
	if v.doubled == 0 {
		return errors.New("the checker found no doubled transfer, although the inbox was off")
	}
	*v = verdict{name: v.name, sent: v.sent, faults: v.faults, remark: fmt.Sprintf("as expected, the checker found %d doubled and %q", v.doubled, v.notes)}
	return nil
}
