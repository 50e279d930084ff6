package test

import (
	"fmt"
	"os/exec"
	"slices"
	"sync"
	"testing"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

func (d archiveDesk) commit(effects []model.Effect) {
	must(d.broker.Send(d.ctx, "desk", broker.Outgoing{}))
	trigger := must(d.broker.Receive(d.ctx, "desk", model.ReceiveOptions{Wait: time.Minute}))[0]
	check(must(d.broker.Settle(d.ctx, "desk", trigger.Token, model.Settlement{Unit: trigger.Unit, Effects: effects})).Err)
}

// endMany commits n conversations of three messages, and ends both sides of each.
func (d archiveDesk) endMany(n int) (handles []string) {
	var effects []model.Effect
	for range n {
		handle := must(d.broker.NewHandle("desk"))
		effects = append(effects, model.Effect{Kind: model.EffectBegin, Conversation: handle, From: "desk", To: "far"})
		for i := range 3 {
			effects = append(effects, model.Effect{Kind: model.EffectSend, Conversation: handle, Message: broker.Outgoing{Body: fmt.Appendf(nil, "%s/%d", handle, i)}})
		}
		handles, effects = append(handles, handle), append(effects, model.Effect{Kind: model.EffectEnd, Conversation: handle})
	}
	d.commit(effects)
	for n > 0 {
		var ends []model.TokenSettlement
		for _, got := range must(d.broker.Receive(d.ctx, "far", model.ReceiveOptions{Max: n, Top: 1, Wait: time.Minute})) {
			end := model.Effect{Kind: model.EffectEnd, Conversation: got.Unit.Messages[0].Conversation}
			ends = append(ends, model.TokenSettlement{Token: got.Token, Settlement: model.Settlement{Unit: got.Unit, Effects: []model.Effect{end}}})
		}
		for _, result := range must(d.broker.SettleMany(d.ctx, "far", ends)) {
			check(result.Err)
		}
		n -= len(ends)
	}
	return handles
}

func TestTheArchiveIsWholeAfterKillsAndRestarts(t *testing.T) {
	tier.Matrix(t)
	tier.NoRace(t)
	t.Parallel()
	const rounds, batches, batchSize = 5, 20, 100
	server := pgtest.Start(t)
	d := newArchiveDesk(t, server, inDatabase, redistest.Clocked())
	redis, binary, file := d.server.Client(t), must(compiled.Parley(t.Context())), fileWith(t, d.config)
	startHost := func() (kill func()) {
		host := exec.Command(binary, "serve", "-f", file, "--redis", d.server.URL(), "--namespace", d.client.Namespace())
		check(host.Start())
		kill = sync.OnceFunc(func() { _, _ = host.Process.Kill(), host.Wait() })
		t.Cleanup(kill)
		return kill
	}
	keyBytes := func() (sum int64) {
		for _, key := range must(redis.Keys(d.ctx, "{*/*}:*").Result()) {
			sum += redis.MemoryUsage(d.ctx, key, 0).Val()
		}
		return sum
	}
	var handles []string
	var peak int64
	before := keyBytes()
	for round := range rounds {
		// The lock stops a host inside its copy, so that each fault hits one.
		owner := pgtest.Connect(t, d.pg.OwnerURL)
		must(owner.Exec(d.ctx, "BEGIN; LOCK parley.archived_messages"))
		killOne, killOther := startHost(), startHost()
		for range batches / 2 {
			handles = append(handles, d.endMany(batchSize)...)
		}
		redistest.Eventually(t, "a copy under way", func() (waits bool) {
			check(owner.QueryRow(d.ctx, "SELECT EXISTS (SELECT FROM pg_locks WHERE NOT granted)").Scan(&waits))
			return waits
		})
		if peak = max(peak, keyBytes()); round%2 == 1 {
			server.Kill(t)
			server.Restart(t)
		} else {
			killOne()
			must(owner.Exec(d.ctx, "ROLLBACK"))
		}
		for range batches / 2 {
			handles = append(handles, d.endMany(batchSize)...)
		}
		killOne()
		killOther()
	}
	startHost()
	d.awaitMove()
	d.equal("conversations", len(d.list(api.ArchiveRequest{Max: 1000})), rounds*batches*batchSize)
	d.equal("rows", d.movedMessages(), 3*len(handles))
	const whole = `SELECT count(*) FROM (SELECT FROM parley.archived_messages GROUP BY handle
		HAVING string_agg(encode(body, 'escape'), ' ' ORDER BY place) = format('%1$s/0 %1$s/1 %1$s/2', handle)) c`
	d.equal("conversations with their messages in order", pgtest.Exec(t, d.pg.OwnerURL, whole), len(handles))
	for batch := range slices.Chunk(handles, batchSize) {
		d.equal("the messages", d.bodies(batch[0], 0), fmt.Sprintf("[%[1]s/0 %[1]s/1 %[1]s/2]", batch[0]))
	}
	d.server.SetClock(t, time.Hour) // a closed target lingers for 30 minutes
	redistest.Eventually(t, "Redis's memory to return", func() bool { return keyBytes() < before+64<<10 })
	t.Logf("the queues took %d bytes before, %d at most and %d after", before, peak, keyBytes())
}
