package contenders

import (
	"context"
	"fmt"
	"time"

	extism "github.com/extism/go-sdk"

	"parley/bench/measure"
	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

// The workloads of the row call.
const (
	ParleyCall        = "parley-call"
	ExtismCall        = "extism-call"
	ExtismCallTimeout = "extism-call-timeout"
)

const (
	extismShare  = 0.2
	warmUpCalls  = 1000
	guestExtism  = "extism"
	extismExport = "handle"
)

// Calls returns the workloads that call a warm Go plugin without a broker.
func Calls(messages int, guests *Guests) []measure.Workload {
	work := func(name string, count int, how string, open opener) measure.Workload {
		return measure.Workload{Name: name, Kind: measure.Rate, Count: count, Open: open, Does: "one goroutine calls a Go plugin that reads its input; " + how}
	}
	return []measure.Workload{
		work(ParleyCall, messages, "with the default limits on time and memory", openParleyCalls(guests)),
		work(ExtismCall, share(messages, extismShare), "Extism's Go SDK without a timeout", openExtismCalls(guests, 0)),
		work(ExtismCallTimeout, share(messages, extismShare), "Extism's Go SDK with a timeout", openExtismCalls(guests, 30*time.Second)),
	}
}

func openParleyCalls(guests *Guests) opener {
	return func(ctx context.Context, _ string) (measure.Side, error) {
		plugin, err := guests.load(ctx, guestNoop)
		if err != nil {
			return nil, err
		}
		unit := &model.Unit{ID: 1, Messages: []broker.Message{{Kind: broker.KindApp, Body: []byte(measure.Body())}}}
		return &callLoop{unload: plugin.Close, call: func(ctx context.Context) error {
			result := plugin.Run(ctx, &host.Invocation{Queue: parleySource, Unit: unit, Attempt: 1, Now: time.Now})
			if result.Settlement.Verdict != model.VerdictCommit {
				return fmt.Errorf("an attempt did not commit: %+v", result.Settlement)
			}
			return nil
		}}, nil
	}
}

func openExtismCalls(guests *Guests, timeout time.Duration) opener {
	return func(ctx context.Context, _ string) (measure.Side, error) {
		wasm, err := guests.module(ctx, guestExtism)
		if err != nil {
			return nil, err
		}
		manifest := extism.Manifest{Wasm: []extism.Wasm{extism.WasmData{Data: wasm}}, Timeout: uint64(timeout.Milliseconds())}
		plugin, err := extism.NewPlugin(ctx, manifest, extism.PluginConfig{EnableWasi: true}, nil)
		if err != nil {
			return nil, err
		}
		body := []byte(measure.Body())
		return &callLoop{unload: plugin.Close, call: func(ctx context.Context) error {
			code, _, err := plugin.CallWithContext(ctx, extismExport, body)
			if err == nil && code != 0 {
				err = fmt.Errorf("the plugin returned %d", code)
			}
			return err
		}}, nil
	}
}

// callLoop makes one call after another.
type callLoop struct {
	call, unload func(context.Context) error
	count        int
}

// Prepare implements measure.Side.
func (l *callLoop) Prepare(ctx context.Context, n int) error {
	l.count = n
	return l.repeat(ctx, min(n, warmUpCalls))
}

// Run implements measure.Side.
func (l *callLoop) Run(ctx context.Context) error { return l.repeat(ctx, l.count) }

func (l *callLoop) repeat(ctx context.Context, n int) (err error) {
	for i := 0; i < n && err == nil; i++ {
		err = l.call(ctx)
	}
	return err
}

// Verify implements measure.Side. Run has checked each result.
func (*callLoop) Verify(context.Context) error { return nil }

// Close implements measure.Side.
func (l *callLoop) Close() error { return l.unload(context.Background()) }
