package record

import (
	"strconv"
	"strings"
	"time"

	"parley/broker"
)

// Conversation is a value of the hash cv: the side of a conversation that has not ended.
type Conversation struct {
	Lock           string // name of its group's lock
	Lane           string
	State          broker.State
	NextSend       int64
	NextReceive    int64
	InTransmission int64
	Unsequenced    int64 // waiting timers, Errors and resubmitted messages
	Timers         int64 // of these, timers
	Lost           []Gap // sequence numbers lost in transmission

	// Only an initiator has these.
	UnansweredSince string // ms
	TraceID         string // of its last request
	UnansweredTypes string // of the messages that it has sent since then, escaped, each followed by a comma; a workflow has none

	// Only the sides of a workflow's dialog have these.
	Handled string // how many of the workflow's messages are known to be handled: from the service's last message, or from a database's receipts
	Flush   string // how many must be handled before the service reports that
}

// Gap is a half-open range of sequence numbers.
type Gap struct{ From, To int64 }

// ParseConversation parses a value of the hash cv; ok is false if it is malformed.
func ParseConversation(v string) (c Conversation, ok bool) {
	f := strings.Split(v, "|")
	if len(f) < 8 {
		return c, false
	}
	c = Conversation{f[0], f[1], broker.State(f[2]), Int(f[3]), Int(f[4]), Int(f[5]), Int(f[6]), Int(f[7]), nil, "", "", "", "", ""}
	if len(f) > 10 {
		c.UnansweredSince, c.TraceID = f[9], f[10]
	}
	if len(f) > 11 {
		c.UnansweredTypes = f[11]
	}
	if len(f) > 13 {
		c.Handled, c.Flush = f[12], f[13]
	}
	if len(f) > 8 {
		for gap := range strings.FieldsSeq(f[8]) {
			from, to, _ := strings.Cut(gap, "-")
			c.Lost = append(c.Lost, Gap{Int(from), Int(to)})
		}
	}
	return c, true
}

// Waiting returns how many of the conversation's messages are waiting or locked here, given that done sequenced ones are resolved.
func (c *Conversation) Waiting(done int64) int64 {
	n := c.NextReceive - done + c.Unsequenced
	for _, g := range c.Lost {
		n -= max(0, g.To-max(g.From, done))
	}
	return n
}

// LockOf is the name of the lock in a value of cv.
func LockOf(v string) string {
	g, _, _ := strings.Cut(v, "|")
	return g
}

// Resolved counts a conversation's resolved messages from its two fields of the hash dc: those up to a number, and those settled out of order.
func Resolved(upto, early string) int64 {
	n := Int(upto)
	done := n
	for s := range strings.SplitSeq(early, ",") {
		if early != "" && Int(s) >= n {
			done++
		}
	}
	return done
}

// Endpoint is a value of the hash ep: the part of an endpoint that never changes.
type Endpoint struct {
	Role                string // I for the initiator, T for the target
	Service, FarService string
	FarHandle, Contract string
	Created, Expires    string // ms
	Lane                string
	Skipped             int64 // messages that were dead-lettered, purged or lost; only this changes, so no cache may supply it
}

// ParseEndpoint parses a value of the hash ep, or returns nil if it is malformed.
func ParseEndpoint(v string) *Endpoint {
	var f [9]string
	if copy(f[:], strings.Split(v, "|")) < 8 {
		return nil
	}
	return &Endpoint{f[0], Unescape(f[1]), Unescape(f[2]), f[3], Unescape(f[4]), f[5], f[6], f[7], Int(f[8])}
}

// Priority returns the priority of the endpoint's messages.
func (e *Endpoint) Priority() int {
	n, err := strconv.Atoi(e.Lane)
	if err != nil {
		return 5
	}
	return n
}

// Describe adds to a message of the conversation what its entry does not carry.
func (e *Endpoint) Describe(m *broker.Message) {
	m.Service, m.FarService, m.Contract, m.Priority = e.Service, e.FarService, e.Contract, e.Priority()
}

// ParseEnded reads a value of the hash ed, state|since, which describes an endpoint whose own side has ended.
func ParseEnded(v string) (state broker.State, since time.Time) {
	s, at, _ := strings.Cut(v, "|")
	return broker.State(s), Time(at)
}
