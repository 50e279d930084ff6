package main

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"syscall"
	"time"

	"parley/internal/testkit/redistest"
)

var crashFaults = []func(b *bank) error{
	killBankHost,
	cutCommits,
	func(b *bank) error {
		written := b.server.Written(b.t)
		b.awaitWork()
		b.server.Lose(b.t, written)
		return nil
	},
	crashPostgres,
	func(b *bank) error {
		frozen := b.hosts[rand.IntN(hostCount)]
		return errors.Join(frozen.Signal(syscall.SIGSTOP), b.after(4*time.Second, func() error { return frozen.Signal(syscall.SIGCONT) }))
	},
	killRedis,
}

func killRedis(b *bank) error {
	b.server.Kill(b.t)
	b.server.Restart(b.t)
	return nil
}

func killBankHost(b *bank) error {
	return b.hosts[rand.IntN(hostCount)].Restart(b.t.Ctx, syscall.SIGKILL)
}

func cutCommits(b *bank) error {
	b.commits.CutCommits(10)
	redistest.Eventually(b.t, "commits to be cut", func() bool { return b.commits.Uncut() == 0 })
	return nil
}

func crashPostgres(b *bank) error {
	b.postgres.Kill(b.t)
	b.postgres.Restart(b.t)
	return nil
}

// fillRedis kills a host while Redis is full. The queue must drain all the same, and new rows must stay in the outbox.
func fillRedis(b *bank) error {
	b.admin = b.server.Client(b.t)
	if err := errors.Join(b.do("CONFIG", "SET", "maxmemory", 1), killBankHost(b)); err != nil {
		return err
	}
	for range 3 { // each relay can commit one batch before it notices
		b.request()
	}
	b.awaitEmptyQueue()
	redistest.Eventually(b.t, "the queue to drain, and the report to show the rest", func() bool {
		b.rest(100 * time.Millisecond)
		in, err := b.check.Queue(b.t.Ctx, "in")
		reports, _ := b.check.Databases(b.t.Ctx)
		return err == nil && in.Counts.Total == 0 && len(reports) == 1 && reports[0].PendingReceipts > 0 && reports[0].OutboxLag > 0
	})
	return b.do("CONFIG", "SET", "maxmemory", 0)
}

// awaitEmptyQueue fails only if the backlog stops shrinking, because its size depends on the scenario's length.
func (b *bank) awaitEmptyQueue() {
	for left := int64(math.MaxInt64); left > 0; {
		redistest.Eventually(b.t, "the backlog to shrink", func() bool {
			b.rest(100 * time.Millisecond)
			in, err := b.check.Queue(b.t.Ctx, "in")
			if err != nil || in.Counts.Total >= left {
				return false
			}
			left = in.Counts.Total
			return true
		})
	}
}

// loseCommits runs a fault that must undo the latest booking, and then requests new transfers, whose receipts get the lost ordinals.
func (b *bank) loseCommits(fault func()) error {
	b.request()
	b.awaitWork()
	latest := b.sql("SELECT booking FROM booked ORDER BY xmin::text::bigint DESC LIMIT 1")
	fault()
	if b.lostCommits = true; b.count(fmt.Sprintf("SELECT count(*) FROM booked WHERE booking = '%s'", latest)) > 0 {
		return errNoFault
	}
	b.request()
	return nil
}

func promoteStandby(b *bank) error {
	standby := b.postgres.Standby(b.t)
	return b.loseCommits(func() {
		b.postgres.Kill(b.t)
		standby.Promote(b.t)
		b.commits.LeadTo(standby)
		b.postgres, b.database.OwnerURL = standby, standby.URL("postgres", b.database.Name)
	})
}

// crashWithAsyncCommit stops the WAL writer first, so that commits stay in memory. The relay's commits write them too, so it may take tries.
func crashWithAsyncCommit(b *bank) (err error) {
	b.sql("ALTER ROLE " + b.database.Name + " SET synchronous_commit = off")
	b.commits.Disconnect()
	for range 8 {
		writer, _ := os.FindProcess(b.count("SELECT pid FROM pg_stat_activity WHERE backend_type = 'walwriter'")) // never fails on Unix
		if err := writer.Signal(syscall.SIGSTOP); err != nil {
			return err
		}
		if err = b.loseCommits(func() { _ = crashPostgres(b) }); err == nil {
			break
		}
	}
	return err
}

// widenBalances changes a column's type under the hosts' prepared statements, and then requests amounts that only the new type holds.
func widenBalances(b *bank) error {
	b.sql("ALTER TABLE accounts ALTER balance TYPE bigint")
	b.scale = 10_000_000_000
	b.request()
	return nil
}
