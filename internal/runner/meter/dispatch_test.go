package meter_test

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/tetratelabs/wazero"
)

// machineCase is a case of a loop around a br_table. It falls through to the next one unless it jumps.
type machineCase struct {
	work        int // in units
	jumpTo      int // below 64; beyond the last case, it takes the default
	conditional bool
	skipped     int // units in a block that never runs
}

// stateMachine is a module whose export f runs so many cases. The global trace hashes their order, and work sums their units.
// With the next case in local 0 it has the shape of a Go function, and with local 1 that of an interpreter.
func stateMachine(local byte, steps byte, cases []machineCase) []byte {
	n := len(cases)
	code := cat([]byte{1, 2, 0x7f, 0x03, 0x40}, bytes.Repeat([]byte{0x02, 0x40}, n), []byte{0x20, local, 0x0e, byte(n - 1)})
	for i := range n {
		code = append(code, byte(i))
	}
	for i, c := range cases {
		toLoop := byte(n - 1 - i)
		code = cat(code, []byte{0x0b}, bytes.Repeat([]byte{0x41, 0, 0x1a}, c.work),
			[]byte{0x23, 0, 0x41, 37, 0x6c, 0x41, byte(i + 1), 0x6a, 0x24, 0},              // trace = 37 trace + i + 1
			[]byte{0x23, 1, 0x41, byte(c.work) | 0x80, byte(c.work >> 7), 0x6a, 0x24, 1},   // work += c.work
			[]byte{0x23, 2, 0x41, 1, 0x6b, 0x24, 2, 0x23, 2, 0x45, 0x04, 0x40, 0x0f, 0x0b}) // return after the last step
		if c.skipped > 0 {
			code = cat(code, []byte{0x02, 0x40, 0x41, 1, 0x0d, 0, 0x02, 0x40}, bytes.Repeat([]byte{0x41, 0, 0x1a}, c.skipped), []byte{0x0b, 0x0b})
		}
		jump := []byte{0x41, byte(c.jumpTo), 0x21, local, 0x0c}
		if c.conditional {
			code = cat(code, []byte{0x23, 0, 0x41, 16, 0x71, 0x04, 0x40}, jump, []byte{toLoop + 1, 0x0b})
		} else {
			code = cat(code, jump, []byte{toLoop})
		}
	}
	global := func(value byte) []byte { return []byte{0x7f, 1, 0x41, value, 0x0b} }
	export := func(name string, kind, index byte) []byte { return append(sized([]byte(name)...), kind, index) }
	return wasm(section(secType, 1, 0x60, 0, 0), section(secFunction, 1, 0),
		section(secGlobal, vector(global(0), global(0), global(steps))...),
		section(secExport, vector(export("f", 0, 0), export("trace", 3, 0), export("work", 3, 1))...),
		section(secCode, vector(sized(append(code, 0x0b, 0x0b)...))...))
}

// runMachine visits the checkpoint at every check.
func runMachine(t *testing.T, module []byte) (_ *instance, used int64) {
	t.Helper()
	in := newInstance(t, wazero.NewRuntimeConfigInterpreter(), module)
	used, _, err := in.call("f", 0, 1, 0)
	if err != nil {
		t.Fatal(err)
	}
	return in, used
}

func TestRandomStateMachinesDoTheSameAndPayForIt(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		cases := make([]machineCase, 1+random.IntN(40))
		for i := range cases {
			cases[i] = machineCase{random.IntN(1 << random.IntN(12)), random.IntN(len(cases) + 2), random.IntN(2) == 0, 0}
		}
		module := stateMachine(byte(seed%2), byte(1+random.IntN(60)), cases)
		bare := newPrepared(t, wazero.NewRuntimeConfigInterpreter(), module, func(b []byte) ([]byte, error) { return b, nil }).module
		if _, err := bare.ExportedFunction("f").Call(t.Context()); err != nil {
			t.Fatal(err)
		}
		in, used := runMachine(t, module)
		if got, want := in.module.ExportedGlobal("trace").Get(), bare.ExportedGlobal("trace").Get(); got != want {
			t.Errorf("seed %d: the trace is %d, want %d", seed, got, want)
		}
		if work := int64(bare.ExportedGlobal("work").Get()); used < work {
			t.Errorf("seed %d: %d units were charged for %d", seed, used, work)
		}
	}
}

func TestAnInterpreterPaysForTheCaseThatItTakes(t *testing.T) {
	cases := make([]machineCase, 40)
	for i := range cases[1:] {
		cases[i+1].work = 5000
	}
	if _, used := runMachine(t, stateMachine(1, 50, cases)); used > 50*500 {
		t.Errorf("50 empty cases cost %d units", used)
	}
}

func TestOnlyBackwardJumpsOfGoAreChecked(t *testing.T) {
	in, _ := runMachine(t, stateMachine(0, 60, []machineCase{{jumpTo: 1}, {jumpTo: 2}, {jumpTo: 0}}))
	if in.checkpoints != 1+20 {
		t.Errorf("got %d checks, want one on entry and one in each of 20 rounds", in.checkpoints)
	}
}

func TestACaseDoesNotPayForAllOfALargeBlockThatItSkips(t *testing.T) {
	cases := make([]machineCase, 20)
	cases[0].jumpTo = 4
	cases[1].work, cases[2].work, cases[3].work = 8000, 8000, 8000
	cases[4] = machineCase{work: 500, skipped: 40_000}
	if _, used := runMachine(t, stateMachine(1, 3, cases)); used >= int64(cases[4].skipped) {
		t.Errorf("three short cases used %d units", used)
	}
}
