package tracing

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/url"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"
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
)

// exportRequests runs the requests of one signal concurrently, and retries them. OpenTelemetry's clients would give up after one timeout, and at once if
// the connection is refused.
type exportRequests struct {
	t        *Telemetry
	what     string // for the log
	to       *endpoint
	timeout  time.Duration // of one try
	retryFor time.Duration

	slots      chan struct{}
	running    sync.WaitGroup
	retrying   atomic.Int32
	failing    atomic.Bool // the latest try has failed
	probing    atomic.Bool
	probeAfter time.Duration
	lines      trouble
}

func (t *Telemetry) newRequests(what string, to *endpoint, most int, timeout time.Duration) *exportRequests {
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
	err := p.requests.retry(func(ctx context.Context) error { return send(ctx, batch) })
	if half := len(batch) / 2; half > 0 && isTooLarge(err) && p.sizeOfAll(batch) > minSplitBytes {
		p.sendSplitting(batch[:half], send, done)
		p.sendSplitting(batch[half:], send, done)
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

// isTooLarge reads the text, because the HTTP clients have no type for 413, and gRPC has the same code for an exhausted quota.
func isTooLarge(err error) bool {
	if err == nil || partial.MatchString(err.Error()) {
		return false
	}
	text := err.Error()
	return strings.Contains(text, ": 413 ") || status.Code(err) == codes.ResourceExhausted && strings.Contains(text, "large")
}

// wait returns when no request is in flight. r may be nil.
func (r *exportRequests) wait() {
	if r != nil {
		r.running.Wait()
	}
}

// retry makes one last try at a shutdown, which an absent collector should not delay.
func (r *exportRequests) retry(send func(context.Context) error) error {
	deadline := time.Now().Add(r.retryFor)
	for pause := firstBackoff; ; pause = min(2*pause, maxBackoff) {
		err := r.try(send)
		asked, isTemporary := retryAfter(err)
		if !isTemporary || asked >= time.Until(deadline) {
			return err
		}
		if pause == firstBackoff {
			r.retrying.Add(1)
			defer r.retrying.Add(-1)
		}
		r.lines.export(r.t.life, r.what+" could not be exported yet and will be retried", err, r.to)
		select {
		case <-time.After(max(asked, pause/2) + rand.N(pause/2)):
		case <-r.t.stop:
			return r.try(send)
		}
	}
}

func (r *exportRequests) try(send func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(r.t.life, r.timeout)
	defer cancel()
	err := send(ctx)
	r.failing.Store(err != nil && !partial.MatchString(err.Error()) && !isTooLarge(err))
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
				_ = r.try(sendEmpty) // it sets failing
			case <-r.t.stop:
				return
			}
		}
	}()
}

// retryAfter reports whether OTLP says to retry after err, and how long the collector has asked to wait.
func retryAfter(err error) (asked time.Duration, isTemporary bool) {
	answer, isGRPC := status.FromError(err)
	if !isGRPC {
		_, hasNoResponse := errors.AsType[*url.Error](err)
		asked, isTemporary = retryAfterHTTP(err)
		return asked, isTemporary || hasNoResponse
	}
	hasAsked := false
	for _, detail := range answer.Details() {
		if info, ok := detail.(interface{ GetRetryDelay() *durationpb.Duration }); ok {
			asked, hasAsked = max(info.GetRetryDelay().AsDuration(), 0), true
		}
	}
	switch answer.Code() {
	case codes.Canceled, codes.DeadlineExceeded, codes.Aborted, codes.OutOfRange, codes.Unavailable, codes.DataLoss:
		return asked, true
	}
	return asked, answer.Code() == codes.ResourceExhausted && hasAsked
}

// retryAfterHTTP looks for the HTTP clients' error for 429, 502, 503 and 504. Its type is not exported, so a test holds this to the library.
func retryAfterHTTP(err error) (asked time.Duration, found bool) {
	if v := reflect.ValueOf(err); v.Kind() == reflect.Struct && v.Type().Name() == "retryableError" {
		if throttle := v.FieldByName("throttle"); throttle.CanInt() {
			asked = time.Duration(throttle.Int())
		}
		return asked, true
	}
	switch outer := err.(type) {
	case interface{ Unwrap() error }:
		return retryAfterHTTP(outer.Unwrap())
	case interface{ Unwrap() []error }:
		for _, inner := range outer.Unwrap() {
			if asked, found = retryAfterHTTP(inner); found {
				break
			}
		}
	}
	return asked, found
}

// reconnectSoon replaces gRPC's backoff between connections, which grows to two minutes.
func reconnectSoon() grpc.DialOption {
	pauses := backoff.DefaultConfig
	pauses.BaseDelay, pauses.MaxDelay = firstBackoff, maxBackoff
	return grpc.WithConnectParams(grpc.ConnectParams{Backoff: pauses, MinConnectTimeout: 20 * time.Second})
}
