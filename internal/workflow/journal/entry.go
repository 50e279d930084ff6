package journal

import (
	"fmt"

	"parley/sdk/abi"
)

// Kind says what an entry records. Kinds are stored, so their numbers never change.
type Kind uint8

// The kinds of entries. The kind of a command equals its abi.Command number. Each comment says what the fields of Entry hold.
const (
	KindStep    Kind = abi.DoStep    // number: attempts at most
	KindUndo    Kind = abi.DoUndo    // an undo step that the function has registered
	KindSleep   Kind = abi.DoSleep   // number: the deadline
	KindAwait   Kind = abi.DoSignal  // number: the deadline, or 0; data: see IsFlush
	KindChild   Kind = abi.DoChild   // text: its queue; number: as in the command; data: its input
	KindChanged Kind = abi.DoChanged // a call of changed; name: its label
	KindReturn  Kind = abi.DoReturn  // data: the result
	KindThrow   Kind = abi.DoThrow   // data: the message; number: see IssuedKind
	KindRestart Kind = abi.DoRestart // data: the input

	KindStart    Kind = 32 // text: the seed; name: the message type, and keys of the latest signals before a restart; data: the input; number: its type
	KindResolved Kind = 33 // number: a step's attempts, or the index of the signal that ends a wait; data: the result; name: its type
	KindRejected Kind = 34 // number: a step's attempts; text: the reason; data: the message; name: the cause
	KindSignal   Kind = 35 // text: its key; data: its body. Without a name, data has the options of the child before it
	KindCancel   Kind = 36 // the job was cancelled, which ends the function
	KindRerun    Kind = 37 // what is before it was copied from another job; text: the seed of the keys of open and later commands

	// Only a worker's steps have these; see failures.go, and stepfailures.go in package workflow.
	KindFailed    Kind = 38 // an attempt. number: when the next is due; data: the message; text: the reason for which it parks the job
	KindPostponed Kind = 39 // the same, but it does not count
	KindRetried   Kind = 40 // an operator has retried the job, so all counts start over

	KindCancelChild Kind = 41 // a worker's function has cancelled the child, which stays open until it has ended
)

// KindNames has the names of kinds, as used in timelines, worker tasks and idempotency keys.
var KindNames = map[Kind]string{
	KindStep: "step", KindUndo: "undo", KindSleep: "sleep", KindAwait: "signal", KindChild: "child", KindChanged: "changed",
	KindReturn: "return", KindThrow: "throw", KindRestart: "restart", KindCancel: "cancel", KindRerun: "rerun",
}

// IsCommand reports whether k records a call that the function made, including its return, throw or restart.
func (k Kind) IsCommand() bool { return k >= KindStep && k <= KindRestart }

// IsWait reports whether k is a sleep or a wait for a signal.
func (k Kind) IsWait() bool { return k == KindSleep || k == KindAwait }

// IsOutcome reports whether k records how a command ended.
func (k Kind) IsOutcome() bool { return k == KindResolved || k == KindRejected }

// EndsFunction reports whether the function is fed nothing after an entry of this kind.
func (k Kind) EndsFunction() bool {
	return k == KindReturn || k == KindThrow || k == KindRestart || k == KindCancel
}

// Entry is one record of a journal. The meaning of Number, Name, Text and Data depends on Kind.
type Entry struct {
	Kind    Kind   // what the entry records
	Command int    // the number, from 1, of the command that an outcome, a failed attempt or a child's cancel refers to
	At      int64  // when it happened, in Unix milliseconds
	Number  int64  // an attempt count or limit, a time, an entry index or a flag; see Kind
	Name    string // the name of a command or signal; see Kind for other uses
	Text    string // a queue, seed, signal key or reason; see Kind
	Data    []byte // an input, result, signal body or error message
}

// IssuedKind is the kind with which the function makes a command. The host records a return or restart after an UnreadFailure as a throw.
func (e *Entry) IssuedKind() Kind {
	if replaced := Kind(e.Number); e.Kind == KindThrow && (replaced == KindReturn || replaced == KindRestart) {
		return replaced
	}
	return e.Kind
}

// String names a command for people.
func (e *Entry) String() string {
	switch {
	case e.Kind == KindChild:
		return fmt.Sprintf("child %q on queue %q", e.Name, e.Queue())
	case e.IsDialog() && e.Kind == KindStep:
		return fmt.Sprintf("the %s on dialog %q", e.ShownKind(), e.Label())
	case e.IsFlush():
		return fmt.Sprintf("the service of dialog %q to handle its messages", e.Label())
	case e.IsDialog():
		return fmt.Sprintf("a reply on dialog %q", e.Label())
	case e.Name == "":
		return KindNames[e.Kind]
	}
	return fmt.Sprintf("%s %q", KindNames[e.Kind], e.Name)
}

// entryOverhead is about what the numbers and lengths of an entry take.
const entryOverhead = 16

// Size is the number of bytes that the entry counts towards the journal's limit.
func (e *Entry) Size() int { return entryOverhead + len(e.Name) + len(e.Text) + len(e.Data) }
