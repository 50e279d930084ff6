package postgres

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"

	"parley/host"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// unusedRunner is for tests in which no handler runs.
type unusedRunner struct{ host.Runner }

func (unusedRunner) Digest() string { return "v1" }

// startHost runs a real host on the queue work. pinned may be nil.
func (r *rig) startHost(pinned host.PinnedVersions) {
	plugin := host.PluginConfig{Name: "p", Queue: "work", Runner: unusedRunner{}, Database: r.inbox, Pinned: pinned}
	h := must(host.New(host.Config{Readers: r.b, Waker: r.b, Log: slog.New(slog.DiscardHandler), Plugins: []host.PluginConfig{plugin}}))
	ended := make(chan error)
	go func() { ended <- h.Run(r.Context()) }()
	r.Cleanup(func() { r.check(<-ended) })
}

func TestAnIdleHostRecordsThatItsQueueHasADatabase(t *testing.T) {
	tier.Slow(t)
	r := newJobRig(t, "")
	r.startHost(nil)
	c := r.redis.Client(t)
	redistest.Eventually(t, "the field inbox", func() bool { return c.HExists(t.Context(), "{shop/work}:meta", "inbox").Val() })
}

// lastHold records the last version that a host held.
type lastHold struct {
	host.PinnedVersions
	digest atomic.Value
}

func (l *lastHold) Hold(_ context.Context, digest string) error {
	l.digest.Store(digest)
	return nil
}

func TestANewHostHoldsTheVersionOfARestoredWorkflow(t *testing.T) {
	tier.Slow(t)
	r := newJobRig(t, "")
	r.start("a", "")
	written := r.redis.Written(t)
	r.step("wait", "").settle()
	r.recoverFrom(written, nil)
	var held lastHold
	r.startHost(&held)
	redistest.Eventually(t, "the hold", func() bool { return held.digest.Load() == "v1" })
}
