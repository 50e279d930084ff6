package meter_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/experimental"

	"parley/internal/runner/meter"
	"parley/internal/testkit/cputime"
	"parley/internal/testkit/tier"
)

// shape is the code of a function of n parts, and how many values the functions beside it take and return.
type shape func(n int) (width int, code []byte)

// module has one such function, or several.
func (s shape) module(n, copies int) []byte {
	width, code := s(n)
	return wide(width, copies, code)
}

// wide is a module whose function 0 has that code and a hundred locals i32. Function 1 takes and returns width values i64, 2 returns them,
// 3 takes them; 4 returns an i32. Their types have the same numbers. It has one mutable global for each value too.
// Further copies of function 0 are behind them.
func wide(width, copies int, code []byte) []byte {
	values := cat(leb(uint64(width)), bytes.Repeat([]byte{0x7e}, width))
	body, stub := sized(cat([]byte{1, 100, 0x7f}, code, []byte{0x0b})...), sized(0, 0, 0x0b)
	return wasm(
		section(secType, cat([]byte{5, 0x60, 0, 0, 0x60}, values, values, []byte{0x60, 0}, values, []byte{0x60}, values, []byte{0, 0x60, 0, 1, 0x7f})...),
		section(secFunction, vector(append([][]byte{{0}, {1}, {2}, {3}, {4}}, slicesRepeat([]byte{0}, copies-1)...)...)...),
		section(secTable, 1, 0x70, 0, 1),
		section(secMemory, 1, 0, 1),
		section(secGlobal, cat(leb(uint64(width)), bytes.Repeat([]byte{0x7f, 1, 0x41, 0, 0x0b}, width))...),
		section(secExport, 2, 1, 'f', 0, 0, 1, 'g', 0, 4),
		section(secCode, vector(append([][]byte{body, stub, stub, stub, stub}, slicesRepeat(body, copies-1)...)...)...),
	)
}

func times(n int, code ...byte) []byte { return bytes.Repeat(code, n) }

// shapes are functions of n parts that make some pass of the compiler work more than their length says.
var shapes = map[string]shape{
	"blocks in each other that hand on much": func(n int) (int, []byte) {
		return 1000, cat([]byte{0x10, 2}, times(n, 0x02, 1), times(n, 0x0b), []byte{0x10, 3})
	},
	"blocks in each other that hand on little": func(n int) (int, []byte) {
		return 50, cat([]byte{0x10, 2}, times(n, 0x02, 1), times(n, 0x0b), []byte{0x10, 3})
	},
	"labels of a br_table that hand on much": func(n int) (int, []byte) {
		return 1000, cat([]byte{0x02, 2, 0x10, 2, 0x20, 0, 0x0e}, leb(uint64(n)), make([]byte, n+1), []byte{0x0b, 0x10, 3})
	},
	"branches that hand on different values": func(n int) (int, []byte) {
		return 300, cat([]byte{0x02, 2}, times(n, 0x10, 2, 0x20, 0, 0x0d, 0, 0x10, 3), []byte{0x10, 2, 0x0b, 0x10, 3})
	},
	"loops in each other that hand on": func(n int) (int, []byte) {
		return 50, cat([]byte{0x10, 2}, times(n, 0x03, 1), times(n, 0x20, 0, 0x0d, 0, 0x0b), []byte{0x10, 3})
	},
	"loops":      func(n int) (int, []byte) { return 1, times(n, 0x03, 0x40, 0x0b) },
	"conditions": func(n int) (int, []byte) { return 1, times(n, 0x20, 0, 0x04, 0x40, 0x0b) },
	"branches":   func(n int) (int, []byte) { return 1, times(n, 0x20, 0, 0x0d, 0) },
	"conditions in each other around locals": func(n int) (int, []byte) {
		return 1, cat(times(n, 0x20, 0, 0x04, 0x40), eachLocal(0x41, 1, 0x21), times(n, 0x0b), eachLocal(0x20))
	},
	"conditions over values on the stack": func(n int) (int, []byte) {
		return 1, cat(times(3000, 0x10, 4), times(n, 0x20, 0, 0x04, 0x40, 0x0b), times(3000, 0x24, 0))
	},
	"branches behind many addresses": func(n int) (int, []byte) {
		return 1, cat([]byte{0x20, 0}, times(5000, 0x28, 2, 0), []byte{0x21, 0}, times(n, 0x20, 0, 0x0d, 0))
	},
	"memory.fill":              func(n int) (int, []byte) { return 1, times(n, 0x41, 0, 0x41, 0, 0x41, 0, 0xfc, 11, 0) },
	"table.fill":               func(n int) (int, []byte) { return 1, times(n, 0x41, 0, 0xd0, 0x70, 0x41, 0, 0xfc, 17, 0) },
	"divisions":                func(n int) (int, []byte) { return 1, times(n, 0x20, 1, 0x20, 0, 0x6d, 0x1a) },
	"conversions":              func(n int) (int, []byte) { return 1, times(n, 0x43, 0, 0, 0, 0, 0xa8, 0x1a) },
	"indirect calls":           func(n int) (int, []byte) { return 1, times(n, 0x41, 0, 0x11, 0, 0) },
	"calls with many results":  func(n int) (int, []byte) { return 1000, times(n, 0x10, 2, 0x10, 3) },
	"calls among many globals": func(n int) (int, []byte) { return 1000, times(n, 0x10, 0) },
}

