package brokertest

import (
	"fmt"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// onceQueue detects duplicates.
const onceQueue = "once"

// duplicateRules are about messages with an id that their queue has had before (DD).
var duplicateRules = []test{
	{"only the message id is compared (DD-1)", func(e *env) {
		e.detect(model.ShortestDuplicateWindow)
		e.equal("first", e.told(message("a")), "[1]")
		other := broker.Outgoing{MessageID: "a", Body: []byte("something else"), Type: "t", SessionID: "s", Properties: map[string]string{"k": "v"}}
		e.equal("another message of that id", e.told(other), "[duplicate]")
		e.equal("another id, the same body", e.told(broker.Outgoing{MessageID: "A", Body: []byte("a")}), "[2]")
		e.equal("messages without an id", e.told(broker.Outgoing{Body: []byte("a")}, broker.Outgoing{Body: []byte("a")}), "[3 4]")
		e.equal("another queue", e.send(plainQueue, "a", "a"), "[1 2]")
		e.audit()
	}},
	{"a duplicate is accepted and dropped, and takes no number (DD-2)", func(e *env) {
		e.detect(model.ShortestDuplicateWindow)
		e.equal("a batch", e.told(message("a"), message("b"), message("a"), message("c")), "[1 2 duplicate 3]")
		e.equal("duplicates first", e.told(message("b"), message("c"), message("d"), message("a"), message("e")), "[duplicate duplicate 4 duplicate 5]")
		e.equal("nothing else", e.told(message("a")), "[duplicate]")
		e.equal("stored", e.drainAll(onceQueue), "[a b c d e]")
		e.equal("the next", e.told(message("f")), "[6]")
	}},
	{"a repeat of a call whose reply was lost answers the same receipts (DD-2)", func(e *env) {
		e.detect(model.ShortestDuplicateWindow)
		e.told(message("a"))
		e.h.LoseReply(0, 1)
		e.equal("told", e.told(message("b"), message("a"), message("c")), "[2 duplicate 3]")
		e.equal("stored", e.drainAll(onceQueue), "[a b c]")
	}},
	{"an id is known for the window from the first acceptance on, whatever became of its message (DD-3)", func(e *env) {
		e.detect(model.ShortestDuplicateWindow)
		e.told(message("a"), message("b"))
		e.equal("consumed", e.drainAll(onceQueue), "[a b]")
		e.advance(model.ShortestDuplicateWindow / 2)
		e.equal("half of it", e.told(message("a")), "[duplicate]")
		e.advance(model.ShortestDuplicateWindow/2 - time.Millisecond)
		e.equal("nearly all", e.told(message("a")), "[duplicate]")
		e.advance(time.Millisecond)
		e.equal("a dropped duplicate does not make it longer", e.told(message("a")), "[3]")
		e.advance(time.Hour)
		e.equal("long after", e.told(message("a"), message("b"), message("a")), "[4 5 duplicate]")
	}},
	{"scheduled messages are compared with others and others with them (DD-4)", func(e *env) {
		e.detect(time.Hour)
		later := message("a")
		later.Delay = time.Minute
		e.equal("scheduled", e.told(later), "[1]")
		e.equal("at once", e.told(message("a"), message("b")), "[duplicate 2]")
		later.MessageID = "b"
		e.equal("scheduled after", e.told(later), "[duplicate]")
		e.advance(time.Minute)
		e.equal("received", e.drainAll(onceQueue), "[b a]")
		e.equal("after it was enqueued", e.told(message("a")), "[duplicate]")
	}},
	{"what handlers send is compared too (DD-2)", func(e *env) {
		e.detect(time.Hour)
		e.told(message("a"))
		e.send(plainQueue, "p1", "p2")
		w := e.open(plainQueue, 1)
		w.commit(w.one("p1"), sendTo(onceQueue, "a"), sendTo(onceQueue, "b"), sendTo(onceQueue, "b"), sendTo(onceQueue, "c"))
		w.commit(w.one("p2"), sendTo(onceQueue, "c"), sendTo(onceQueue, ""), sendTo(onceQueue, ""))
		w.close()
		e.transmitAll(plainQueue)
		e.equal("stored", len(e.drainAll(onceQueue)), 5)
		e.equal("from outside", e.told(message("b"), message("c")), "[duplicate duplicate]")
		e.audit()
	}},
	{"a resubmitted message is no duplicate of itself (DD-5)", func(e *env) {
		e.detect(time.Hour)
		e.told(message("a"))
		w := e.open(onceQueue, 1)
		w.commit(w.one("a"), bury(0, "Bad"))
		r, err := e.h.Broker.Resubmit(e.ctx, onceQueue, 1)
		e.equal("resubmit", []any{r.SequenceNumber, err}, []any{2, nil})
		e.equal("sent once more", e.told(message("a")), "[duplicate]")
		e.equal("received", w.drain(), "[a]")
	}},
	{"duplicate detection can be turned off and on, and ids count from then; the window can be altered too", func(e *env) {
		e.detect(time.Hour)
		e.told(message("a"))
		e.alter(onceQueue, func(q *broker.QueueSettings) { q.DetectDuplicates = false })
		e.equal("while it is off", e.told(message("a")), "[2]")
		e.detect(time.Hour)
		e.equal("when it is on again", e.told(message("a")), "[3]")
		e.equal("and once more", e.told(message("a")), "[duplicate]")
		e.detect(model.ShortestDuplicateWindow)
		e.advance(model.ShortestDuplicateWindow)
		e.equal("a shorter window counts for what is known", e.told(message("a")), "[4]")
		for _, window := range []time.Duration{model.ShortestDuplicateWindow - 1, model.LongestDuplicateWindow + 1} {
			q := broker.DefaultQueue("new", false)
			q.DetectDuplicates, q.DuplicateWindow = true, window
			_, err := e.h.Broker.Apply(e.ctx, broker.Definitions{Queues: []broker.QueueSettings{q}}, false)
			e.wantErr(fmt.Sprint("a window of ", window), err, broker.ErrInvalid)
		}
	}},
}

// detect creates onceQueue with that duplicate detection window, or changes its window.
func (e *env) detect(window time.Duration) {
	e.t.Helper()
	q := atOnce(broker.DefaultQueue(onceQueue, false))
	q.DetectDuplicates, q.DuplicateWindow = true, window
	e.apply(broker.Definitions{Queues: []broker.QueueSettings{q}})
}

// told sends messages to onceQueue in one call and returns each receipt: its number, or that it was a duplicate.
func (e *env) told(msgs ...broker.Outgoing) []string {
	e.t.Helper()
	rs, err := e.h.Broker.Send(e.ctx, onceQueue, msgs...)
	if err != nil || len(rs) != len(msgs) {
		e.t.Fatalf("send %d messages to %s: %v, %d receipts", len(msgs), onceQueue, err, len(rs))
	}
	var out []string
	for _, r := range rs {
		switch {
		case r.Duplicate && r.SequenceNumber == 0:
			out = append(out, "duplicate")
		default:
			out = append(out, fmt.Sprint(r.SequenceNumber))
		}
	}
	return out
}
