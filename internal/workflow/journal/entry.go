package journal

import (
	"fmt"

	"parley/sdk/abi"
)

// Kind says what an entry records. Kinds are stored, so their numbers never change.
type Kind uint8

// A command of the function has the number of its abi.Command.
const (
	KindStep    Kind = abi.DoStep    // number: attempts at most
	KindUndo    Kind = abi.DoUndo    //
	KindSleep   Kind = abi.DoSleep   // number: the deadline
	KindAwait   Kind = abi.DoSignal  // number: the deadline, or 0
	KindChild   Kind = abi.DoChild   // text: its queue; number: as in the command; data: its input
	KindChanged Kind = abi.DoChanged //
	KindReturn  Kind = abi.DoReturn  // data: the result
	KindThrow   Kind = abi.DoThrow   // data: the message
	KindRestart Kind = abi.DoRestart // data: the input

	KindStart    Kind = 32 // text: the seed; name: the message type, and keys of the latest signals before a restart; data: the input; number: its type
	KindResolved Kind = 33 // number: a step's attempts, or the index of the signal that ends a wait; data: the result; name: its type
	KindRejected Kind = 34 // number: a step's attempts; text: the reason; data: the message; name: the cause
	KindSignal   Kind = 35 // text: its key; data: its body. Without a name, data has the options of the child before it
	KindCancel   Kind = 36
	KindRerun    Kind = 37 // what is before it was copied from another job; text: the seed of the keys of open and later commands

	// Only a worker's steps have these; see stepfailures.go.
	KindFailed    Kind = 38 // an attempt. number: when the next is due; data: the message; text: the reason for which it parks the job
	KindPostponed Kind = 39 // the same, but it does not count
	KindRetried   Kind = 40 // an operator has retried the job, so all counts start over

	KindCancelChild Kind = 41 // a worker's function has cancelled the child, which stays open until it has ended
)

var KindNames = map[Kind]string{
	KindStep: "step", KindUndo: "undo", KindSleep: "sleep", KindAwait: "signal", KindChild: "child", KindChanged: "changed",
	KindReturn: "return", KindThrow: "throw", KindRestart: "restart", KindCancel: "cancel", KindRerun: "rerun",
}

func (k Kind) IsCommand() bool { return k >= KindStep && k <= KindRestart }
func (k Kind) IsWait() bool    { return k == KindSleep || k == KindAwait }
func (k Kind) IsOutcome() bool { return k == KindResolved || k == KindRejected }

// EndsFunction reports whether the function is fed nothing after an entry of this kind.
func (k Kind) EndsFunction() bool {
	return k == KindReturn || k == KindThrow || k == KindRestart || k == KindCancel
}

type Entry struct {
	Kind    Kind
	Command int   // of an outcome, from 1
	At      int64 // Unix milliseconds
	Number  int64
	Name    string
	Text    string
	Data    []byte
}

// String names a command for people.
func (e *Entry) String() string {
	switch {
	case e.Kind == KindChild:
		return fmt.Sprintf("child %q on queue %q", e.Name, e.Queue())
	case e.Name == "":
		return KindNames[e.Kind]
	}
	return fmt.Sprintf("%s %q", KindNames[e.Kind], e.Name)
}

// entryOverhead is about what the numbers and lengths of an entry take.
const entryOverhead = 16

func (e *Entry) Size() int { return entryOverhead + len(e.Name) + len(e.Text) + len(e.Data) }