// eachLocal is code for each of the hundred locals; its last instruction names the local. What is read goes into a global.
func eachLocal(code ...byte) (all []byte) {
	for i := range byte(100) {
		all = append(append(all, code...), i)
		if code[0] == 0x20 {
			all = append(all, 0x24, 0)
		}
	}
	return all
}

// most is the most parts of a shape that are accepted, to one part in eight, and the refusal of more.
func most(t testing.TB, s shape) (n int, refusal error) {
	t.Helper()
	step := 1 << 17
	for ; step > n/8 && step > 0; step /= 2 {
		if _, err := meter.Rewrite(s.module(n+step, 1), meter.Options{}); err != nil {
			refusal = err
		} else {
			n += step
		}
	}
	return n, refusal
}

func compile(t testing.TB, module []byte) {
	t.Helper()
	m, err := meter.Rewrite(module, meter.Options{})
	if err != nil {
		t.Fatal(err)
	}
	ctx := context.Background()
	cache, err := wazero.NewCompilationCacheWithDir(t.TempDir()) // as a host does
	if err != nil {
		t.Fatal(err)
	}
	defer cache.Close(ctx)
	r := wazero.NewRuntimeWithConfig(ctx, engines["compiler"]().WithCompilationCache(cache))
	defer r.Close(ctx)
	if _, err := r.CompileModule(experimental.WithCompilationWorkers(ctx, min(2, m.CompileWorkers)), m.Bytes); err != nil {
		t.Fatal(err)
	}
}

// TestWhatIsCostlyToCompileIsRefused: each shape is refused beyond some size, and what is accepted compiles. The test compiles a third
// of what is accepted, so that it does not take minutes; BenchmarkCompileAtTheLimit compiles all.
func TestWhatIsCostlyToCompileIsRefused(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	for name, shape := range shapes {
		t.Run(name, func(t *testing.T) {
			n, refusal := most(t, shape)
			if !errors.Is(refusal, meter.ErrCostly) || !strings.Contains(refusal.Error(), "function 0 would take") || !strings.Contains(refusal.Error(), "split it") {
				t.Fatalf("more than %d parts: %v", n, refusal)
			}
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			took := cputime.Of(t, func() { compile(t, shape.module(n/3, 1)) })
			runtime.ReadMemStats(&after)
			if took > time.Minute {
				t.Errorf("a third of %d parts takes %v of CPU time", n, took)
			}
			if used := after.TotalAlloc - before.TotalAlloc; used > 512<<20 {
				t.Errorf("a third of %d parts takes %d MiB", n, used>>20)
			}
		})
	}
}

// BenchmarkCompileAtTheLimit compiles the largest module of each shape that is accepted: of one function, and of as many as are accepted of
// a quarter of that length.
func BenchmarkCompileAtTheLimit(b *testing.B) {
	for name, shape := range shapes {
		n, _ := most(b, shape)
		b.Run(name+"/one", func(b *testing.B) { compileCostly(b, shape.module(n, 1), 1) })
		b.Run(name+"/many", func(b *testing.B) {
			copies := 1
			for ; copies < 1<<12; copies += max(1, copies/4) {
				m, err := meter.Rewrite(shape.module(n/4, copies+max(1, copies/4)), meter.Options{})
				if err != nil || m.Cost.Large {
					break
				}
			}
			compileCostly(b, shape.module(n/4, copies), copies)
		})
	}
}

