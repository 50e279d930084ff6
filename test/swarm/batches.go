package main

import (
	"errors"
	"os"
	"path/filepath"

	"parley/sdk/build"
	"parley/test/internal/rig"
	"parley/test/swarm/internal/program"
)

// drawBatchWait gives a handler batches of plain messages. It then also retries single messages; see program.Delivery.Retry.
func drawBatchWait(p *plan, d dice, e *entity) any {
	// Its sends would be repeated under new uids after a loss, and a receiver with a database would commit them again.
	mayRepeatSends := p.has["database"] && !e.database && p.has["rewind"]
	if e.consumer != handler || e.name == program.Lender || p.has["fairness"] || mayRepeatSends {
		return nil
	}
	if e.plugin["top"] == nil {
		e.plugin["top"] = pick(d, 2, 8, 32)
	}
	return pick(d, "0s", "20ms", "300ms")
}

func (e *entity) joinsPlain() bool { return e.plugin["batch_wait"] != nil }

// retrying is the variant that retries single messages. The others fail their whole batch.
const retrying = "MA-retrying"

// retriesSingly reports whether the plugin of e runs the variant retrying.
func (p *plan) retriesSingly(e *entity) bool {
	return e.joinsPlain() && !e.packsFiles && !p.has["typescript"] && p.messageCanary() != e
}

const retrySource = `package main

import "parley/sdk"

func init() { retryOf = func(m sdk.Message) func(error) error { return m.Retry } }
`

// buildRetrying builds testdata/plugin with retrySource, in a folder of the same module.
func (w *tools) buildRetrying(t *rig.TB) error {
	testdata := filepath.Join(w.source, "testdata")
	dir, err := os.MkdirTemp(testdata, "retrying-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	err = errors.Join(os.CopyFS(dir, os.DirFS(filepath.Join(testdata, "plugin"))), os.WriteFile(filepath.Join(dir, "retry.go"), []byte(retrySource), 0o600))
	if err != nil {
		return err
	}
	return build.Build(t.Ctx, dir, w.module(retrying))
}
