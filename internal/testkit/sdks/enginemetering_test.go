//go:build sdks

package sdks

import (
	"context"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/experimental"
	"github.com/tetratelabs/wazero/imports/wasi_snapshot_preview1"

	"parley/internal/runner/meter"
	"parley/internal/testkit/cputime"
)

// BenchmarkEngineMetering runs a loop in the engine of TypeScript plugins, metered and on plain wazero, one round of each per iteration.
// The target for the ratio of their CPU times is 1.2.
func BenchmarkEngineMetering(b *testing.B) {
	const loop = "(() => { let sum = 0; for (let i = 0; i < 1e6; i++) sum = (sum + 1) | 0; return sum })()"
	engine, err := os.ReadFile("../../../sdk/typescript/node_modules/quickjs-wasi/quickjs.wasm")
	if err != nil {
		b.Fatal(err)
	}
	rewritten, err := meter.Rewrite(engine, meter.Options{})
	if err != nil {
		b.Fatal(err)
	}
	plain, metered := startBareEngine(b, engine), startBareEngine(b, rewritten.Bytes)
	var ratios []float64
	for b.Loop() {
		ratios = append(ratios, metered.evaluate(loop, 1e6).Seconds()/plain.evaluate(loop, 1e6).Seconds())
	}
	slices.Sort(ratios)
	b.ReportMetric(ratios[len(ratios)/2], "metered/plain")
}

// bareEngine is the JavaScript engine without the SDK.
type bareEngine struct {
	b      *testing.B
	module api.Module
}

func startBareEngine(b *testing.B, wasm []byte) bareEngine {
	const features = api.CoreFeaturesV2 | experimental.CoreFeaturesTailCall | experimental.CoreFeaturesExtendedConst
	ctx := b.Context()
	runtime := wazero.NewRuntimeWithConfig(ctx, wazero.NewRuntimeConfig().WithCoreFeatures(features))
	wasi_snapshot_preview1.MustInstantiate(ctx, runtime)
	code, err := runtime.CompileModule(ctx, wasm)
	if err != nil {
		b.Fatal(err)
	}
	unused := runtime.NewHostModuleBuilder("env")
	for _, f := range code.ImportedFunctions() {
		if module, name, _ := f.Import(); module == "env" {
			unused.NewFunctionBuilder().WithGoFunction(api.GoFunc(func(context.Context, []uint64) {}), f.ParamTypes(), f.ResultTypes()).Export(name)
		}
	}
	refill := func(_ context.Context, m api.Module, _ []uint64) {
		m.ExportedGlobal(meter.CounterExport).(api.MutableGlobal).Set(1_000_000) // a host's longest slice
	}
	checkpoint := runtime.NewHostModuleBuilder(meter.CheckpointModule).NewFunctionBuilder().
		WithGoModuleFunction(api.GoModuleFunc(refill), nil, nil).Export(meter.CheckpointName)
	for _, imports := range []wazero.HostModuleBuilder{unused, checkpoint} {
		if _, err := imports.Instantiate(ctx); err != nil {
			b.Fatal(err)
		}
	}
	module, err := runtime.InstantiateModule(ctx, code, wazero.NewModuleConfig().WithStartFunctions("_initialize", "qjs_init"))
	if err != nil {
		b.Fatal(err)
	}
	return bareEngine{b, module}
}

func (e bareEngine) call(name string, arguments ...uint64) uint64 {
	results, err := e.module.ExportedFunction(name).Call(e.b.Context(), arguments...)
	if err != nil {
		e.b.Fatal(err)
	}
	return results[0]
}

// evaluate returns the CPU time of a script.
func (e bareEngine) evaluate(script string, want float64) time.Duration {
	text := e.call("malloc", uint64(len(script)+1))
	e.module.Memory().WriteString(uint32(text), script+"\x00")
	before := cputime.Used(e.b)
	value := e.call("qjs_eval", text, uint64(len(script)), text, 0)
	took := cputime.Used(e.b) - before
	if got := api.DecodeF64(e.call("qjs_get_float64", value)); got != want {
		e.b.Fatalf("got %v, want %v", got, want)
	}
	return took
}