func compileCostly(b *testing.B, module []byte, functions int) {
	before := memory(b, "VmRSS")
	start := cputime.Used(b)
	for b.Loop() {
		compile(b, module)
	}
	b.ReportMetric((cputime.Used(b)-start).Seconds()/float64(b.N), "cpu-s/op")
	b.ReportMetric(memory(b, "VmHWM")-before, "MiB")
	b.ReportMetric(float64(functions), "functions")
}

// memory is how many MiB of this process Linux counts: VmRSS now, VmHWM the most since the last time that VmRSS was asked for.
func memory(t testing.TB, kind string) float64 {
	t.Helper()
	if kind == "VmRSS" {
		debug.FreeOSMemory()
		if err := os.WriteFile("/proc/self/clear_refs", []byte("5"), 0); err != nil {
			t.Fatal(err)
		}
	}
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		t.Fatal(err)
	}
	var kib float64
	_, rest, _ := strings.Cut(string(status), kind+":")
	if _, err := fmt.Sscan(rest, &kib); err != nil {
		t.Fatal(err)
	}
	return kib / 1024
}

// TestCostlyFunctionIsNamed: the refusal says which function it is, by name where the module has names.
func TestCostlyFunctionIsNamed(t *testing.T) {
	names := section(secCustom, cat(sized([]byte("name")...), []byte{1}, sized(1, 0, 3, 'b', 'i', 'g'))...)
	_, err := meter.Rewrite(cat(shapes["divisions"].module(100_000, 1), names), meter.Options{})
	if !errors.Is(err, meter.ErrCostly) || !strings.Contains(err.Error(), `function 0 ("big") would take more than 384 MiB of memory`) {
		t.Errorf("got %v", err)
	}
}

// TestManyFunctionsAreCostlyTogether: a module of functions that are accepted alone is refused for all of them.
func TestManyFunctionsAreCostlyTogether(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	calls := shapes["calls among many globals"]
	if _, err := meter.Rewrite(calls.module(500, 10), meter.Options{}); err != nil {
		t.Error(err)
	}
	_, err := meter.Rewrite(calls.module(500, 500), meter.Options{})
	if !errors.Is(err, meter.ErrCostly) || !strings.Contains(err.Error(), "all functions together") {
		t.Errorf("got %v", err)
	}
}

func TestTheLimitsGrowWithTheCode(t *testing.T) {
	tier.NoRace(t)
	costly := cat([]byte{0}, times(50_000, 0x43, 0, 0, 0, 0, 0xa8, 0x1a), []byte{0x0b})
	cheap := cat([]byte{0}, times(60_000, 0x44, 0, 0, 0, 0, 0, 0, 0, 0, 0x1a), []byte{0x0b})
	files := section(secCustom, cat(sized([]byte("parley.files")...), make([]byte, 16<<20))...)
	if _, err := meter.Rewrite(cat(functions(costly), files), meter.Options{}); !errors.Is(err, meter.ErrCostly) {
		t.Errorf("beside a large custom section: %v", err)
	}
	m, err := meter.Rewrite(functions(append(slicesRepeat(cheap, 10), costly)...), meter.Options{})
	if err != nil || !m.Cost.Large || m.CompileWorkers != 1 {
		t.Errorf("beside 6 MB of code: %+v, %d workers, %v", m.Cost, m.CompileWorkers, err)
	}
	plain, _ := meter.Rewrite(functions(cheap), meter.Options{})
	packed, err := meter.Rewrite(cat(functions(cheap), files), meter.Options{})
	if err != nil || packed.Cost != plain.Cost || packed.Cost.Large || !bytes.Equal(packed.Bytes, plain.Bytes) {
		t.Errorf("a custom section changed the result from %+v to %+v: %v", plain.Cost, packed.Cost, err)
	}
}

// TestStackIsFollowed: the values on the stack, which are alive in every block, are counted right in all modules of the specification.
func TestStackIsFollowed(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	checked := 0
	for _, s := range scripts() {
		for _, c := range s.Commands {
			if c.Type != "module" {
				continue
			}
			if err := meter.CheckStack(c.Module); err != nil {
				t.Errorf("%s:%d: %v", s.File, c.Line, err)
			}
			checked++
		}
	}
	if checked < 1000 {
		t.Errorf("only %d modules were checked", checked)
	}
}
