package invariant

import (
	"slices"

	"parley/broker"
)

// placeCounter is a counter of the messages in some places.
type placeCounter struct {
	name   string // as it is stored
	word   string // its display name
	what   string // what it counts
	of     func(*broker.Counts) *int64
	places []broker.Place
}

const inThatPlace = "messages in that place"

var counters = []placeCounter{
	{
		"ready", "ready", inThatPlace, func(c *broker.Counts) *int64 { return &c.Ready },
		[]broker.Place{broker.PlaceUnread, broker.PlaceBacklog, broker.PlaceBack},
	},
	{"locked", "locked", inThatPlace, func(c *broker.Counts) *int64 { return &c.Locked }, []broker.Place{broker.PlaceHeld}},
	{"retrying", "retrying", inThatPlace, func(c *broker.Counts) *int64 { return &c.Retrying }, []broker.Place{broker.PlaceRetry}},
	{"scheduled", "scheduled", inThatPlace, func(c *broker.Counts) *int64 { return &c.Scheduled }, []broker.Place{broker.PlaceScheduled}},
	{"deferred", "deferred", inThatPlace, func(c *broker.Counts) *int64 { return &c.Deferred }, []broker.Place{broker.PlaceDeferred}},
	{"dead_letter", "dead_letter", "dead letters", func(c *broker.Counts) *int64 { return &c.DeadLetter }, []broker.Place{broker.PlaceDead}},
	{"tx", "transmission", "messages in transmission", func(c *broker.Counts) *int64 { return &c.Transmission }, []broker.Place{broker.PlaceTransit}},
	{"transfer_dead_letter", "transfer_dead_letter", "transfer dead letters", func(c *broker.Counts) *int64 { return &c.TransferDeadLetter }, []broker.Place{broker.PlaceTransDead}},
}

func (k placeCounter) has(p broker.Place) bool { return slices.Contains(k.places, p) }

func (c *Checker) counter(k Counter, word string) {
	if k.Got != k.Want {
		c.report(Counted, About{Name: word, Counter: k.Name, Other: k.Of}, k.Want, k.Got)
	}
}
