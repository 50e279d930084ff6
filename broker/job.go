package broker

import (
	"cmp"
	"strconv"
	"time"
)

// Defaults of job queues.
const (
	DefaultJobRetention    = 24 * time.Hour
	DefaultMaxFinishedJobs = 100_000
	defaultJobMaxWait      = time.Hour

	MaxFinishedJobBytes = 256 << 20 // the default of JobSettings.MaxFinishedBytes

)

// JobSettings makes each message of a queue a job, with a status and a result. The zero value is off.
type JobSettings struct {
	Retention   time.Duration // of a finished job
	MaxFinished int           // finished jobs that are kept
	MaxWait     time.Duration // the longest that debouncing can delay a job after its first start
	DropInput   bool          `json:",omitempty"` // a job keeps neither its input, nor its type and properties
	History     JobHistory    `json:",omitzero"`

	// MaxFinishedBytes bounds the results, errors, output and journals of the finished jobs. 0 means MaxFinishedJobBytes.
	MaxFinishedBytes int `json:",omitempty"`
}

// FinishedByteLimit returns MaxFinishedBytes, or its default.
func (s JobSettings) FinishedByteLimit() int { return cmp.Or(s.MaxFinishedBytes, MaxFinishedJobBytes) }

// FinishedJobs describes the history that a job queue has now.
type FinishedJobs struct {
	Count, Bytes int64
	Oldest       time.Time // when the oldest one finished; zero: there is none

	// EvictedEarly counts the jobs ever deleted before their retention, by cause: max_finished, max_finished_bytes, max_size or maxmemory.
	EvictedEarly map[string]int64
}

// JobHistory has hosts copy a queue's finished jobs to PostgreSQL. The zero value is off.
type JobHistory struct {
	Database string        // its name in the hosts' config file
	Keep     time.Duration // from a job's end
}

// DefaultJobs returns the settings of `jobs: {}`.
func DefaultJobs() JobSettings {
	return JobSettings{Retention: DefaultJobRetention, MaxFinished: DefaultMaxFinishedJobs, MaxWait: defaultJobMaxWait}
}

// On reports whether the queue has jobs.
func (s JobSettings) On() bool { return s != JobSettings{} }

// JobStatus is the stage of a job's lifecycle.
type JobStatus string

// The statuses of a job.
const (
	JobScheduled JobStatus = "scheduled" // delayed or debounced
	JobQueued    JobStatus = "queued"
	JobRunning   JobStatus = "running"  // locked by a host or a receiver
	JobRetrying  JobStatus = "retrying" // in backoff after a failed or postponed attempt
	JobWaiting   JobStatus = "waiting"  // a workflow that sleeps, or awaits a signal or children
	JobCompleted JobStatus = "completed"
	JobFailed    JobStatus = "failed"
	JobCancelled JobStatus = "cancelled"
)

// Done reports whether nothing more happens to the job by itself. A failed job can still be retried while it has its dead letter.
func (s JobStatus) Done() bool { return s == JobCompleted || s == JobFailed || s == JobCancelled }

