package contenders

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"parley/bench/digest"
	"parley/bench/measure"
	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

// The workloads of the row sandbox.
const (
	DigestGoPlugin = "parley-digest-go"
	DigestTSPlugin = "parley-digest-ts"
	DigestGo       = "native-digest-go"
	DigestNode     = "native-digest-node"
)

// webhookCount is that of the example's test data, so that all sides get each webhook equally often.
const webhookCount = 273

// SandboxCost returns the workloads that run the same source in a plugin and outside the sandbox, without a broker.
func SandboxCost(_ int, guests *Guests) []measure.Workload {
	work := func(name string, passes int, where string, open opener) measure.Workload {
		does := "decodes a webhook of 12 KB, drops its URLs and encodes the rest, one at a time, " + where
		return measure.Workload{Name: name, Kind: measure.Rate, Count: passes * webhookCount, Open: open, Does: does}
	}
	return []measure.Workload{
		work(DigestGoPlugin, 1, "in a Go plugin with encoding/json", openDigestPlugin(guests, "digest")),
		work(DigestGo, 4, "in native Go", func(ctx context.Context, _ string) (measure.Side, error) {
			return loopOverWebhooks(ctx, func(_ context.Context, body []byte) error { return digest.Of(body) }, func(context.Context) error { return nil })
		}),
		work(DigestTSPlugin, 1, "in a TypeScript plugin", openDigestPlugin(guests, "digest-ts")),
		work(DigestNode, 8, "on Node", openDigestOnNode),
	}
}

func openDigestPlugin(guests *Guests, name string) opener {
	return func(ctx context.Context, _ string) (measure.Side, error) {
		plugin, err := guests.load(ctx, name)
		if err != nil {
			return nil, err
		}
		return loopOverWebhooks(ctx, func(ctx context.Context, body []byte) error {
			unit := &model.Unit{ID: 1, Messages: []broker.Message{{Kind: broker.KindApp, Body: body}}}
			result := plugin.Run(ctx, &host.Invocation{Queue: parleySource, Unit: unit, Attempt: 1, Now: time.Now})
			if result.Settlement.Verdict != model.VerdictCommit {
				return fmt.Errorf("an attempt did not commit: %s", result.Settlement.FailText)
			}
			return nil
		}, plugin.Close)
	}
}

func loopOverWebhooks(ctx context.Context, handle func(context.Context, []byte) error, unload func(context.Context) error) (measure.Side, error) {
	hooks, err := loadWebhooks(ctx)
	calls := 0
	return &callLoop{unload: unload, call: func(ctx context.Context) error {
		calls++
		return handle(ctx, hooks[calls%len(hooks)].body)
	}}, err
}

func openDigestOnNode(ctx context.Context, addr string) (measure.Side, error) {
	module, err := goList(ctx, "-m", "parley/bench")
	if err != nil {
		return nil, err
	}
	example, err := goList(ctx, triagePackage)
	return &nodeDrain{folder: filepath.Join(module, "guests/digest-ts"), addr: addr, script: "node.mjs", args: []string{filepath.Join(example, "testdata")}}, err
}
