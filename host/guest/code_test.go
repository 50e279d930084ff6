package guest

import (
	"bytes"
	"maps"
	"slices"
	"strings"
	"testing"

	"parley/internal/model"
	"parley/internal/runner/meter"
	"parley/internal/runner/packed"
	"parley/internal/testkit/tier"
	"parley/sdk/abi"
)

// countingModule has a counter each in a global, in memory and in the size of a table. Its handler adds one to each, and logs them as digits
// before its passive segment.
func countingModule(content string) []byte {
	size := byte(len(content))
	code := []byte{
		0,
		0x23, 0, 0x41, 1, 0x6a, 0x24, 0, 0x41, 0, 0x23, 0, 0x3a, 0, 0, // the global, to address 0
		0x41, 1, 0x41, 1, 0x2d, 0, 0, 0x41, 1, 0x6a, 0x3a, 0, 0, // address 1
		0x41, 2, 0xd0, 0x70, 0x41, 1, 0xfc, 15, 0, 0x41, '1', 0x6a, 0x3a, 0, 0, // table.grow, to address 2
		0x41, 3, 0x41, 0, 0x41, size, 0xfc, 8, 1, 0, // memory.init 1, to address 3
		0x41, 1, 0x41, 0, 0x41, size + 3, 0x10, 0, 0x1a, // log
		0x41, 0, 0x0b,
	}
	return module(
		section(1, vec([]byte{0x60, 0, 1, 0x7f}, []byte{0x60, 3, 0x7f, 0x7f, 0x7f, 1, 0x7f})),
		section(2, vec(importFunc(abi.Module, "log", 1))),
		section(3, vec([]byte{0})), section(4, vec([]byte{0x70, 0, 0})), section(5, vec([]byte{0, 1})),
		section(6, vec([]byte{0x7f, 1, 0x41, '0', 0x0b})),
		section(7, vec(export(abi.Memory, 2, 0), export(abi.Handle, 0, 1))),
		section(12, []byte{2}), section(10, vec(text(string(code)))),
		section(11, vec([]byte{0, 0x41, 1, 0x0b, 1, '0'}, append([]byte{1}, text(content)...))),
	)
}

func wantSameCode(t *testing.T, a, b *Plugin) {
	t.Helper()
	if a.program.code != b.program.code || a.Digest() == b.Digest() {
		t.Fatalf("the modules %s and %s do not share their code", a.Digest(), b.Digest())
	}
}

func TestModulesWithTheSameCodeShareNoState(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	t.Run("globals, memory, tables and data", func(t *testing.T) {
		opts := Options{CacheDir: t.TempDir()}
		a, b := load(t, countingModule("a"), opts), load(t, withFiles(t, countingModule("b"), packed.Entry{Path: "b"}), opts)
		wantSameCode(t, a, b)
		wantPrinted(t, a, "", "111a")
		wantPrinted(t, a, "", "222a")
		wantPrinted(t, b, "", "111b")
		wantPrinted(t, a, "", "333a")

		closed(t, a) // it compiled the code
		wantPrinted(t, b, "", "222b")
		b.CloseIdle(0)
		wantPrinted(t, b, "", "111b")
		if closed(t, b); b.program.runtime != nil || codes.users(b.program.sharedCode.key) != 0 {
			t.Error("the code outlives its modules")
		}
	})
	t.Run("files", func(t *testing.T) {
		with := func(name string) *Plugin {
			return load(t, withFiles(t, goGuest(t, "testdata/files"), packed.Entry{Path: name, Content: []byte(name)}), Options{Env: map[string]string{name: "set"}})
		}
		a, b := with("a"), with("b")
		wantSameCode(t, a, b)
		wantPrinted(t, a, "write /tmp/mine;walk .;length a;length b", ". a tmp tmp/mine 3 0")
		wantPrinted(t, b, "walk .;length a;length b", ". b tmp 0 3")
	})
	t.Run("secrets, grants and fuel", func(t *testing.T) {
		with := func(name string, opts Options) *Plugin {
			return load(t, withFiles(t, goGuest(t, "testdata/leaky"), packed.Entry{Path: name}), opts)
		}
		granted := func(secret string) Options {
			return Options{Capabilities: []Capability{SecretOf + "TOKEN", ToQueue + "sink"}, Secrets: NewSecrets(map[string]string{"TOKEN": secret})}
		}
		frugal := granted("secret of c")
		frugal.Limits.Fuel = 1000
		a, b, c := with("a", granted("secret of a")), with("b", granted("secret of b")), with("c", frugal)
		denied := with("d", Options{Confined: true, Secrets: granted("secret of d").Secrets})
		for _, other := range []*Plugin{b, c, denied} {
			wantSameCode(t, a, other)
		}
		for range 2 {
			wantRollback(t, attemptOf(t, c, "send"), model.ReasonFuelExhausted, "")
			if s := attemptOf(t, denied, "send").Settlement; s.Verdict == model.VerdictCommit || !strings.Contains(s.FailText, "TOKEN") {
				t.Errorf("without a grant: %+v", s)
			}
			for p, want := range map[*Plugin]string{a: "secret of a", b: "secret of b"} {
				if s := attemptOf(t, p, "send").Settlement; len(s.Effects) != 1 || string(s.Effects[0].Message.Body) != want {
					t.Errorf("got %+v, want a send of %q", s, want)
				}
			}
		}
	})
}