// Job is the record of one message of a job queue.
type Job struct {
	ID     string // the message id; it can be used again once the job is final
	UID    string // tells apart the jobs that had the same id
	Status JobStatus
	Owner  string // SendOptions.JobOwner of its start

	Progress []byte // the latest that any attempt reported; nil: none
	Result   []byte // of a completed job; nil: none. Lists and CancelJob leave it out
	Error    string // why it failed, or why its last attempt did while it is unfinished
	Reason   string // of its dead letter

	ResultIsText bool // Result is a string, although it would parse as another JSON value

	Attempt  int       // how often it was delivered; of a workflow, since its last commit
	Attempts []Attempt // those that failed, oldest first

	SequenceNumber int64  // of its message, or of its dead letter
	DeadLettered   bool   // it failed and still has its dead letter, so it keeps its id and can be retried
	Cancelling     bool   // it was cancelled, but has not ended yet
	After          string // the uid of the unfinished job with the same id that this debounced one waits for
	AlsoCancelled  string // the uid of the debounced job that waited for this one, and was cancelled with it
	TraceID        string // of the send that started it, or a workflow's latest trace; "" if it was not traced

	Version     string // the digest that a workflow is pinned to; "" for any other job
	EndedBy     string // the model.ShortDigest of the version that completed or failed any other job; "" if that is not known
	WaitsFor    string // what an unfinished workflow does or awaits, in words
	ParentQueue string // of the workflow that started it as a child
	ParentID    string

	EarlyCancel *EarlyCancel // nil unless a cancel was waiting when it was started

	IgnoredSignals int // how many signals a completed job has got although it was no workflow

	Archived bool     // it has left Redis, and was read from the history
	Queue    string   // only in the result of a search
	Priority int      // 1 (last) to 10 (first)
	Input    *Message // the type and properties of its start, or nil if they were not kept. Body is nil unless it was asked for and kept

	RerunOf   string // the uid of the job that this one runs again
	RerunFrom string // the step from which this rerun began
	RerunAs   string // the uid of this job's latest rerun

	CreatedAt  time.Time
	DueAt      time.Time // while it is scheduled or retrying, or waiting with a deadline
	StartedAt  time.Time // of its first attempt
	ProgressAt time.Time // when Progress was reported; zero if that is not known
	FinishedAt time.Time
}

// EarlyCancel is a handler's cancel that found no job with its id, and so cancelled the next one.
type EarlyCancel struct {
	At        time.Time // when it reached the job's queue
	Queue     string    // of the handler; "" if an older host ran it
	MessageID string    // of the message or job that it handled; "" for a batch
}

// IsJob reports whether m is the message of a job, and not its dead letter.
func (m *Message) IsJob() bool { return m.JobUID != "" && m.Dead == nil }

func (s JobSettings) words() []Setting {
	if !s.On() {
		return nil
	}
	words := []Setting{{"jobs.retention", spanText(s.Retention)}, {"jobs.max_finished", strconv.Itoa(s.MaxFinished)}, {"jobs.max_wait", spanText(s.MaxWait)}}
	if s.MaxFinishedBytes > 0 {
		words = append(words, Setting{"jobs.max_finished_bytes", sizeText(s.MaxFinishedBytes)})
	}
	if s.DropInput {
		words = append(words, Setting{"jobs.keep_input", "off"})
	}
	if s.History.Database != "" {
		words = append(words, Setting{"jobs.history.database", s.History.Database}, Setting{"jobs.history.keep", spanText(s.History.Keep)})
	}
	return words
}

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

// Cancellation says whether and how a workflow is cancelled.
type Cancellation int

// The levels of cancellation.
const (
	NotCancelled  Cancellation = iota
	CancelAndUndo              // cancel and await its children, then run its undo steps
	CancelAtOnce               // only cancel its children
)

// JournalHead is the state of a workflow at one moment.
type JournalHead struct {
	Now      time.Time // by the broker's clock
	Pages    int
	Position string // of its last commit
	Digest   string // of the version that it is pinned to
	HasMail  bool
	Cancel   Cancellation
	Upgrade  bool      // its next delivery should try the current version
	RetryAt  time.Time // the end of its step's backoff, if other waits may interrupt that

	// Step is the step that was due. It is set only in the message of a model.DeadAttempt.
	Step WorkflowStep
}

// WorkflowStep names a step of a workflow. It is zero for none.
type WorkflowStep struct {
	Kind string // "step" or "undo"
	Name string
}

// JobSignal is a named value for a workflow.
type JobSignal struct {
	Name string
	Body []byte // JSON, or empty
	Key  string // a second signal with this key is dropped; "": a new one

	Traceparent string // the W3C context that the workflow's trace links to; a traced client sets it
}
