package cli

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/redistest"
)

type deploymentStore = broker.Deployments

// withholding is a store that does not hand out one module for a while.
type withholding struct {
	deploymentStore
	digest string
	over   atomic.Bool
}

func (w *withholding) Module(ctx context.Context, digest string) ([]byte, error) {
	if digest == w.digest && !w.over.Load() {
		return nil, broker.ErrUnreachable.With("no answer")
	}
	return w.deploymentStore.Module(ctx, digest)
}

// TestAModuleThatCannotBeHadHoldsUpNoOther: its plugin goes on with what it has, counted as no refusal, and gets it later.
func TestAModuleThatCannotBeHadHoldsUpNoOther(t *testing.T) {
	ctx, end := context.WithCancel(t.Context())
	b, err := redisbroker.OpenEmbedded(ctx, redisbroker.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = b.Close() }()
	source, next := handlerModule(1, "parley_handle"), map[string][]byte{}
	vs := &versions{log: slog.New(slog.DiscardHandler), modules: newModuleStore(""), queues: map[string]*version{}, changed: make(chan struct{}, 1)}
	cfg := host.Config{Readers: b, Waker: b, Log: vs.log}
	store := &withholding{deploymentStore: b}
	for _, name := range []string{"a", "b"} {
		plugin, err := guest.Load(ctx, source, guest.Options{Name: name})
		if err != nil {
			t.Fatal(err)
		}
		cfg.Plugins = append(cfg.Plugins, host.PluginConfig{Name: name, Queue: name, Runner: plugin})
		options := func([]byte) (guest.Options, error) { return guest.Options{Name: name}, nil }
		vs.add(cfg.Plugins[len(cfg.Plugins)-1], options, broker.DeployedVersion{Digest: vs.modules.keep(source)}, plugin)
		next[name] = variant(source, name)
		digest, err := b.StoreModule(ctx, next[name])
		if err == nil {
			was := broker.Deployment{Plugin: name}
			_, err = b.ChangeDeployment(ctx, was, was.Deploy(broker.DeployedVersion{Digest: digest}))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	store.digest = sha256Of(next["a"])
	vs.store = store
	if _, err := vs.open(cfg); err != nil {
		t.Fatal(err)
	}
	runs := func() string {
		var all []string
		for _, m := range vs.host.Monitors() {
			all = append(all, fmt.Sprint(m.Digest == sha256Of(next[m.Plugin])))
		}
		return fmt.Sprint(all)
	}
	followed := make(chan struct{})
	go func() {
		defer close(followed)
		vs.follow(ctx, func() {})
	}()
	redistest.Eventually(t, "the other plugin to switch", func() bool { return runs() == "[false true]" })
	report := broker.MonitorReport{Queue: "a"}
	if vs.report(&report); report.Refused != "" {
		t.Errorf("a module that cannot be had for now is refused: %+v", report)
	}
	store.over.Store(true)
	redistest.Eventually(t, "both to switch", func() bool { return runs() == "[true true]" })
	end()
	<-followed
	vs.close(context.Background())
}
