package workflow

import (
	"encoding/binary"
	"fmt"

	"parley/broker"
	"parley/sdk/abi"
)

// kind says what an entry records. Kinds are stored, so their numbers never change.
type kind uint8

// A command of the function has the number of its abi.Command.
const (
	kindStep    kind = abi.DoStep    // number: attempts at most
	kindUndo    kind = abi.DoUndo    //
	kindSleep   kind = abi.DoSleep   // number: the deadline
	kindAwait   kind = abi.DoSignal  // number: the deadline, or 0
	kindChild   kind = abi.DoChild   // text: its queue; number: as in the command; data: its input
	kindChanged kind = abi.DoChanged //
	kindReturn  kind = abi.DoReturn  // data: the result
	kindThrow   kind = abi.DoThrow   // data: the message
	kindRestart kind = abi.DoRestart // data: the input

	kindStart    kind = 32 // text: the seed; name: the message type, and keys of the latest signals before a restart; data: the input; number: its type
	kindResolved kind = 33 // number: a step's attempts, or the index of the signal that ends a wait; data: the result; name: its type
	kindRejected kind = 34 // number: a step's attempts; text: the reason; data: the message; name: the cause
	kindSignal   kind = 35 // text: its key; data: its body. Without a name, data has the options of the child before it
	kindCancel   kind = 36
	kindRerun    kind = 37 // what is before it was copied from another job; text: the seed of the keys of open and later commands

	// Only a worker's steps have these; see stepfailures.go.
	kindFailed    kind = 38 // an attempt. number: when the next is due; data: the message; text: the reason for which it parks the job
	kindPostponed kind = 39 // the same, but it does not count
	kindRetried   kind = 40 // an operator has retried the job, so all counts start over

	kindCancelChild kind = 41 // a worker's function has cancelled the child, which stays open until it has ended
)

var kindNames = map[kind]string{
	kindStep: "step", kindUndo: "undo", kindSleep: "sleep", kindAwait: "signal", kindChild: "child", kindChanged: "changed",
	kindReturn: "return", kindThrow: "throw", kindRestart: "restart", kindCancel: "cancel", kindRerun: "rerun",
}

func (k kind) isCommand() bool { return k >= kindStep && k <= kindRestart }
func (k kind) isWait() bool    { return k == kindSleep || k == kindAwait }
func (k kind) isOutcome() bool { return k == kindResolved || k == kindRejected }

// endsFunction reports whether the function is fed nothing after an entry of this kind.
func (k kind) endsFunction() bool {
	return k == kindReturn || k == kindThrow || k == kindRestart || k == kindCancel
}

type entry struct {
	kind    kind
	command int   // of an outcome, from 1
	at      int64 // Unix milliseconds
	number  int64
	name    string
	text    string
	data    []byte
}

// String names a command for people.
func (e *entry) String() string {
	switch {
	case e.kind == kindChild:
		return fmt.Sprintf("child %q on queue %q", e.name, e.queue())
	case e.name == "":
		return kindNames[e.kind]
	}
	return fmt.Sprintf("%s %q", kindNames[e.kind], e.name)
}

// entryOverhead is about what the numbers and lengths of an entry take.
const entryOverhead = 16

func (e *entry) size() int { return entryOverhead + len(e.name) + len(e.text) + len(e.data) }

// A page holds the entries of one commit. Its stamps chain it to the page before, so that a cached journal is never continued with the pages of another
// history, such as the one after a restart or after Redis lost writes.
type page struct {
	previous, stamp uint64
	entries         []entry
}

const (
	pageFormat = 1
	pageHeader = 17
)

func (p *page) encode() []byte {
	b := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64([]byte{pageFormat}, p.previous), p.stamp)
	for i := range p.entries {
		e := &p.entries[i]
		for _, n := range [...]int64{int64(e.kind), int64(e.command), e.at, e.number, int64(len(e.name)), int64(len(e.text)), int64(len(e.data))} {
			b = binary.AppendUvarint(b, uint64(n))
		}
		b = append(append(append(b, e.name...), e.text...), e.data...)
	}
	return b
}

var errDamaged = broker.ErrCorrupt.With("the journal is damaged, or a newer version of Parley wrote it")

func decodePage(b []byte) (p page, err error) {
	if len(b) < pageHeader || b[0] != pageFormat {
		return p, errDamaged
	}
	p.previous, p.stamp = binary.BigEndian.Uint64(b[1:]), binary.BigEndian.Uint64(b[9:])
	for b = b[pageHeader:]; len(b) > 0; {
		var n [7]uint64
		for i := range n {
			width := 0
			if n[i], width = binary.Uvarint(b); width <= 0 {
				return p, errDamaged
			}
			b = b[width:]
		}
		var parts [3][]byte
		for i, length := range n[4:] {
			if length > uint64(len(b)) {
				return p, errDamaged
			}
			parts[i], b = b[:length:length], b[length:]
		}
		p.entries = append(p.entries, entry{kind(n[0]), int(n[1]), int64(n[2]), int64(n[3]), string(parts[0]), string(parts[1]), parts[2]})
	}
	return p, nil
}
