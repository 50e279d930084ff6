package guest

import (
	"strings"
	"sync"
	"testing"
	"time"

	"parley/internal/testkit/cputime"
)

// TestPluginsOfOneModuleShareItsCode: it is compiled once, each plugin has its own configuration and limits, only the first keeps an
// instance before there is work, and the code lives as long as the last of them.
func TestPluginsOfOneModuleShareItsCode(t *testing.T) {
	plugins := make([]*Plugin, 8)
	var wg sync.WaitGroup
	for i := range plugins {
		wg.Go(func() {
			plugins[i] = load(t, wat(t, "trouble"), Options{Limits: Limits{Memory: int64(i+2) * pageSize}})
		})
	}
	wg.Wait()
	idle := 0
	for _, p := range plugins {
		if p.program != plugins[0].program {
			t.Error("a plugin has code of its own")
		}
		idle += p.Idle()
	}
	if idle != 1 {
		t.Errorf("%d instances wait for work, want 1", idle)
	}
	for i, p := range plugins {
		if p.info.Limits.pages() != uint32(i+2) {
			t.Errorf("plugin %d has the limits of another: %+v", i, p.info.Limits)
		}
		wantCommit(t, attemptOf(t, p, "b"))
		closed(t, p)
	}
	if programs.users(plugins[0].program.key) != 0 || plugins[0].program.runtime != nil {
		t.Error("the code outlives its plugins")
	}
}

// startModule is a handler whose _initialize has that code.
func startModule(code ...byte) []byte {
	exit := importFunc(wasiModule, "proc_exit", 2)
	start := append(append([]byte{0}, code...), 0x0b)
	return module(section(1, vec([]byte{0x60, 0, 1, 0x7f}, []byte{0x60, 0, 0}, []byte{0x60, 1, 0x7f, 0})), section(2, vec(exit)),
		section(3, vec([]byte{0}, []byte{1})), section(5, vec([]byte{0, 1})),
		section(7, vec(export("memory", 2, 0), export("parley_handle", 0, 1), export("_initialize", 0, 2))),
		section(10, vec([]byte{4, 0, 0x41, 0, 0x0b}, append(uleb(len(start)), start...))))
}

// TestWhyItDoesNotStart: a refusal at load has its reason, and a short time limit holds for the first start too.
func TestWhyItDoesNotStart(t *testing.T) {
	for want, code := range map[string][]byte{
		"it does not start: it exits with code 0 before its handler is called": {0x41, 0, 0x10, 0},
		"it does not start: DeadlineExceeded: stopped after ":                  {0x03, 0x40, 0x0c, 0, 0x0b},
	} {
		before := cputime.Used(t)
		_, err := Load(t.Context(), startModule(code...), Options{Limits: Limits{Time: time.Second}})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		if d := cputime.Used(t) - before; d > 5*time.Second {
			t.Errorf("it used %v of CPU time", d)
		}
	}
}

// TestAStartThatAsksItsHostIsTriedByEachPlugin: one that reads its configuration may fail for one plugin only.
func TestAStartThatAsksItsHostIsTriedByEachPlugin(t *testing.T) {
	silent, asking := load(t, wat(t, "trouble"), Options{}), load(t, startingModule(), Options{})
	if !silent.program.startsWithin(DefaultLimits) || silent.program.startsWithin(Limits{Memory: pageSize}) {
		t.Errorf("one that asks nothing: known to start with %d pages", silent.program.starts)
	}
	if asking.program.startsWithin(DefaultLimits) {
		t.Error("one that asks its host is taken to start always")
	}
}
