package deploy

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/runner/native"
	"parley/internal/testkit/redistest"
)

// withholding is a store that does not hand out one module for a while.
type withholding struct {
	Store
	digest string
	over   atomic.Bool
}

func (w *withholding) Module(ctx context.Context, digest string) ([]byte, error) {
	if digest == w.digest && !w.over.Load() {
		return nil, broker.ErrUnreachable.With("no answer")
	}
	return w.Store.Module(ctx, digest)
}

// handlerModule returns the smallest module that commits, with a custom section that makes it a version of its own.
func handlerModule(version string) []byte {
	const module = "\x00asm\x01\x00\x00\x00\x01\x05\x01\x60\x00\x01\x7f\x03\x02\x01\x00\x05\x03\x01\x00\x01" +
		"\x07\x1a\x02\x06memory\x02\x00\x0dparley_handle\x00\x00\x0a\x06\x01\x04\x00\x41\x00\x0b"
	return append(append([]byte(module), 0, byte(len(version)+1), byte(len(version))), version...)
}

// manage runs a Manager with the modules "a" and "b" and the native handler "n", each on a queue of its name.
func manage(t *testing.T, b *redisbroker.Broker, store Store, provided ...func(*guest.Options)) *Manager {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "m.wasm"), handlerModule("source"), 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := config.Parse(filepath.Join(dir, "f.yaml"), []byte("host: {cache: cache}\nplugins: [{name: a, queue: a, source: m.wasm}, {name: b, queue: b, source: m.wasm}]"))
	if err != nil {
		t.Fatal(err)
	}
	mgr := NewManager(Options{File: f, Log: slog.New(slog.DiscardHandler), Provide: func(int) (func(*guest.Options), error) { return append(provided, func(*guest.Options) {})[0], nil }})
	handler, err := native.New(native.HandlerFunc(func(context.Context, *native.Message) error { return nil }), native.Options{})
	if err == nil {
		err = mgr.Load(t.Context())
	}
	if err == nil {
		err = mgr.Start(t.Context(), store)
	}
	if err == nil {
		_, err = mgr.NewHost(host.Config{Readers: b, Waker: b, Log: mgr.Log, Plugins: []host.PluginConfig{{Name: "n", Queue: "n", Runner: handler}}})
	}
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		mgr.Run(t.Context(), func() {})
	}()
	t.Cleanup(func() {
		<-ended
		mgr.Close(context.Background())
	})
	return mgr
}

func embedded(t *testing.T) *redisbroker.Broker {
	t.Helper()
	b, err := redisbroker.OpenEmbedded(t.Context(), redisbroker.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close() })
	return b
}

// deploy deploys handlerModule(plugin). It retries, because the host may be registering its source.
func deploy(t *testing.T, b *redisbroker.Broker, plugin string) {
	t.Helper()
	digest, err := b.StoreModule(t.Context(), handlerModule(plugin))
	if err != nil {
		t.Fatal(err)
	}
	redistest.Eventually(t, "the deployment", func() bool {
		was, _ := b.Deployment(t.Context(), plugin)
		_, err := b.ChangeDeployment(t.Context(), was, was.Deploy(model.DeployedVersion{Digest: digest}))
		return err == nil
	})
}

func rejection(mgr *Manager, queue string) string {
	report := model.MonitorReport{Queue: queue}
	mgr.report(&report)
	return report.Refusal
}

func TestAnUnavailableModuleBlocksNoOtherPlugin(t *testing.T) {
	b := embedded(t)
	store := &withholding{Store: b, digest: Digest(handlerModule("a"))}
	deploy(t, b, "a")
	mgr := manage(t, b, store)
	deploy(t, b, "b")
	switched := func() string {
		running := mgr.running()
		return fmt.Sprint(running["a"] == store.digest, running["b"] == Digest(handlerModule("b")))
	}
	redistest.Eventually(t, "the other plugin to switch", func() bool { return switched() == "false true" })
	if got := rejection(mgr, "a"); got != "" {
		t.Errorf("a module that is only unavailable was rejected: %s", got)
	}
	store.over.Store(true)
	redistest.Eventually(t, "both to switch", func() bool { return switched() == "true true" })
}

func TestANativeHandlerRejectsDeployments(t *testing.T) {
	b := embedded(t)
	mgr := manage(t, b, b)
	deploy(t, b, "n")
	redistest.Eventually(t, "the rejection", func() bool { return rejection(mgr, "n") == errUnmanaged.Error() })
	if got := mgr.Monitors()[2].Digest; got != native.Digest {
		t.Errorf("it runs %s", got)
	}
}
