package host

import (
	"context"
	"time"
)

// Bounded is implemented by a Runner that has memory for a limited number of attempts. The host asks for no more slots than that.
type Bounded interface {
	// MaxAttempts returns how many attempts fit at once, at least 1, or 0 for any number. The answer may change.
	MaxAttempts() int
}

// maxAttempts returns 0 for a Runner that is not Bounded.
func maxAttempts(r Runner) int {
	if bounded, ok := r.(Bounded); ok {
		return bounded.MaxAttempts()
	}
	return 0
}

// pace says how much the readers of a plugin should fetch, from what the plugin is and how its attempts have gone. It outlives those readers.
type pace struct {
	plugin      *currentPlugin
	hasDatabase bool
	latency     *latencyEstimate // the workers add to it
	streak      *runStreak       // the attempts add to it
	roundTrip   *roundTrip
}

// window returns how many units a slot may hold. It is 1 for a plugin that makes HTTP calls: a fast unit must not wait behind a slow call.
func (p *pace) window() int {
	unit, known := p.latency.expected()
	if !known || p.plugin.Load().callsOut {
		return 1
	}
	least, trip := 1, p.roundTrip.duration()
	if idlesInTurns := trip >= distantBroker && unit < min(tripsPerUnit*trip, longestPrefetchedUnit); idlesInTurns {
		least = 2
	}
	if p.hasDatabase { // its statements may wait for locks
		return least
	}
	stretch := p.stretch()
	return min(max(int(time.Duration(stretch)*windowSpan/unit), least), stretch*windowMax)
}

// stretch is the factor by which the window grows, so that the round trips of a turn stay small beside the work that it fetches.
func (p *pace) stretch() int {
	if trip := p.roundTrip.duration(); trip >= distantBroker {
		return min(int(2*trip/distantBroker), maxStretch)
	}
	return 1
}

// sawBacklog is called when a larger window would have fetched more.
func (p *pace) sawBacklog(ctx context.Context) { p.roundTrip.refresh(ctx) }

// runLength is how many units of one session a turn may fetch.
func (p *pace) runLength() int {
	if !p.plugin.Load().isolated {
		return 1
	}
	return min(p.window(), windowMax, 1+p.streak.length()/2)
}

// affordable returns how many slots a reader should ask for: all that it wants, or its part of what fits in memory.
func (p *pace) affordable(wanted int) int {
	if fit := maxAttempts(p.plugin.Load().runner); fit > 0 {
		return min(wanted, max(fit/maxReadersPerQueue, 1))
	}
	return wanted
}
