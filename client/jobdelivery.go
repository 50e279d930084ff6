package client

import (
	"context"
	"errors"
	"slices"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/convert"
	"parley/internal/system/sleep"
)

// jobHeartbeat is how often the holder of a job asks whether it was cancelled. Every second heartbeat may carry progress.
const jobHeartbeat = 500 * time.Millisecond

// Context returns a context for the work on d. It ends with the context of Messages, and when d is settled. It also ends when the lock is lost or
// d's job is cancelled, with [broker.ErrLockLost] or [broker.ErrJobCancelled] as its [context.Cause]. Abandon a cancelled job, so that it ends at
// once; that counts no failure.
func (d *Delivery) Context() context.Context {
	if d.lock == nil {
		return context.Background()
	}
	return d.lock.work
}

// CompleteWithResult is Complete for a job, and stores its result. If the job was cancelled, it ends as cancelled, and the error is
// [broker.ErrJobCancelled].
func (d *Delivery) CompleteWithResult(ctx context.Context, result []byte) error {
	return d.settle(ctx, api.Settlement{Action: api.ActionComplete, Result: append([]byte{}, result...)})
}

// Progress reports how far d's job is, in at most 1 KiB, such as JSON. It never blocks: the latest is stored once a second, and when d is settled.
// Once the job is known to be cancelled it returns [broker.ErrJobCancelled].
func (d *Delivery) Progress(progress []byte) error {
	if d.lock == nil || !d.lock.isJob {
		return broker.ErrNotJobQueue.With("message %d of %q is not a job that Messages has locked, so it has no progress", d.SequenceNumber, d.Queue)
	}
	if err := model.CheckJobProgress(progress); err != nil {
		return err
	}
	if d.lock.settling.Load() {
		return broker.ErrLockLost
	}
	d.lock.progress.Store(new(append([]byte{}, progress...)))
	if cause := context.Cause(d.lock.work); endsWork(cause) {
		return cause
	}
	return nil
}

// RenewWithProgress is Renew for a job, and stores its progress. Both return [broker.ErrJobCancelled] once the job is cancelled, and still renew
// the lock, for up to [model.MaxCancelledLock].
func (c *Client) RenewWithProgress(ctx context.Context, queue, lockToken string, progress []byte) (api.Settled, error) {
	if err := c.reportJob(ctx, queue, lockToken, append([]byte{}, progress...)); err != nil && !errors.Is(err, broker.ErrJobCancelled) {
		return api.Settled{}, err
	}
	return c.Renew(ctx, queue, lockToken)
}

func (c *Client) reportJob(ctx context.Context, queue, lockToken string, progress []byte) error {
	answers, err := c.broker.ReportJobs(ctx, queue, []model.JobReport{{Token: lockToken, Progress: progress}})
	if err != nil {
		return err
	}
	return answers[0]
}

// endsWork reports whether err means that the holder of a lock can no longer complete its message.
func endsWork(err error) bool {
	return errors.Is(err, broker.ErrLockLost) || errors.Is(err, broker.ErrJobCancelled)
}

// beat stores the job's progress and listens for its cancellation, until ctx ends.
func (l *lock) beat(ctx context.Context) {
	for n := 0; sleep.For(ctx, jobHeartbeat); n++ {
		var err error
		if n%2 == 0 {
			err = l.storeProgress(ctx, true)
		} else {
			err = l.client.reportJob(ctx, l.path, l.token, nil)
		}
		if l.interruptFor(err) {
			return
		}
	}
}

// storeProgress stores progress that is not stored yet. Without any, it calls Redis only if always is set.
func (l *lock) storeProgress(ctx context.Context, always bool) error {
	l.reporting.Lock()
	defer l.reporting.Unlock()
	var progress []byte
	latest := l.progress.Load()
	if latest != nil {
		progress = *latest
	} else if !always {
		return nil
	}
	err := l.client.reportJob(ctx, l.path, l.token, progress)
	if err == nil {
		l.progress.CompareAndSwap(latest, nil)
	}
	return err
}

// receiveUncancelled is the broker's Receive, except that it releases jobs that are being cancelled instead of returning them, which ends them.
func (c *Client) receiveUncancelled(ctx context.Context, path string, opt model.ReceiveOptions) ([]model.Delivery, error) {
	for deadline := time.Now().Add(opt.Wait); ; opt.Wait = max(0, time.Until(deadline)) {
		deliveries, err := c.broker.Receive(ctx, path, opt)
		var cancelled []model.Delivery
		deliveries = slices.DeleteFunc(deliveries, func(d model.Delivery) bool {
			m := &d.Unit.Messages[0]
			is := m.IsJob() && m.Properties[model.PropertyCancelled] != ""
			if is {
				cancelled = append(cancelled, d)
			}
			return is
		})
		if len(cancelled) == 0 {
			return deliveries, err
		}
		c.release(ctx, path, cancelled)
		if len(deliveries) > 0 || err != nil {
			return deliveries, err
		}
	}
}

// release returns deliveries to their queue, even if ctx has ended. If that fails, their locks expire.
func (c *Client) release(ctx context.Context, path string, deliveries []model.Delivery) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), settleGrace)
	defer cancel()
	_, _ = c.settleTokens(ctx, path, convert.All(deliveries, releaseOf))
}

func releaseOf(d *model.Delivery) model.TokenSettlement {
	return model.TokenSettlement{Token: d.Token, Settlement: model.Settlement{Unit: d.Unit, Verdict: model.VerdictRelease}}
}
