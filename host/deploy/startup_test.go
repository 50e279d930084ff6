package deploy

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parley/host"
	"parley/host/guest"
)

// module is a plugin that takes a while to compile.
type module struct {
	size int
	err  error
	took time.Duration
}

func (m module) Info() guest.Info { return guest.Info{Size: m.size} }

func (m module) Start(context.Context) error {
	time.Sleep(m.took)
	return m.err
}

// switches notes what a host was told.
type switches []string

func (s *switches) Activate(queue string, on bool) error {
	*s = append(*s, fmt.Sprint(queue, " ", on))
	return nil
}

// TestASlowPluginKeepsNobodyWaiting: what compiles within the patience is there at once, a bad one is told, and the others receive when they are
// done, unless they cannot start.
func TestASlowPluginKeepsNobodyWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		plugins := []starter{
			module{size: 9, took: time.Minute, err: errors.New("no memory")},
			module{size: 5, took: 9 * time.Second},
			module{size: 1, took: time.Second},
		}
		queues := []host.PluginConfig{{Name: "a", Queue: "bad"}, {Name: "b", Queue: "slow"}, {Name: "c", Queue: "quick"}}
		began := time.Now()
		s := startAll(t.Context(), plugins)
		if bad := s.wait(startupWait); bad.err != nil || time.Since(began) != startupWait {
			t.Errorf("after %v: %v", time.Since(began), bad.err)
		}
		var told switches
		s.pause(&told, queues)
		if len(told) != 2 || strings.Contains(fmt.Sprint(told), "quick") || strings.Contains(fmt.Sprint(told), "true") {
			t.Errorf("paused: %v", told)
		}
		told = nil
		var failed []startResult
		for len(s.pending) > 0 {
			result := <-s.results
			v := &pluginState{queue: queues[result.index].Queue, log: slog.New(slog.DiscardHandler)}
			s.activate(t.Context(), &told, result, v, func(r startResult) { failed = append(failed, r) })
		}
		if fmt.Sprint(told) != "[slow true]" {
			t.Errorf("activated: %v", told)
		}
		if len(failed) != 1 || failed[0].index != 0 || failed[0].err.Error() != "no memory" {
			t.Errorf("failed: %v", failed)
		}
		<-s.ended
	})
}

func TestABadPluginIsToldAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wrong := errors.New("it traps")
		s := startAll(t.Context(), []starter{module{size: 2, took: time.Minute}, module{size: 1, err: wrong}})
		if bad := s.wait(startupWait); bad.index != 1 || !errors.Is(bad.err, wrong) || !s.compiling() {
			t.Errorf("got %+v", bad)
		}
		<-s.ended
	})
}
