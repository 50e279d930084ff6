package client

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model/joboutput"
	"parley/internal/system/sleep"
)

// settleGrace is how long a settlement may take after its context has ended.
const settleGrace = 10 * time.Second

// soonestRenewal is under a third of the shortest lock_duration. A message that is settled sooner costs no extra call.
const soonestRenewal = 300 * time.Millisecond

// lock is the peek-lock of one Delivery.
type lock struct {
	client       *Client
	path, token  string
	stopRenewing context.CancelFunc
	settling     atomic.Bool // settle has been called

	work      context.Context // of Delivery.Context
	interrupt context.CancelCauseFunc

	isJob     bool
	progress  atomic.Pointer[[]byte] // nil: it is stored
	reporting sync.Mutex             // keeps older progress from overtaking newer

	writing sync.Mutex        // guards output
	output  *joboutput.Writer // nil before the first chunk
}

// interruptFor ends the work if err says that it is in vain, and reports whether it does.
func (l *lock) interruptFor(err error) bool {
	ends := endsWork(err)
	if ends && !l.settling.Load() { // a settled message has no lock either
		l.interrupt(err)
	}
	return ends
}

// settle stops the renewal even if it fails: most callers only log the error, and the message must then come back.
func (l *lock) settle(ctx context.Context, s api.Settlement) error {
	l.settling.Store(true)
	defer l.stopRenewing()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), settleGrace)
	defer cancel()
	if l.isJob {
		_ = l.storeProgress(ctx, false) // the settlement meets the same error
		if err := l.closeOutput(ctx); err != nil && s.Action == api.ActionComplete {
			return err
		}
	}
	_, err := l.client.Settle(ctx, api.SettleRequest{Path: l.path, LockToken: l.token, Settlement: s})
	return err
}

// keep renews the lock until ctx ends or the lock is lost. That of a cancelled job keeps its id taken while the work winds down.
func (l *lock) keep(ctx context.Context) {
	for wait := soonestRenewal; sleep.For(ctx, wait); {
		left, err := l.renew(ctx)
		if errors.Is(err, broker.ErrJobCancelled) {
			l.interruptFor(err)
			continue
		}
		if l.interruptFor(err) || errors.Is(err, broker.ErrUnknownEntity) || l.client.closed.Err() != nil {
			return
		}
		wait = max(soonestRenewal, left/3)
	}
}

// renew returns how long the lock now lasts. It asks for Redis's time, because this machine's clock may differ.
func (l *lock) renew(ctx context.Context) (time.Duration, error) {
	until, err := l.client.broker.Renew(ctx, l.path, l.token)
	if err != nil {
		return 0, err
	}
	now, err := l.client.QueueTime(ctx, l.path)
	if err != nil {
		return 0, err
	}
	return until.Sub(now), nil
}
