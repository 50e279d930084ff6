package sdk

import (
	"math"
	"slices"
	"strconv"
	"time"

	"parley/sdk/abi"
)

// Outgoing is a message to be sent. The zero value of each field is its default.
type Outgoing struct {
	Type       string            // message type; "" is DEFAULT
	Properties map[string]string // names that begin with parley. or $ are reserved: abi.ErrInvalid
	Body       []byte
	ID         string        // message id; "": the host makes one. Send only
	Session    string        // session id; "": none. Send only
	Delay      time.Duration // becomes ready this long after the commit. Send only
	TTL        time.Duration // time to live; 0: forever. Send only
	Priority   int           // of a job: 1 (last) to 10 (first); 0 is 5. Send only

	Values   map[string]Value // typed properties; they override Properties of the same name
	Standard Standard         // subject, where to reply and the like
}

// Send sends out to a queue, or to a topic, whose subscriptions get it by their rules.
func (u *Unit) Send(queue string, out Outgoing) error {
	return u.do(func(h host) int32 { return h.queueSend(queue, &out, out.withPriority(u.properties(out.Properties))) })
}

func (out *Outgoing) withPriority(properties []byte) []byte {
	if out.Priority == 0 {
		return properties
	}
	return abi.AppendProperty(properties, abi.PriorityProperty, strconv.Itoa(out.Priority))
}

// properties encodes p in the arena, sorted by name, so that the same map is always the same bytes.
func (u *Unit) properties(p map[string]string) []byte {
	if len(p) == 0 {
		return nil
	}
	names := make([]string, 0, len(p))
	for name := range p {
		names = append(names, name)
	}
	slices.Sort(names)
	var list []byte
	for _, name := range names {
		list = abi.AppendProperty(list, name, p[name])
	}
	return list
}

// Dialog describes a conversation to begin.
type Dialog struct {
	From, To string        // services; From must be served by the plugin's own queue
	Contract string        // "" is DEFAULT
	Group    string        // conversation group to join; "": a fresh one
	Lifetime time.Duration // 0 or Forever: none
}

// Forever is the lifetime of a dialog that never expires.
const Forever = time.Duration(math.MaxInt64)

// Begin begins a dialog. Like everything else it exists only once the unit commits.
func (u *Unit) Begin(d Dialog) (Conversation, error) {
	ms := int64(d.Lifetime / time.Millisecond)
	if d.Lifetime == Forever {
		ms = -1
	}
	handle, n := u.text(func(h host, buf []byte) int32 { return h.dialogBegin(&d, ms, buf) })
	return Conversation{u, handle}, result(n)
}

// Conversation is this side of a dialog.
type Conversation struct {
	unit   *Unit
	handle string
}

// Conversation returns the conversation with the given handle, such as one saved in state.
func (u *Unit) Conversation(handle string) Conversation { return Conversation{u, handle} }

// Handle names the conversation; "" for that of a plain message.
func (c Conversation) Handle() string { return c.handle }

// do calls the host for c, and converts the result to an error.
func (c Conversation) do(f func(h host) int32) error { return result(c.call(f)) }

func (c Conversation) call(f func(h host) int32) int32 {
	return c.unit.call(func(h host) int32 {
		if c.handle == "" {
			return int32(abi.ErrUnknownConversation)
		}
		return f(h)
	})
}

// Send sends out on the conversation. Only Type, the properties and Body of out are used.
func (c Conversation) Send(out Outgoing) error {
	return c.do(func(h host) int32 {
		return h.dialogSend(c.handle, &out, out.withPriority(c.unit.properties(out.Properties)))
	})
}

// End ends this side of the conversation.
func (c Conversation) End() error {
	return c.do(func(h host) int32 { return h.dialogEnd(c.handle) })
}

// EndWithError ends the conversation with an error that the far side receives. code is above 0, text at most 3,000
// characters and not empty.
func (c Conversation) EndWithError(code int, text string) error {
	if code != int(int32(code)) {
		return abi.ErrInvalid
	}
	return c.do(func(h host) int32 { return h.dialogEndError(c.handle, int32(code), text) })
}

// MoveTo moves the conversation to another conversation group of the same service. A group that does not exist is made.
func (c Conversation) MoveTo(group string) error {
	return c.do(func(h host) int32 { return h.dialogMove(c.handle, group) })
}

// Timer asks for a DialogTimer message on this conversation after d, replacing the timer it may have. d is rounded up to
// whole milliseconds, since a timer never fires early. 0 cancels; a negative d is rejected.
func (c Conversation) Timer(d time.Duration) error {
	ms := d.Milliseconds()
	switch whole := time.Duration(ms) * time.Millisecond; {
	case d > whole:
		ms++
	case d < whole:
		ms--
	}
	return c.do(func(h host) int32 { return h.timerAfter(c.handle, ms) })
}

// TimerCron asks for a DialogTimer message at every time that a cron spec matches, in a time zone ("" is UTC).
func (c Conversation) TimerCron(spec, zone string) error {
	return c.do(func(h host) int32 { return h.timerCron(c.handle, spec, zone) })
}

// CancelTimer cancels the conversation's timer, if it has one, and withdraws a firing that still waits.
func (c Conversation) CancelTimer() error {
	return c.do(func(h host) int32 { return h.timerCancel(c.handle) })
}
