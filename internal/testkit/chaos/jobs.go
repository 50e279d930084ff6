package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"parley/host/postgres"
	"parley/internal/testkit/chaos/rig"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
)

// jobScenario is what a scenario with jobs has beside its faults.
type jobScenario struct {
	database bool
	lossy    bool // Redis loses writes, and with them starts and cancels that it had accepted
}

// jobScenarios start, repeat, debounce, cancel, retry and await jobs.
func jobScenarios() []scenario {
	kills := []func(*bank) error{killBankHost, killRedis}
	return []scenario{
		{name: "jobs on one server", jobs: &jobScenario{}, bankFaults: kills},
		{name: "jobs on a Cluster", jobs: &jobScenario{}, cluster: true, bankFaults: append(kills, killOtherMaster)},
		{name: "jobs with a database", jobs: &jobScenario{database: true}, bankFaults: append(kills, cutCommits, crashPostgres)},
		{name: "jobs with a database on a Cluster", jobs: &jobScenario{database: true}, cluster: true, bankFaults: append(kills, cutCommits, killOtherMaster)},
		{name: "jobs with a database, Redis loses writes", jobs: &jobScenario{database: true, lossy: true}, bankFaults: []func(*bank) error{loseRedisWrites, killBankHost}},
	}
}

func killOtherMaster(b *bank) error {
	withDone := b.cluster.Nodes[2]
	withDone.Kill(b.t)
	withDone.Restart(b.t)
	return nil
}

func loseRedisWrites(b *bank) error {
	written := b.server.Written(b.t)
	b.rest(500 * time.Millisecond)
	b.server.Lose(b.t, written)
	return nil
}

const jobDefinitions = `
host: {lease: 2s, cache: %s}
queues: [{name: in, jobs: {max_wait: 1s}, max_delivery_count: 2, retry: {initial: 300ms, max: 1s}}, {name: done}]
plugins: [{name: worker, source: %s, queue: in, max_queue_readers: 16, config: {database: "%t"}%s}]
%s`

// betweenJobFaults is how long the hosts work undisturbed.
const betweenJobFaults = 1500 * time.Millisecond

func newJobWorld(t *rig.TB, s *scenario, with tools) (*bank, error) {
	b := &bank{world: &world{t: t, dir: t.TempDir(), upgraded: s.upgraded}}
	url, grant, databases := b.startRedis(s.cluster), "", ""
	if s.jobs.database {
		grant, databases = `, capabilities: ["database:bank"]`, `databases: [{name: bank, url: "file:url", horizon: 20s}]`
		if err := b.startPostgres("CREATE TABLE effects (effect text)"); err != nil {
			return nil, err
		}
	}
	return b, b.serve(with.command, fmt.Appendf(nil, jobDefinitions, with.cache, with.worker, s.jobs.database, grant, databases), url)
}

// startPostgres creates a migrated database with those tables, whose URL is in the file url. Hosts reach it through a proxy that can cut commits.
func (b *bank) startPostgres(tables string) error {
	b.postgres = pgtest.Start(b.t)
	b.database, b.commits = b.postgres.NewDatabase(b.t, tables), pgtest.NewProxy(b.t, b.postgres)
	_, err := postgres.Migrate(b.t.Ctx, b.database.OwnerURL, namespace, b.database.Name, false)
	return errors.Join(err, os.WriteFile(filepath.Join(b.dir, "url"), []byte(b.database.Via(b.commits.Addr())), 0o600))
}

// serve starts the hosts with that config file, and connects the checker.
func (b *bank) serve(command string, definitions []byte, url string) error {
	file := filepath.Join(b.dir, "jobs.yaml")
	err := os.WriteFile(file, definitions, 0o600)
	if err == nil {
		err = b.startHosts(command, file, url)
	}
	if err == nil {
		b.check, err = b.open(url)
	}
	return err
}

// playJobs injects each fault at least once under load, and then checks the jobs.
func playJobs(t *rig.TB, s *scenario, with tools, length time.Duration, v *verdict) error {
	b, err := newJobWorld(t, s, with)
	if err != nil {
		return err
	}
	l := startJobLoad(t.Ctx, b.check, s.jobs.lossy)
	for end := time.Now().Add(length); t.Ctx.Err() == nil && (v.faults < len(s.bankFaults) || time.Now().Before(end)); v.faults++ {
		before := l.completed.Load()
		b.rest(betweenJobFaults)
		redistest.Eventually(t, "jobs to complete between two faults", func() bool { return l.completed.Load() > before })
		if err := s.bankFaults[v.faults%len(s.bankFaults)](b); err != nil {
			return err
		}
	}
	b.rest(betweenJobFaults)
	l.finish(v)
	err = b.checkJobs(l, s.jobs, v)
	for i := 0; v.failed() && i < hostCount; i++ {
		v.note("host %d said last: %s", i, b.hosts[i].LastLines())
	}
	return err
}