func TestClosingAModuleLeavesTheAttemptsOfAnotherRunning(t *testing.T) {
	t.Parallel()
	with := func(name string) *Plugin {
		return load(t, withFiles(t, goGuest(t, "testdata/caller"), packed.Entry{Path: name}), Options{Capabilities: []Capability{"http:https://api.test"}})
	}
	a, b := with("a"), with("b")
	wantSameCode(t, a, b)
	waiting := hold(t, b, "get", 2)
	waiting.await(t, 2)
	closed(t, a)
	waiting.finish()
}

func TestOtherCodeIsNotShared(t *testing.T) {
	t.Parallel()
	a := load(t, countingModule("a"), Options{})
	for want, change := range map[string][2]string{"611a": {"\x7f\x01\x410", "\x7f\x01\x415"}, "161a": {"\x0b\x010", "\x0b\x015"}, "116a": {"\x411\x6a", "\x416\x6a"}} {
		wantPrinted(t, load(t, bytes.Replace(countingModule("a"), []byte(change[0]), []byte(change[1]), 1), Options{}), "", want)
	}
	wantPrinted(t, a, "", "111a")
}

func TestABudgetCountsSharedCodeOnce(t *testing.T) {
	t.Parallel()
	b := budgetFor(1 << 30)
	var plugins []*Plugin
	warm := 0
	for i := range 40 {
		p := load(t, countingModule(string([]byte{'b', 'u', byte(i)})), Options{Budget: b, CacheDir: built.dir})
		plugins, warm = append(plugins, p), warm+p.Idle()
	}
	if warm != maxWarmModules {
		t.Errorf("%d plugins keep an instance before there is work, want %d", warm, maxWarmModules)
	}
	for _, p := range plugins {
		if once := p.program.module.Cost.MachineCode; b.code != once {
			t.Fatalf("the budget counts %d bytes of code, want %d", b.code, once)
		}
		closed(t, p)
	}
	if b.code != 0 || len(b.parts) != 0 {
		t.Errorf("without plugins, the budget counts %d bytes in %d parts", b.code, len(b.parts))
	}
}

// FuzzCutPassiveData checks that a module is valid only if what is left of it is, and that the meter makes the same of both.
func FuzzCutPassiveData(f *testing.F) {
	f.Add(passiveModule("a"))
	f.Add(append(countingModule("b"), section(0, text("custom"))...))
	f.Add(append(countingModule("c"), section(0, text("\xff"))...))
	f.Add(countingModule("truncated")[:150])
	f.Fuzz(func(t *testing.T, wasm []byte) {
		rest, passiveData := cutPassiveData(wasm)
		if len(passiveData) == 0 {
			return
		}
		whole, wholeErr := meter.Rewrite(wasm, meter.Options{DetachPassiveData: true})
		cut, cutErr := meter.Rewrite(slices.Concat(rest...), meter.Options{DetachPassiveData: true})
		if (wholeErr == nil) != (cutErr == nil) {
			t.Fatalf("the whole module: %v; the rest: %v", wholeErr, cutErr)
		}
		count := len(passiveData)
		maps.DeleteFunc(passiveData, func(_ int, content []byte) bool { return len(content) == 0 })
		// An empty segment's length may be encoded in several bytes, which only the meter keeps.
		sameCode := bytes.Equal(whole.Bytes, cut.Bytes) || len(passiveData) < count
		if wholeErr == nil && (!sameCode || !maps.EqualFunc(whole.PassiveData, passiveData, bytes.Equal)) {
			t.Errorf("got %x and %v, want %x and %v", cut.Bytes, passiveData, whole.Bytes, whole.PassiveData)
		}
	})
}

func TestACacheKeepsOnlyWhatTheRestOfTheBudgetLeaves(t *testing.T) {
	t.Parallel()
	b := budgetFor(1 << 30)
	plugins := []*Plugin{load(t, countingModule("kept 1"), Options{Budget: b}), load(t, countingModule("kept 2"), Options{Budget: b})}
	if got := Keepable(plugins); got != 2 {
		t.Errorf("an empty budget keeps %d of 2", got)
	}
	b.runtime += 1 << 30
	if got := Keepable(plugins); got != 0 {
		t.Errorf("a full budget keeps %d", got)
	}
}
