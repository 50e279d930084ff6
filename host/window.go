package host

import (
	"time"

	"parley/internal/model"
)

// The prefetch window: how many units a slot may hold. Throughput depends on the units per turn. With two readers of 8 slots, Redis spends a sixth less per message at 8 per
// slot than at 4, and another tenth less at 16. A slow handler gets only one announced unit, so that crashes are counted exactly.
const (
	windowSpan  = 2 * time.Millisecond // a slot gets as many units as it should finish in this time
	windowUsual = 16                   // the usual upper bound
	windowMax   = 32                   // the upper bound where widest allows it

	wideTurn = 256     // a window above windowUsual must keep a turn within this many units
	wideUnit = 1 << 10 // and needs bodies of at most this many bytes on average

	spareOffer = 16 // the room that a reader offers to an empty queue
)

// With a distant broker, workers would idle while a turn is in flight.
const (
	distantBroker = 500 * time.Microsecond // the least round trip that counts
	maxStretch    = 4                      // of windowSpan, windowMax and wideTurn
	largestTurn   = 1000                   // what one script call delivers

	// A slot gets a second unit if one takes less than both of these.
	tripsPerUnit          = 16
	longestPrefetchedUnit = prefetchTimeout / 4
)

// widest returns the upper bound on a reader's prefetch window, after a turn that offered room for offered units, got units, and left messages waiting.
//
// A turn that gets fewer has found the queue empty, or messages of locked groups. Redis must move those to backlogs, which costs several times
// as much, and a wider window would lock more groups. Each offered place costs Redis time even if it stays empty, so the next turn
// offers only about twice what there was. Large bodies gain nothing from a larger turn.
func widest(slots, offered int, units []*model.Unit, waiting int64, stretch int) int {
	if got := countUnits(units); got < offered {
		expected := 2*(got+int(min(waiting, int64(slots*windowUsual)))) + spareOffer
		return min((expected+slots-1)/slots, windowUsual)
	}
	bytes := 0
	for _, u := range units {
		if u.Group != "" {
			stretch = 1 // locking more groups costs more than the round trips that it saves
		}
		for i := range u.Messages {
			bytes += len(u.Messages[i].Body)
		}
	}
	if bytes > wideUnit*len(units) {
		return windowUsual
	}
	return min(max(min(stretch*wideTurn, largestTurn)/slots, windowUsual), stretch*windowMax)
}
