package broker

import "time"

// Limits of a job's output.
const (
	MaxJobOutput      = 4 << 20   // of its attempts that were not discarded, and ten times that of all; each event also counts 64 bytes
	MaxJobOutputChunk = 256 << 10 // of one JobAppend
)

// JobAppend adds a chunk to a job's output. Its report is answered with nil, ErrLockLost, or ErrJobDataSize once the output is truncated.
type JobAppend struct {
	Sequence int64 // 1 for an attempt's first, then 2 and so on. A repeat appends nothing
	Chunk    []byte

	// The holder of a lock token sets none of these.
	Attempt         string // unique to one run of the handler
	Step            string
	Commits, Failed bool // the attempt's last append has one of them
}

// OutputType is the type of an event in a job's output.
type OutputType string

// The types of events in a job's output.
const (
	OutputAttempt   OutputType = "attempt"   // an attempt begins to write
	OutputChunk     OutputType = "chunk"     // the attempt wrote a chunk
	OutputDiscard   OutputType = "discard"   // the attempt did not succeed, so ignore its chunks
	OutputTruncated OutputType = "truncated" // the rest of what the attempt wrote is missing
	OutputReset     OutputType = "reset"     // Redis lost events that the reader has, so the output starts over
	OutputEnd       OutputType = "end"       // the job has ended
)

// JobOutput is one event of a job's output.
type JobOutput struct {
	Type     OutputType
	Position string
	Attempt  int
	Data     string // by Type: the step's name, the chunk, the reason for truncating, or the job's status
}

// JobOutputRead asks for a page of a job's output.
type JobOutputRead struct {
	Queue, ID, UID string
	Owner          string        // if set, only a job of this owner is found
	After          string        // a position, which also names the job's uid; "" for the start
	Wait           time.Duration // for an event, if there is none
}

// JobOutputPage is a part of a job's output.
type JobOutputPage struct {
	Events   []JobOutput
	Position string // after the last of Events; pass it as JobOutputRead.After
	More     bool   // further events are stored
}
