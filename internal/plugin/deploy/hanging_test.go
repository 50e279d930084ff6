package deploy

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

// loopsAtStart is a module whose start function never returns.
const loopsAtStart = "\x00asm\x01\x00\x00\x00\x01\x08\x02\x60\x00\x01\x7f\x60\x00\x00\x03\x03\x02\x00\x01\x05\x03\x01\x00\x01" +
	"\x07\x1a\x02\x06memory\x02\x00\x0dparley_handle\x00\x00\x08\x01\x01\x0a\x0e\x02\x04\x00\x41\x00\x0b\x07\x00\x03\x40\x0c\x00\x0b\x0b"

func withoutTimeLimit(o *guest.Options) { o.Limits.Time = time.Hour }

func TestAPluginThatHangsAtItsStartDelaysNoOther(t *testing.T) {
	for _, situation := range []string{"deployed", "at start-up"} {
		t.Run(situation, func(t *testing.T) {
			b := embedded(t)
			hang := func() {
				digest, err := b.StoreModule(t.Context(), []byte(loopsAtStart))
				if err == nil {
					never := model.Deployment{Plugin: "a"}
					_, err = b.ChangeDeployment(t.Context(), never, never.Deploy(model.DeployedVersion{Digest: digest, Bytes: 1})) // the first to start
				}
				if err != nil {
					t.Fatal(err)
				}
			}
			if situation == "at start-up" {
				hang()
			}
			mgr := manage(t, b, b, withoutTimeLimit)
			if situation == "deployed" {
				hang()
			}
			deploy(t, b, "b")
			redistest.Eventually(t, "the other plugin to switch", func() bool { return mgr.running()["b"] == Digest(handlerModule("b")) })
			reloadWithAHangingPlugin(t, mgr)
			deploy(t, b, "a")
			redistest.Eventually(t, "its next version", func() bool { return mgr.running()["a"] == Digest(handlerModule("a")) && !mgr.Monitors()[0].Paused })
		})
	}
}

// reloadWithAHangingPlugin adds the plugins "c", which hangs, and "d".
func reloadWithAHangingPlugin(t *testing.T, mgr *Manager) {
	if err := os.WriteFile(mgr.File.Path("loop.wasm"), []byte(loopsAtStart), 0o600); err != nil {
		t.Fatal(err)
	}
	const added = "host: {cache: cache}\nplugins: [{name: c, queue: c, source: loop.wasm}, {name: d, queue: d, source: m.wasm}]"
	f, err := config.Parse(filepath.Join(mgr.File.Path("."), "f.yaml"), []byte(added))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	change, err := mgr.Prepare(ctx, f, func(int) bool { return true }, mgr.Provide)
	if err == nil {
		err = change.Commit(t.Context(), nil, nil, nil, func() {})
	}
	if err != nil {
		t.Fatal(err)
	}
	if monitors := mgr.Monitors(); !monitors[2].Paused || monitors[3].Paused {
		t.Errorf("c is paused: %v, and d: %v; want only c", monitors[2].Paused, monitors[3].Paused)
	}
}
