package host

import (
	"slices"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// fastPace is that of a plugin whose attempts take a microsecond.
func fastPace(r Runner) *pace {
	p := &pace{plugin: new(currentPlugin), latency: new(latencyEstimate), streak: new(runStreak), roundTrip: new(roundTrip)}
	p.plugin.Store(newPlugin(r))
	p.latency.add(time.Microsecond)
	return p
}

func TestPrefetchStopsAtItsBudget(t *testing.T) {
	for name, messages := range map[string][]broker.Message{
		"messages": make([]broker.Message, prefetchMessages),
		"bytes":    slices.Repeat([]broker.Message{{Body: make([]byte, prefetchBytes/8)}}, 8),
	} {
		t.Run(name, func(t *testing.T) {
			d := &delivery{deliverySetup: deliverySetup{pace: fastPace(noop{})}, widest: windowUsual}
			first, rest := &model.Unit{Messages: messages[:1]}, &model.Unit{Messages: messages[1:]}
			for _, step := range []struct {
				unit       *model.Unit
				sign, want int
			}{{rest, 1, windowUsual}, {first, 1, 1}, {rest, -1, windowUsual}} {
				if d.holding.add(step.unit, step.sign); d.window() != step.want {
					t.Errorf("holding %+v, a worker may have %d units, want %d", d.holding, d.window(), step.want)
				}
			}
		})
	}
}
