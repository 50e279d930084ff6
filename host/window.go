package host

import (
	"time"

	"parley/broker"
)

// How many units a slot may hold. The number of units in a turn decides the speed: two readers of 8 slots
// spend a sixth less of Redis a message with 8 a slot than with 4, and a tenth less again with 16. A slow handler has one announced unit only, so that a crash counts exactly.
const (
	windowSpan  = 2 * time.Millisecond // a slot gets as many units as it should finish in this time
	windowUsual = 16                   // and no more than these,
	windowMax   = 32                   // or these where widest allows it

	wideTurn = 256     // a window beyond windowUsual makes no turn larger than so many units
	wideUnit = 1 << 10 // and is for units whose bodies have at most so many bytes on average
)

// window returns how many announced units a slot may hold, going by the speed of the handler alone.
func (e *latencyEstimate) window() int {
	d, ok := e.expected()
	if !ok {
		return 1
	}
	return int(min(max(windowSpan/d, 1), windowMax))
}

// window is that of the latency estimate, or 1 for a plugin that calls out: a fast unit must not wait behind a slow call.
func (m *monitor) window() int {
	if m.runner.Load().callsOut || m.database != nil {
		return 1
	}
	return m.latency.window()
}

// widest returns the limit of the window of a reader with so many slots, after a turn that offered places and got units.
//
// A turn that falls short has found the queue empty, or messages of groups that are held. Redis must file those, which costs it several times as
// much, and a wider window would hold more groups. Large bodies gain nothing from a larger turn.
func widest(slots, offered int, units []*broker.Unit) int {
	if countUnits(units) < offered {
		return windowUsual
	}
	bytes := 0
	for _, u := range units {
		for i := range u.Messages {
			bytes += len(u.Messages[i].Body)
		}
	}
	if bytes > wideUnit*len(units) {
		return windowUsual
	}
	return min(max(wideTurn/slots, windowUsual), windowMax)
}
