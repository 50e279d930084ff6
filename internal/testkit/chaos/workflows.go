package main

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"time"

	"parley/broker"
	"parley/internal/testkit/chaos/rig"
	"parley/internal/testkit/redistest"
)

// workflowScenarios run orders with SQL steps, children, signals and cancels, while each deploy renames all their steps.
func workflowScenarios() []scenario {
	faults := []func(*bank) error{killBankHost, deployOrders, killRedis, deployOrders, crashPostgres, deployOrders, cutCommits}
	return []scenario{
		{name: "workflows on one server", workflows: true, bankFaults: faults},
		{name: "workflows on a Cluster", workflows: true, cluster: true, bankFaults: append(faults, killChildrensMaster)},
	}
}

// ordersPerSecond of a scenario's length makes 2,000 in 40 s.
const ordersPerSecond = 50

const orderDefinitions = `
host: {lease: 2s, cache: %s}
databases: [{name: bank, url: "file:url", horizon: 20s}]
queues:
  - {name: in, jobs: {}, max_delivery_count: 1000, retry: {initial: 100ms, max: 1s}}
  - {name: home, jobs: {}, max_delivery_count: 1000, retry: {initial: 100ms, max: 1s}}
  - {name: done}
plugins:
  - {name: orders, source: %[2]s, queue: in, max_queue_readers: 16, capabilities: ["database:bank"]}
  - {name: parcels, source: %[2]s, queue: home, max_queue_readers: 8, capabilities: ["database:bank"]}
`

func killChildrensMaster(b *bank) error {
	b.cluster.Nodes[1].Kill(b.t)
	b.cluster.Nodes[1].Restart(b.t)
	return nil
}

// deployOrders deploys the next version, and waits until a job runs on it.
func deployOrders(b *bank) error {
	marker := []byte("orders version ")
	b.module[bytes.Index(b.module, marker)+len(marker)]++
	var digest string
	redistest.Eventually(b.t, "a deploy", func() bool {
		d, err := b.check.Deployment(b.t.Ctx, "orders")
		if err == nil {
			digest, err = b.check.StoreModule(b.t.Ctx, b.module)
		}
		if err == nil {
			_, err = b.check.ChangeDeployment(b.t.Ctx, d, d.Deploy(broker.DeployedVersion{Digest: digest}))
		}
		return err == nil
	})
	return b.until("a host to run the new version", func() bool {
		hosts, _ := b.check.ListHosts(b.t.Ctx)
		for _, h := range hosts {
			for _, m := range h.Monitors {
				if m.Digest == digest {
					return true
				}
			}
		}
		return false
	})
}

// workflowPatience covers compiling on a busy machine, and a parent's repeat of a lost request.
const workflowPatience = 3 * time.Minute

func (b *bank) until(what string, holds func() bool) error {
	for end := time.Now().Add(workflowPatience); !holds(); b.rest(100 * time.Millisecond) {
		if b.t.Ctx.Err() != nil || time.Now().After(end) {
			return fmt.Errorf("waited in vain for %s", what)
		}
	}
	return nil
}

// order starts one, and later approves it and perhaps cancels it.
func (l *jobLoad) order(n int) {
	id := strconv.Itoa(n)
	start := broker.Outgoing{MessageID: id, Body: fmt.Appendf(nil, `{"Order": %d}`, n)}
	l.insist("start "+id, func() error {
		if _, err := l.b.Job(l.ctx, "in", id, ""); err == nil { // the reply was lost, and the job may have ended since
			return nil
		}
		_, err := l.b.Send(l.ctx, "in", start)
		return err
	})
	if l.sleep(4 * time.Second); n%11 != 0 {
		l.insist("signal "+id, func() error {
			_, err := l.b.SignalJob(l.ctx, "in", id, "", broker.JobSignal{Name: "approved", Key: id})
			return err
		}, broker.ErrJobStatus)
	}
	if rand.IntN(5) == 0 {
		l.sleep(300 * time.Millisecond)
		l.insist("cancel "+id, func() error {
			_, err := l.b.CancelJob(l.ctx, "in", id, "")
			return err
		}, broker.ErrJobStatus)
	}
}

// playWorkflows starts a share of the orders before each fault, and one more after the last.
func playWorkflows(t *rig.TB, s *scenario, with tools, length time.Duration, v *verdict) error {
	b := &bank{world: &world{t: t, dir: t.TempDir(), upgraded: s.upgraded}}
	url := b.startRedis(s.cluster)
	err := b.startPostgres("CREATE TABLE effects (serial bigserial, ord int, what text, version text)")
	if err == nil {
		b.module, err = os.ReadFile(with.orders)
	}
	if err == nil {
		err = b.serve(with.command, fmt.Appendf(nil, orderDefinitions, with.cache, with.orders), url)
	}
	if err != nil {
		return err
	}
	l := &jobLoad{b: b.check, ctx: t.Ctx}
	orders, rounds, started := int(length.Seconds()*ordersPerSecond), len(s.bankFaults)+1, 0
	for round := range rounds {
		for ; started < orders*(round+1)/rounds; started++ {
			n := started
			l.clients.Go(func() { l.order(n) })
		}
		if round == len(s.bankFaults) {
			break
		}
		before := b.count("SELECT count(*) FROM effects")
		if err := b.until("steps to commit", func() bool { return b.count("SELECT count(*) FROM effects") > before+orders/rounds }); err != nil {
			return err
		}
		if err := s.bankFaults[round](b); err != nil {
			return err
		}
		v.faults++
	}
	l.clients.Wait()
	return b.checkOrders(l, orders, v)
}
