package contenders

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"parley/bench/measure"
	"parley/broker"
	"parley/host"
)

// parleyTriage is a host whose plugin sorts webhooks.
type parleyTriage struct {
	*parley
	hooks        []received
	sorted, dead int
}

// openParleyTriage opens a host with a plugin that does what the example github-triage does.
func openParleyTriage(guests *Guests, plugin string) func(context.Context, string) (measure.Side, error) {
	return func(ctx context.Context, addr string) (measure.Side, error) {
		hooks, err := loadWebhooks(ctx)
		if err != nil {
			return nil, err
		}
		p, runner, err := openWith(ctx, addr, guests, plugin)
		if err != nil {
			return nil, err
		}
		p.level = slog.LevelError // one message in seven is a dead letter, on purpose
		p.activate(parleySource, runner, host.DefaultMaxReaders)
		return &parleyTriage{parley: p, hooks: hooks}, nil
	}
}

// Prepare sends the webhooks in turn while the host does not run.
func (t *parleyTriage) Prepare(ctx context.Context, n int) (err error) {
	t.want = n
	if t.sorted, t.dead, err = countSorted(t.hooks, n); err != nil {
		return err
	}
	if err := t.define(ctx, false, parleySource, triageTarget); err != nil {
		return err
	}
	return t.sendEach(ctx, n, largeFill, func(i int) broker.Outgoing {
		hook := t.hooks[i%len(t.hooks)]
		return broker.Outgoing{Type: triageType, Body: hook.body, Properties: map[string]string{triageEvent: hook.event}}
	})
}

// Run starts the host, and ends when it has counted the last commit or dead letter.
func (t *parleyTriage) Run(ctx context.Context) error {
	if err := t.start(); err != nil {
		return err
	}
	return measure.Until(ctx, drainPoll, func() error {
		committed, dead, err := t.outcomes()
		if err == nil && committed+dead < t.want {
			err = fmt.Errorf("%d of %d messages are handled", committed+dead, t.want)
		}
		return err
	})
}

// Verify fails unless each message was sorted or dead-lettered, in one attempt.
func (t *parleyTriage) Verify(ctx context.Context) error {
	if err := t.halt(); err != nil {
		return err
	}
	if committed, dead, err := t.outcomes(); err != nil || committed != t.sorted || dead != t.dead {
		return errors.Join(err, fmt.Errorf("%d attempts committed and %d dead-lettered, want %d and %d", committed, dead, t.sorted, t.dead))
	}
	left := broker.Counts{DeadLetter: int64(t.dead), Total: int64(t.dead)}
	return errors.Join(t.counts(ctx, parleySource, left), t.holds(ctx, triageTarget, t.sorted, 0), t.audit(ctx))
}

func parleyTriageWorkload(messages int, guests *Guests) measure.Workload {
	return measure.Workload{
		Name: ParleyTriage, Kind: measure.Rate, Count: share(messages, parleyTriageShare), Open: openParleyTriage(guests, guestTriage),
		Does: "webhooks of GitHub (273 bodies in turn, 12 KB on average), the example plugin github-triage: decodes three fields, sends them to a second queue " +
			"in the same transaction; one without a repository is dead-lettered; until the last of them is acknowledged",
	}
}
