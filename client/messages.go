package client

import (
	"context"
	"errors"
	"iter"
	"sync"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/workernote"
	"parley/internal/system/sleep"
)

// Timing of Messages: the length of one long poll, and the backoff while the queue cannot be read.
const (
	pollWait       = time.Minute
	firstBackoff   = 100 * time.Millisecond
	longestBackoff = 2 * time.Second
)

// Messages receives from a queue, a subscription or a dead-letter queue, and waits whenever it is empty. The loop ends when its body breaks, ctx
// ends or c is closed.
//
// Settle each [Delivery], in the loop or in another goroutine. Until then its lock is renewed, and later messages of its session or conversation group
// wait. Nothing is prefetched. If the body breaks or returns before settling the current delivery, that message is released without counting a
// failure; if it panics, the message is abandoned. Renewal ends with the loop, so earlier deliveries must be settled before their locks expire.
//
// On a job queue, use [Delivery.Context] to learn of a cancellation, [Delivery.Progress] and [Delivery.CompleteWithResult].
//
// While Redis is unreachable or full, or the queue is disabled, Messages retries and warns through [Options].Logger. Any other error, such as
// [broker.ErrUnknownEntity] for a deleted queue, is yielded with a nil Delivery and ends the loop.
func (c *Client) Messages(ctx context.Context, queue string) iter.Seq2[*Delivery, error] {
	return func(yield func(*Delivery, error) bool) {
		// Renewal outlives ctx, because the body may still be finishing its message.
		renewing, stopRenewing := context.WithCancel(context.WithoutCancel(ctx))
		r := &receiver{client: c, request: api.ReceiveRequest{Path: queue, Wait: pollWait, Process: workernote.ThisProcess}}
		defer r.renewals.Wait()
		defer stopRenewing()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(c.closed, cancel)()
		for {
			received, err := r.next(ctx)
			if err != nil {
				if ctx.Err() == nil && c.closed.Err() == nil {
					yield(nil, err)
				}
				return
			}
			if !r.deliver(ctx, renewing, received, yield) {
				return
			}
		}
	}
}

// receiver is one loop over Messages.
type receiver struct {
	client   *Client
	request  api.ReceiveRequest
	renewals sync.WaitGroup
}

// next waits for one message, through errors that may pass.
func (r *receiver) next(ctx context.Context) (model.Delivery, error) {
	for backoff := firstBackoff; ctx.Err() == nil; {
		received, err := r.client.receive(ctx, r.request)
		switch {
		case len(received) > 0:
			return received[0], nil
		case err == nil || ctx.Err() != nil:
			backoff = firstBackoff
		case errors.Is(err, broker.ErrNoSession) && !r.request.NextSession:
			r.request.NextSession = true // the queue has requires_session
		case errors.Is(err, broker.ErrUnreachable), errors.Is(err, broker.ErrQuota), errors.Is(err, broker.ErrQueueDisabled):
			if log := r.client.options.Logger; log != nil && backoff == firstBackoff {
				log.WarnContext(ctx, "cannot receive; retrying", "queue", r.request.Path, "error", err)
			}
			sleep.For(ctx, backoff)
			backoff = min(2*backoff, longestBackoff)
		default:
			return model.Delivery{}, err
		}
	}
	return model.Delivery{}, ctx.Err()
}

// deliver runs the loop's body, and reports whether the loop goes on.
func (r *receiver) deliver(loop, renewing context.Context, received model.Delivery, yield func(*Delivery, error) bool) (more bool) {
	ctx, stop := context.WithCancel(renewing)
	l := &lock{client: r.client, path: r.request.Path, token: received.Token, isJob: received.Unit.Messages[0].IsJob()}
	traced, _ := r.client.beginAttempt(loop, l.path, received)
	l.work, l.interrupt = context.WithCancelCause(traced)
	l.stopRenewing = func() { stop(); l.interrupt(nil) }
	if l.isJob {
		r.renewals.Go(func() { l.beat(ctx) })
	}
	r.renewals.Go(func() {
		defer l.stopRenewing()
		l.keep(ctx)
	})
	d := newDelivery(l.path, &received.Unit.Messages[0])
	d.lock = l

	// A panic counts as a failure, or a poison message would crash every consumer for ever.
	unsettled := api.Settlement{Action: api.ActionAbandon, Description: "its receiver panicked"}
	defer func() {
		if !more && !l.settling.Load() {
			_ = l.settle(ctx, unsettled) // if this fails, the lock expires
		}
	}()
	more = yield(d, nil)
	unsettled = api.Settlement{Action: api.ActionRelease}
	return more
}

// Browse yields the messages of a queue, a subscription or a dead-letter queue in sequence order, whatever their state, and ends after the last one
// or an error. It locks nothing and counts no delivery, so its deliveries cannot be settled.
func (c *Client) Browse(ctx context.Context, queue string) iter.Seq2[*Delivery, error] {
	return func(yield func(*Delivery, error) bool) {
		read := func(from int64, n int, visit func(*broker.Message) bool) error {
			return c.broker.PeekEach(ctx, queue, from, n, visit)
		}
		more := true
		err := scan(0, peekBatch, read, func(m *broker.Message) bool {
			more = yield(newDelivery(queue, m), nil)
			return more
		})
		if err != nil && more {
			yield(nil, err)
		}
	}
}
