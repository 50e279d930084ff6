package native

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync/atomic"
	"time"

	"parley/broker"
	"parley/host"
)

// Defaults of Options, the same as for a WebAssembly plugin.
const (
	DefaultTimeout     = 30 * time.Second
	DefaultEffects     = 1000
	DefaultEffectBytes = 4 << 20
)

// Digest stands for the module of every native handler in heartbeats, spans and message histories: the SHA-256 of "native".
const Digest = "bef32d2c315a289576f2a6828d27edb16bb316a4d85c271f2d794045f3ea668d"

// gracePeriod is how long a handler may take to return after its context ended. Then its goroutine is abandoned.
const gracePeriod = 100 * time.Millisecond

// maxAbandoned bounds the goroutines that a stuck handler can leak. At the bound, its messages wait without counting attempts.
const maxAbandoned = 100

// Options configures a Runner. The zero value of each field is its default.
type Options struct {
	Name        string        // of the handler, for logs
	Timeout     time.Duration // of one attempt
	Effects     int           // that one attempt may stage
	EffectBytes int           // of bodies, properties and state values that one attempt may stage
	Log         *slog.Logger  // gets panics, and is the base of Message.Logger; nil: slog.Default()
}

// Runner runs one Handler. It implements host.Runner.
type Runner struct {
	handler   Handler
	opts      Options
	abandoned atomic.Int32 // goroutines that outlived their attempt and still run
}

var _ host.Runner = (*Runner)(nil)

// New returns a Runner for h.
func New(h Handler, o Options) (*Runner, error) {
	if f, isFunc := h.(HandlerFunc); h == nil || isFunc && f == nil {
		return nil, errors.New("the handler is nil")
	}
	if o.Timeout < 0 || o.Effects < 0 || o.EffectBytes < 0 {
		return nil, errors.New("the timeout and the effect limits must not be negative")
	}
	o.Timeout, o.Effects, o.EffectBytes = cmp.Or(o.Timeout, DefaultTimeout), cmp.Or(o.Effects, DefaultEffects), cmp.Or(o.EffectBytes, DefaultEffectBytes)
	o.Log = cmp.Or(o.Log, slog.Default())
	return &Runner{handler: h, opts: o}, nil
}

// Digest implements host.Runner.
func (*Runner) Digest() string { return Digest }

// Close implements host.Runner. There is nothing to free.
func (*Runner) Close(context.Context) error { return nil }

// Run implements host.Runner. If the unit has several messages, the handler is called for each in turn, in one transaction.
func (r *Runner) Run(ctx context.Context, inv *host.Invocation) (res host.Result) {
	res.Settlement = broker.Settlement{Unit: inv.Unit, Verdict: broker.VerdictRelease}
	if ctx.Err() != nil {
		return res
	}
	if r.abandoned.Load() >= maxAbandoned {
		res.Fault = fmt.Errorf("%w: %d earlier attempts ignored their context and are still running", host.ErrNotStarted, maxAbandoned)
		return res
	}
	start := time.Now()
	limited, cancel := context.WithDeadline(ctx, start.Add(r.opts.Timeout))
	a := newAttempt(limited, &r.opts, inv)
	// A goroutine of its own lets the host outlive a handler that hangs or calls runtime.Goexit.
	returned := make(chan error, 1)
	go r.invoke(a, returned)
	err := r.await(a, returned)
	timedOut := errors.Is(limited.Err(), context.DeadlineExceeded)
	a.finish()
	cancel()
	res.Elapsed = time.Since(start)
	if err == nil && a.failure == nil {
		res.Settlement.Verdict, res.Settlement.Effects = broker.VerdictCommit, a.effects
	} else {
		r.fail(&res, a, err, ctx.Err() != nil, timedOut)
	}
	return res
}

// invoke calls the handler and sends exactly one result.
func (r *Runner) invoke(a *attempt, returned chan<- error) {
	var err error = &crash{text: "the handler called runtime.Goexit"}
	defer func() {
		if value := recover(); value != nil {
			err = &crash{fmt.Sprintf("panic: %v", value), string(debug.Stack())}
		}
		returned <- err
	}()
	err = r.handleAll(a)
}

func (r *Runner) handleAll(a *attempt) error {
	for i := range a.messages {
		if err := r.handler.Handle(a.ctx, &a.messages[i]); err != nil {
			return classify(err) // here, because the methods of the handler's error can panic too
		}
	}
	return nil
}

// errAbandoned stands for the result of a handler that did not return in time.
var errAbandoned = errors.New("the handler ignored its context and is still running")

// await returns the handler's result, or errAbandoned.
func (r *Runner) await(a *attempt, returned <-chan error) error {
	select {
	case err := <-returned:
		return err
	case <-a.ctx.Done():
	}
	grace := time.NewTimer(gracePeriod)
	defer grace.Stop()
	select {
	case err := <-returned:
		return err
	case <-grace.C:
	}
	r.abandoned.Add(1)
	go func() {
		<-returned
		r.abandoned.Add(-1)
	}()
	return errAbandoned
}
