package main

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parley/test/internal/rig"
)

func TestAScenarioMustInjectAFault(t *testing.T) {
	const length = 6 * time.Second
	injects := func(*world, int) error { return nil }
	for _, tc := range []struct {
		scenario
		faults int
		fails  bool
	}{
		{scenario{name: "as rare as the run is long", every: length, fault: injects}, 1, false},
		{scenario{name: "frequent", every: 1100 * time.Millisecond, fault: injects}, 5, false},
		{scenario{name: "never happens", every: time.Second, fault: func(*world, int) error { return errNoFault }}, 0, true},
		{scenario{name: "only a load"}, 0, false},
		{scenario{name: "transfers without a fault", transfers: true}, 0, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			w, v := &world{t: &rig.TB{Ctx: t.Context()}}, &verdict{}
			w.harm(&tc.scenario, v, length)
			tc.requireFault(v)
			if v.faults != tc.faults || v.failed() != tc.fails {
				t.Errorf("%s: got %d faults and %q, want %d and failure %v", tc.name, v.faults, v.notes, tc.faults, tc.fails)
			}
		})
	}
}

func TestEveryPartOfOnlyMustSelectAScenario(t *testing.T) {
	var errs strings.Builder
	if code := run(t.Context(), []string{"-list", "-only", "kill -9,renamed"}, io.Discard, &errs); code != 2 || !strings.Contains(errs.String(), `"renamed"`) {
		t.Errorf("exit %d: %s", code, &errs)
	}
}
