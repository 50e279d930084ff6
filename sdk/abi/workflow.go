package abi

import "encoding/binary"

// An Instruction is what workflow_next tells the SDK to do with one suspended workflow function.
type Instruction struct {
	Kind     uint32
	Function uint32 // names the function from its start to its drop
	Command  uint32 // what workflow_do returned
	Time     int64  // the function's clock from now on, in Unix milliseconds
	Text     string
	Data     []byte
}

// Kinds of Instruction. Except after NextDrop, the SDK runs the function until it blocks before it asks for the next.
const (
	NextStart   = 1 + iota // call the function with the input Data. Text seeds its random numbers. Command is 1 if Data is a string that reads as other JSON
	NextResolve            // Command has the result Data
	NextReject             // Command has failed with the reason Text and the message Data
	NextRun                // run the body of the step or undo step Command, with the idempotency key Text, and report DoStepResult
	NextDrop               // forget the function, if it is still known
)

// Reasons of NextReject.
const (
	RejectStep      = "StepFailed"
	RejectChild     = "ChildFailed"
	RejectCancelled = "ChildCancelled"
	RejectTimeout   = "Timeout" // of a signal
	RejectLost      = "Lost"    // a wait is closed after DoLose. The message is its deadline in Unix milliseconds, or 0
)

// TextPrefix precedes the JSON string that the host makes of plain text which would otherwise read as another JSON value.
const TextPrefix = "\t\r"

// CausePrefix begins an argument of fail that is not the error's text, but its cause as JSON. A call with the text must follow.
const CausePrefix = "\x00cause:"

const instructionHeader = 24

// Append appends the encoding of i to b: kind, function, command and the length of the text as 32 bits each, the time as 64, all little-endian, then
// text and data.
func (i *Instruction) Append(b []byte) []byte {
	for _, n := range [...]uint32{i.Kind, i.Function, i.Command, uint32(len(i.Text))} {
		b = binary.LittleEndian.AppendUint32(b, n)
	}
	return append(append(binary.LittleEndian.AppendUint64(b, uint64(i.Time)), i.Text...), i.Data...)
}

// DecodeInstruction reads what the host wrote with Append. Data is part of b.
func DecodeInstruction(b []byte) Instruction {
	le := binary.LittleEndian
	end := instructionHeader + le.Uint32(b[12:])
	return Instruction{le.Uint32(b), le.Uint32(b[4:]), le.Uint32(b[8:]), int64(le.Uint64(b[16:])), string(b[instructionHeader:end]), b[end:]}
}

// A Command is what a workflow function asks of the host, by workflow_do.
type Command struct {
	Kind   uint32
	Name   string
	Queue  string
	Data   []byte
	Number int64
}

// Kinds of Command that describe a value or an error.
const (
	DoTypedOutcomes = 20 + iota // the function takes results with TextPrefix, and a line with the cause after the reason in the Text of a NextReject
	DoCause                     // the DoThrow that follows has the cause Data, as JSON
	DoInvalidValue              // a result or an input is no JSON, as the message Data says; the attempt is about to fail
)

// Kinds of Command.
const (
	DoStep       = 1 + iota // Number limits its attempts; 0: the queue's limit, which ends in the dead-letter queue
	DoUndo                  // register an undo step
	DoSleep                 // for Number milliseconds
	DoSignal                // await one, for Number milliseconds; negative: without a limit
	DoChild                 // start a job on Queue with the body Data. Number 1: its dead letter awaits a retry
	DoChanged               // answers 0 if the job passed this point before the label Name existed
	DoReturn                // the function has the result Data
	DoThrow                 // the function has failed with the message Data
	DoRestart               // begin again with the input Data
	DoStepResult            // the body that NextRun began has the result Data
	DoStepFatal             // that body is about to fail the attempt, and must not be retried
	DoOptions               // Data has options of the next command, as JSON
	DoLose                  // nothing awaits the step, sleep or signal with the command Number any more. A negative Number takes that back
	DoInvalid               // the code or its input has the fault Data, which no retry helps. With a Number, only if that step ran in this attempt
)
