package meter_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/maphash"
	"strings"
	"testing"
	"time"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"

	"parley/internal/runner/meter"
)

// outcome is all that a program does that anybody can see.
type outcome struct {
	results string
	memory  uint64 // its hash
	globals [3]uint64
	host    string // arguments of host calls
	trap    string
}

// stage runs programs on one engine.
type stage struct {
	runtime     wazero.Runtime
	meter       stoppableMeter
	host        []uint64
	checkpoints int
}

var hashSeed = maphash.MakeSeed()

// pattern is what the memory of a program holds at first: no two stretches of it are the same.
var pattern = func() []byte {
	b := make([]byte, 64<<16)
	for i := 0; i < len(b); i += 4 {
		binary.LittleEndian.PutUint32(b[i:], uint32(i)*2654435761)
	}
	return b
}()

func newStage(t testing.TB, config wazero.RuntimeConfig) *stage {
	t.Helper()
	ctx := context.Background()
	s := &stage{runtime: wazero.NewRuntimeWithConfig(ctx, config.WithCoreFeatures(features))}
	t.Cleanup(func() { s.runtime.Close(ctx) })
	exportCheckpoint(t, ctx, s.runtime, func(api.Module) *stoppableMeter { s.checkpoints++; return &s.meter })
	called := func(_ context.Context, m api.Module, stack []uint64) {
		exact := m.ExportedGlobal("exact").(api.MutableGlobal)
		exact.Set(exact.Get() + uint64(unitsHost))
		if len(stack) > 0 {
			s.host = append(s.host, uint64(uint32(stack[0])))
			stack[0] = uint64(uint32(stack[0])*3 + 1)
		} else {
			s.host = append(s.host, 1<<40)
		}
	}
	i32 := []api.ValueType{api.ValueTypeI32}
	_, err := s.runtime.NewHostModuleBuilder("env").
		NewFunctionBuilder().WithGoModuleFunction(api.GoModuleFunc(called), i32, i32).Export("host").
		NewFunctionBuilder().WithGoModuleFunction(api.GoModuleFunc(called), nil, nil).Export("quiet").Instantiate(ctx)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// run runs a module once for each slice, and returns what it did, the units used and those that it counted itself.
func (s *stage) run(t testing.TB, wasm []byte, slices ...int64) (did outcome, used []int64, exact int64) {
	t.Helper()
	ctx := context.Background()
	code, err := s.runtime.CompileModule(ctx, wasm)
	if err != nil {
		t.Fatalf("%v\n%x", err, wasm)
	}
	defer code.Close(ctx)
	for i, slice := range slices {
		s.host = nil
		m, err := s.runtime.InstantiateModule(ctx, code, wazero.NewModuleConfig().WithName(""))
		if err != nil {
			t.Fatal(err)
		}
		counter, _ := m.ExportedGlobal(meter.CounterExport).(api.MutableGlobal)
		if counter != nil {
			counter.Set(uint64(s.meter.Begin(0, slice, time.Time{})))
		}
		got := s.outcome(m)
		if counter != nil {
			used = append(used, s.meter.Used(int64(counter.Get())))
		}
		exact = int64(m.ExportedGlobal("exact").Get())
		if i > 0 && got != did {
			t.Errorf("slice %d: got %+v, want %+v", slice, got, did)
		}
		did = got
		m.Close(ctx)
	}
	return did, used, exact
}

func (s *stage) outcome(m api.Module) outcome {
	m.Memory().Write(0, pattern[:m.Memory().Size()])
	results, err := m.ExportedFunction("run").Call(context.Background())
	memory, _ := m.Memory().Read(0, m.Memory().Size())
	o := outcome{results: fmt.Sprint(results), memory: maphash.Bytes(hashSeed, memory), host: fmt.Sprint(s.host)}
	for i := range o.globals {
		o.globals[i] = m.ExportedGlobal(fmt.Sprintf("g%d", i)).Get()
	}
	if err != nil {
		o.trap, _, _ = strings.Cut(err.Error(), "\n")
	}
	return o
}

// differ runs the random program of a seed in all ways.
func differ(t testing.TB, stages map[string]*stage, seed uint64) {
	t.Helper()
	p := newProgram(seed)
	bare := p.module(false)
	m, err := meter.Rewrite(bare, meter.Options{})
	if err != nil {
		t.Fatalf("seed %d: %v\n%x", seed, err, bare)
	}
	want, _, _ := stages["interpreter"].run(t, bare, 0)
	_, _, exact := stages["interpreter"].run(t, p.module(true), 0)
	var first int64
	for engine, s := range stages {
		if got, _, _ := s.run(t, bare, 0); got != want {
			t.Errorf("seed %d, bare on the %s: got %+v, want %+v", seed, engine, got, want)
		}
		got, used, _ := s.run(t, m.Bytes, 1, 97, 5000, 1e9)
		if got != want {
			t.Errorf("seed %d, metered on the %s: got %+v, want %+v", seed, engine, got, want)
		}
		if first == 0 {
			first = used[0]
		}
		for _, u := range used {
			if u != first || u < exact {
				t.Errorf("seed %d on the %s: got %v units, want %d each time and at least the %d executed", seed, engine, used, first, exact)
				break
			}
		}
	}
}

func newStages(t testing.TB) map[string]*stage {
	stages := make(map[string]*stage)
	for engine, config := range engines {
		stages[engine] = newStage(t, config())
	}
	return stages
}

// differentialSeeds are run by each test run; the planted faults must be found within them.
const differentialSeeds = 150

// FuzzDifferential: random programs do the same metered and not, on both engines. What is counted is at least what they execute, and the
// same whatever the engine and the slice.
func FuzzDifferential(f *testing.F) {
	for seed := range uint64(differentialSeeds) {
		f.Add(seed)
	}
	stages := newStages(f)
	f.Fuzz(func(t *testing.T, seed uint64) { differ(t, stages, seed) })
}
