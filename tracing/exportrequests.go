package tracing

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

// The requests that may be in flight. One counts again for each requestBytes that it has, which bounds their memory.
const (
	maxSpanRequests = 32
	maxLogRequests  = 8
	requestBytes    = 1 << 20
)

// The backoff between the tries of a request.
const (
	firstBackoff = 250 * time.Millisecond
	maxBackoff   = 5 * time.Second
	maxRetryTime = time.Hour // so that requests which can never succeed do not block a signal for good
	maxTimeouts  = 2         // each may have left a copy with a slow collector
)

// exportRequests runs the requests of one signal concurrently, and retries them. OpenTelemetry's clients would give up after one timeout, and at once if
// the connection is refused.
type exportRequests struct {
	t        *Pipeline
	what     string // for the log
	to       *endpoint
	timeout  time.Duration // of one try
	retryFor time.Duration

	slots      chan struct{}
	running    sync.WaitGroup
	pause      signalPause
	retrying   atomic.Int32
	failing    atomic.Bool // the latest try has failed
	probing    atomic.Bool
	probeAfter time.Duration
	lines      trouble
}

func (t *Pipeline) newRequests(what string, to *endpoint, most int, timeout time.Duration) *exportRequests {
	return &exportRequests{
		t: t, what: what, to: to, timeout: timeout, retryFor: maxRetryTime, probeAfter: probeInterval, slots: make(chan struct{}, most), lines: trouble{log: t.opt.Log},
	}
}

// start waits for room, and then calls send in the background. Only one goroutine may call start and wait.
func (r *exportRequests) start(bytes int, send func()) {
	slots := min(1+bytes/requestBytes, cap(r.slots))
	for range slots {
		r.slots <- struct{}{}
	}
	r.running.Go(func() {
		send()
		for range slots {
			<-r.slots
		}
	})
}

// minSplitBytes bounds the number of requests to a receiver that rejects every size.
const minSplitBytes = 16 << 10

// sendSplitting sends a batch, or its halves if it is too large for the receiver. done gets the final result of each part.
func (p *pipe[T]) sendSplitting(batch []T, send func(context.Context, []T) error, done func(items int, err error)) {
	p.splitting(batch, func(part []T) error {
		return p.requests.retry(func(ctx context.Context) error { return send(ctx, part) })
	}, done)
}

// splitting is sendSplitting without retries.
func (p *pipe[T]) splitting(batch []T, send func([]T) error, done func(items int, err error)) {
	err := send(batch)
	if half := len(batch) / 2; half > 0 && failureOf(err).isTooLarge && p.sizeOfAll(batch) > minSplitBytes {
		p.splitting(batch[:half], send, done)
		p.splitting(batch[half:], send, done)
		return
	}
	done(len(batch), err)
}

func (p *pipe[T]) sizeOfAll(batch []T) (bytes int) {
	for _, item := range batch {
		bytes += p.size(item)
	}
	return bytes
}

// wait returns when no request is in flight. r may be nil.
func (r *exportRequests) wait() {
	if r != nil {
		r.running.Wait()
	}
}

// retry makes one last try at a shutdown, which an absent collector should not delay.
func (r *exportRequests) retry(send func(context.Context) error) error {
	deadline, timeouts := time.Now().Add(r.retryFor), 0
	for pause := firstBackoff; ; pause = min(2*pause, maxBackoff) {
		err := r.try(r.t.life, send)
		failure := failureOf(err)
		if failure.timedOut {
			timeouts++
		}
		if !failure.isTemporary || failure.retryAfter >= time.Until(deadline) || timeouts == maxTimeouts {
			return err
		}
		if pause == firstBackoff {
			r.retrying.Add(1)
			defer r.retrying.Add(-1)
		}
		r.lines.export(r.t.life, r.what+" could not be exported yet and will be retried", err, r.to)
		select {
		case <-time.After(max(failure.retryAfter, pause/2) + rand.N(pause/2)):
		case <-r.t.stop:
			return r.try(r.t.life, send)
		}
	}
}

func (r *exportRequests) try(ctx context.Context, send func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	err := r.pause.export(ctx, r.t.stop, send)
	failure := failureOf(err)
	r.failing.Store(err != nil && !failure.isPartial && !failure.isTooLarge)
	return err
}

// signalPause stops all requests of a signal for as long as its collector has asked.
type signalPause struct{ until atomic.Pointer[time.Time] }

var errPaused = errors.New("the collector has asked for a pause")

// export is exportOnce, but fails at once during a pause. After stop is closed there is no later chance, so it tries anyway.
func (p *signalPause) export(ctx context.Context, stop <-chan struct{}, send func(context.Context) error) error {
	if until := p.until.Load(); until != nil && time.Now().Before(*until) {
		select {
		case <-stop:
		default:
			return &exportError{error: errPaused, isTemporary: true, retryAfter: time.Until(*until)}
		}
	}
	err := exportOnce(ctx, send)
	if asked := failureOf(err).retryAfter; asked > 0 {
		p.until.Store(new(time.Now().Add(min(asked, maxRetryTime))))
	}
	return err
}

const probeInterval = 15 * time.Second

// probeWhileFailing repeats an empty request in the background after a rejection, so that a quiet host learns of the repair.
func (r *exportRequests) probeWhileFailing(sendEmpty func(context.Context) error) {
	if !r.failing.Load() || r.probing.Swap(true) {
		return
	}
	go func() {
		defer r.probing.Store(false)
		for r.failing.Load() {
			select {
			case <-time.After(r.probeAfter):
				_ = r.try(r.t.life, sendEmpty) // it sets failing
			case <-r.t.stop:
				return
			}
		}
	}()
}
