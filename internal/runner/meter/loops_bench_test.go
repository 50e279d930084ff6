package meter_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"

	"parley/internal/runner/meter"
)

// loopKinds are what random loops repeat.
var loopKinds = []struct {
	name  string
	write func(*program)
}{
	{"arithmetic", func(p *program) { p.simple() }},
	{"blocks", func(p *program) { p.block([]string{"\x02", "\x03", "\x04"}[p.IntN(3)], 0) }},
	{"calls", func(p *program) { p.call() }},
	{"calls through the table", func(p *program) { p.indirect() }},
	{"tables", func(p *program) { p.onTable() }},
	{"bulk", func(p *program) { p.bulk() }},
	{"everything", func(p *program) { p.statement(2) }},
}

// newLoop is a program that repeats a few random statements for ever, unless it traps or leaves the loop.
func newLoop(seed uint64, write func(*program)) *program {
	p := newProgram(seed)
	p.endless = true
	for i := range p.routines {
		p.routines[i].steps = nil
		p.routines[i].leaf = true
	}
	for i := range p.routines[1:] {
		p.routine(i + 1)
	}
	p.current, p.labels = &p.routines[0], []string{p.signatures[2].results, ""}
	p.put(1, "\x03\x40")
	for range 1 + p.IntN(6) {
		write(p)
	}
	p.put(1, "\x0c\x00")
	p.put(0, "\x0b\x00") // end; unreachable
	return p
}

// BenchmarkRandomLoops measures what a work unit takes in random loops of each kind, and names the seed of the dearest: more than 5 ns a unit is a
// price that is too low. Run it with -benchtime 100x: one loop an iteration.
func BenchmarkRandomLoops(b *testing.B) {
	for _, kind := range loopKinds {
		b.Run(kind.name, func(b *testing.B) {
			s := newStage(b, engines["compiler"]())
			var all []float64
			dearest, most, seed := uint64(0), 0.0, uint64(0)
			for b.Loop() {
				if ns := s.priceOf(b, newLoop(seed, kind.write).module(false)); ns > 0 {
					all = append(all, ns)
					if ns > most {
						dearest, most = seed, ns
					}
				}
				seed++
			}
			slices.Sort(all)
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(len(all)), "loops")
			b.ReportMetric(all[len(all)/2], "ns/unit")
			b.ReportMetric(most, fmt.Sprintf("ns/unit-of-seed-%d", dearest))
		})
	}
}

// priceOf is the least time for a unit in three runs of two million; 0 for a loop that ends too soon to tell.
func (s *stage) priceOf(b *testing.B, wasm []byte) (ns float64) {
	const limit = 2_000_000
	m, err := meter.Rewrite(wasm, meter.Options{})
	if err != nil {
		b.Fatal(err)
	}
	for range 3 {
		instance, err := s.runtime.InstantiateWithConfig(b.Context(), m.Bytes, wazero.NewModuleConfig().WithName(""))
		if err != nil {
			b.Fatalf("%v\n%x", err, wasm)
		}
		counter := instance.ExportedGlobal(meter.CounterExport).(api.MutableGlobal)
		s.host = nil
		counter.Set(uint64(s.meter.Begin(limit, 100_000, time.Time{})))
		start := time.Now()
		_, err = instance.ExportedFunction("run").Call(b.Context())
		took, used := time.Since(start), s.meter.Used(int64(counter.Get()))
		instance.Close(b.Context())
		if err == nil || used < limit {
			return 0
		}
		if one := float64(took) / float64(used); ns == 0 || one < ns {
			ns = one
		}
	}
	return ns
}
