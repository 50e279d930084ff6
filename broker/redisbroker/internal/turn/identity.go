package turn

import (
	"strconv"
	"sync"

	"parley/broker"
)

// identity is how the server identifies a reader: its queue, its name, and the number of its last answered call. If the server has another
// number, it has lost its last writes.
type identity struct {
	queue   string
	mu      sync.Mutex // guards the fields up to freed: Renew may run beside a Turn that resumes
	current string
	next    string // the new name of a resume that has no answer yet
	last    int64  // number of the last answered call that settled or delivered something
	gone    bool
	freed   bool  // its units were released, or a release is in progress
	calls   int64 // number of calls made
	// call is the number of the call whose outcome resume is to find out, "" when it was never sent.
	call string
}

// Name implements model.Reader.
func (id *identity) Name() string {
	id.mu.Lock()
	defer id.mu.Unlock()
	return id.current
}

func (id *identity) isGone() bool {
	id.mu.Lock()
	defer id.mu.Unlock()
	return id.gone
}

// leave ends the reader and returns the names to release, or none if that was already done. An unanswered resume may have
// registered the new name, so that is included.
func (id *identity) leave() []string {
	id.mu.Lock()
	defer id.mu.Unlock()
	freed := id.freed
	id.gone, id.freed = true, true
	switch {
	case freed:
		return nil
	case id.next != "":
		return []string{id.current, id.next}
	}
	return []string{id.current}
}

// fail ends the reader locally, without telling the server.
func (id *identity) fail() {
	id.mu.Lock()
	defer id.mu.Unlock()
	id.gone = true
}

// answered notes that the server has answered the call that was made, which settled or delivered something.
func (id *identity) answered() {
	id.mu.Lock()
	defer id.mu.Unlock()
	id.last = id.calls
}

// callNumber names one turn call: a reader counts its calls.
func (id *identity) callNumber() string {
	id.calls++
	return strconv.FormatInt(id.calls, 10)
}

// lastNumber is what the scripts compare with the reader's record.
func (id *identity) lastNumber() string { return strconv.FormatInt(id.last, 10) }

// refusal converts a turn's one-word reply to an error, or returns nil for a regular reply.
func (id *identity) refusal(s string) error {
	switch s {
	case "FENCED", "EXISTS":
		return broker.ErrLockLost.With("reader %s of queue %q: its lease has ended, or the server lost its last writes", id.current, id.queue)
	case "NOENT":
		return broker.ErrUnknownEntity.With("queue %q is gone from Redis", id.queue)
	}
	return nil
}
