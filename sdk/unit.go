package sdk

import (
	"iter"
	"time"

	"parley/sdk/abi"
)

// Unit is one unit of work: the messages of one conversation group, one plain message, or with batch_wait several.
//
// A Unit is valid until its handler, and the goroutines that it has left at work, have returned. After that (in a leftover goroutine, for example), its methods and those of its
// messages and conversations return ErrUnitDone or zero values, so they cannot affect a later attempt. Now and Random keep
// working.
type Unit struct {
	host host
	life life
	buf  *buffers
}

// ErrUnitDone is returned by the methods of a Unit, and of its messages and conversations, after its handler has returned.
var ErrUnitDone error = abi.ErrNoUnit

// buffers holds what was read from the host. Units that follow one another in an instance share one.
type buffers struct {
	scratch []byte // temporary buffer for values that become strings
	arena   []byte // bodies and values returned to the handler in this attempt

	inStatement bool // a goroutine is waiting for an SQL statement

	// spans is an *attempt.Spans once this attempt needs them. A field of that type would link 90 KB into every plugin.
	spans interface{ Activate() }
}

// reset makes b ready for the next attempt. Bytes returned in the previous one will be overwritten.
func (b *buffers) reset() {
	if b.scratch == nil {
		b.scratch = make([]byte, 256)
	}
	b.arena, b.spans, b.inStatement = b.arena[:0], nil, false
}

// call calls the host, unless the unit is over.
func (u *Unit) call(f func(h host) int32) int32 {
	if !u.life.enter() {
		return int32(abi.ErrNoUnit)
	}
	n := f(u.host)
	u.life.leave()
	return n
}

// do is call for host functions that return only success or an error.
func (u *Unit) do(f func(h host) int32) error { return result(u.call(f)) }

// Len is the number of messages, 1 or more.
func (u *Unit) Len() int { return int(max(u.call(host.messageCount), 0)) }

// Message returns message i, from 0, in receive order. An i that is not below Len gives a message without content.
func (u *Unit) Message(i int) Message { return Message{u, uint32(i)} }

// Messages is all messages in receive order: timers, then errors, then the rest by their place in the conversation.
// If the handler commits after it has left the loop early, the attempt fails as UnreadMessages, and each message comes again alone.
func (u *Unit) Messages() iter.Seq[Message] {
	return func(yield func(Message) bool) {
		count := u.Len()
		for i := range count {
			if count > 1 && (i == 0 || i == count-1) {
				u.Message(i).Sequence() // shows the host how far the loop has come, even if its body reads nothing
			}
			if !yield(u.Message(i)) {
				return
			}
		}
	}
}

// Config returns the value that the plugin's configuration has for key; "" when it has none.
func (u *Unit) Config(key string) string {
	s, _ := u.text(func(h host, buf []byte) int32 { return h.config(key, buf) })
	return s
}

// Secret returns the secret of that name, which the plugin's manifest asks for as the capability secret:NAME. Read it where it is used and keep no
// copy: the next unit may find a new one. The error is abi.ErrDenied without that capability, and abi.ErrNotFound when the host has no such secret.
func (u *Unit) Secret(name string) (string, error) {
	s, n := u.text(func(h host, buf []byte) int32 { return h.secret(name, buf) })
	return s, result(min(n, 0))
}

// Now is the host's clock.
func (u *Unit) Now() time.Time { return time.Unix(0, u.host.now()) }

// Random fills b with random bytes.
func (u *Unit) Random(b []byte) {
	for len(b) > 0 {
		n := min(len(b), maxRandom)
		u.host.random(b[:n])
		b = b[n:]
	}
}

// maxRandom is the most random bytes that the host returns per call.
const maxRandom = 64 << 10

// Traceparent is the W3C context of this attempt's span; "" when tracing is off. Sends carry it automatically.
func (u *Unit) Traceparent() string {
	s, _ := u.text(host.traceparent)
	return s
}

// Level is how important a log line is.
type Level int32

// The levels.
const (
	Debug = Level(abi.LevelDebug)
	Info  = Level(abi.LevelInfo)
	Warn  = Level(abi.LevelWarn)
	Error = Level(abi.LevelError)
)

// Log writes a line to the attempt's log. It is kept even if the attempt rolls back.
func (u *Unit) Log(level Level, text string) {
	u.activateSpan()
	u.call(func(h host) int32 { return h.log(int32(level), text) })
}

// text reads a value of any length as a string. n is below 0 when there is none.
func (u *Unit) text(read func(h host, buf []byte) int32) (s string, n int32) {
	n = u.call(func(h host) int32 {
		for {
			n := read(h, u.buf.scratch)
			if int(n) <= len(u.buf.scratch) {
				if n > 0 {
					s = string(u.buf.scratch[:n])
				}
				return n
			}
			u.buf.scratch = make([]byte, n)
		}
	})
	return s, n
}

const arenaChunk = 64 << 10

// bytes reads a value of any length into the arena, where it stays until the next attempt.
func (u *Unit) bytes(read func(h host, buf []byte) int32) (value []byte, n int32) {
	n = u.call(func(h host) int32 {
		for {
			b := u.buf
			free := b.arena[len(b.arena):cap(b.arena)]
			n := read(h, free)
			if n < 0 {
				return n
			}
			if int(n) <= len(free) {
				b.arena = b.arena[:len(b.arena)+int(n)]
				value = free[:n:n]
				return n
			}
			b.arena = make([]byte, 0, max(int(n), arenaChunk))
		}
	})
	return value, n
}
