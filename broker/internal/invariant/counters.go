package invariant

import (
	"parley/broker"
	"parley/internal/model"
)

// placeCounter is a counter of the messages in some places.
type placeCounter struct {
	name   string // as it is stored
	word   string // its display name
	what   string // what it counts
	of     func(*broker.Counts) *int64
	places []model.Place
}

const inThatPlace = "messages in that place"

var counters = []placeCounter{
	{
		"ready", "ready", inThatPlace, func(c *broker.Counts) *int64 { return &c.Ready },
		[]model.Place{model.PlaceUnread, model.PlaceBacklog, model.PlaceBack},
	},
	{"locked", "locked", inThatPlace, func(c *broker.Counts) *int64 { return &c.Locked }, []model.Place{model.PlaceHeld}},
	{"retrying", "retrying", inThatPlace, func(c *broker.Counts) *int64 { return &c.Retrying }, []model.Place{model.PlaceRetry}},
	{"scheduled", "scheduled", inThatPlace, func(c *broker.Counts) *int64 { return &c.Scheduled }, []model.Place{model.PlaceScheduled}},
	{"deferred", "deferred", inThatPlace, func(c *broker.Counts) *int64 { return &c.Deferred }, []model.Place{model.PlaceDeferred}},
	{"dead_letter", "dead_letter", "dead letters", func(c *broker.Counts) *int64 { return &c.DeadLetter }, []model.Place{model.PlaceDead}},
	{"tx", "transmission", "messages in transmission", func(c *broker.Counts) *int64 { return &c.Transmission }, []model.Place{model.PlaceTransit}},
	{"transfer_dead_letter", "transfer_dead_letter", "transfer dead letters", func(c *broker.Counts) *int64 { return &c.TransferDeadLetter }, []model.Place{model.PlaceTransDead}},
}

func (c *Checker) counter(k Counter, word string) {
	if k.Got != k.Want {
		c.Report(Counted, About{Name: word, Counter: k.Name, Other: k.Of}, k.Want, k.Got)
	}
}
