package broker

import (
	"cmp"
	"context"
	"strconv"
	"time"
)

// Defaults and limits of job queues.
const (
	DefaultJobRetention    = 24 * time.Hour
	DefaultMaxFinishedJobs = 100_000
	DefaultJobMaxWait      = time.Hour
	DefaultJobHistoryKeep  = 90 * 24 * time.Hour

	MaxFinishedJobBytes = 256 << 20 // the default of JobSettings.MaxFinishedBytes
	MaxKeptInputBytes   = 64 << 20  // of the large inputs that the finished jobs of one queue keep
	MaxJobProgress      = 1 << 10

	MaxCancelledLock = 10 * time.Minute // from a job's cancellation until renewals no longer keep its lock token
	MaxJobPage       = 1000
)

// PropertyCancelled marks the delivery of a job that is being cancelled. Its receiver should release it without doing the work.
const PropertyCancelled = "parley.cancelled"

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
	return JobSettings{Retention: DefaultJobRetention, MaxFinished: DefaultMaxFinishedJobs, MaxWait: DefaultJobMaxWait}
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

// JobStatuses lists the statuses in the order of a job's life.
func JobStatuses() []JobStatus {
	return []JobStatus{JobScheduled, JobQueued, JobRunning, JobRetrying, JobWaiting, JobCompleted, JobFailed, JobCancelled}
}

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
	EndedBy     string // the ShortDigest of the version that completed or failed any other job; "" if that is not known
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

// JobPage is one page of a list of jobs, newest first.
type JobPage struct {
	Jobs   []Job
	Next   string              // the cursor of the next page; "" on the last
	Counts map[JobStatus]int64 // of the whole queue; nil in a search

	Examined    int              // how many jobs a search examined
	Since       time.Time        // a search has examined the jobs that were created from this time on; zero if there are none
	NotKept     int              // how many of those had no stored properties to match
	NoVersion   int              // how many completed or failed ones had no version to match
	Unavailable map[string]error // the queues that a search could not read

	MoreChildren int // the matching children that a search for top-level jobs has left out
}

// JobSearch selects jobs. A zero condition selects all.
type JobSearch struct {
	Queues       []string
	Status       JobStatus
	IDPrefix     string
	Version      string              // a prefix of the digest that Job.Version, Job.EndedBy or a failed attempt names
	Since, Until time.Time           // of their creation; Until is excluded
	Match        func(*Message) bool // gets a job's Input, without the body
	Cursor       string
	Limit        int
}

// JobRerun says how a finished job is started again.
type JobRerun struct {
	Key     string         // a repeat with this key starts nothing; "" for none
	From    string         // the step at which a workflow goes on, or ""
	Journal *JournalCommit // with From, its history before that step
	Input   *[]byte        // replaces the kept input; nil: unchanged
}

// JobReport is the heartbeat of one running job, by its reader and id or by its lock token.
type JobReport struct {
	Reader, ID string
	Token      string
	Progress   []byte     // nil: unchanged
	Output     *JobAppend // only in a call that reports nothing else
}

// Jobs reads and controls the jobs of job queues. A job is named by its id and uid. An empty uid means the id's current job: its oldest
// unfinished one, or else its latest. Errors: ErrUnknownEntity, ErrNotJobQueue, ErrUnknownJob.
type Jobs interface {
	// Job returns one job, with its result.
	Job(ctx context.Context, queue, id, uid string) (Job, error)
	// StartedJob returns the job that a send started, debounced or repeated.
	StartedJob(ctx context.Context, queue string, sent Receipt) (Job, error)
	// ListJobs returns up to limit jobs, of any status for "". A job appears once across pages, even if its status changes meanwhile.
	ListJobs(ctx context.Context, queue string, status JobStatus, cursor string, limit int) (JobPage, error)
	// WatchJob calls yield with the job and with each change that it sees, until the job is Done or yield returns false. It stays with that
	// job when its id is used again, and outlasts an outage of the store.
	WatchJob(ctx context.Context, queue, id, uid string, yield func(Job) bool) error
	// CancelJob ends a job that is not locked. A locked one is returned as Cancelling: its attempt is interrupted, and commits only if its database
	// transaction commits first. Cancelling again is no error. It returns ErrJobStatus if the job has completed or finally failed.
	CancelJob(ctx context.Context, queue, id, uid string) (Job, error)
	// RetryJob resubmits the dead letter of a failed job, or ends the backoff of a retrying one. Otherwise it returns ErrJobStatus.
	RetryJob(ctx context.Context, queue, id, uid string) (Job, error)
	// ReportJobs stores progress or output, and returns for each report nil, ErrJobCancelled or ErrLockLost.
	ReportJobs(ctx context.Context, queue string, reports []JobReport) ([]error, error)
}

// IsJob reports whether m is the message of a job, and not its dead letter.
func (m *Message) IsJob() bool { return m.JobUID != "" && m.Dead == nil }

// CheckJobProgress rejects progress that is too large.
func CheckJobProgress(progress []byte) error {
	if len(progress) > MaxJobProgress {
		return ErrJobDataSize.With("the progress has %d bytes, and the limit is %d; report a number or a short summary", len(progress), MaxJobProgress)
	}
	return nil
}

// CheckJobs returns what is wrong with the job settings of q, alone or together with its other settings.
func (q *QueueSettings) CheckJobs() error {
	const silentRemoval = "would remove the message of a job that has not ended; cancel the job instead"
	if !q.Jobs.On() {
		return nil
	}
	for _, rule := range []struct {
		broken  bool
		problem string
	}{
		{q.Topic != nil || q.Subscription != nil, "only a queue can have them; forward a subscription to a job queue with forward_to"},
		{q.Jobs.Retention < time.Second, "retention must be at least 1s"},
		{q.Jobs.MaxFinished < 1, "max_finished must be at least 1"},
		{q.Jobs.MaxFinishedBytes < 0, "max_finished_bytes must not be negative"},
		{q.Jobs.MaxWait < time.Millisecond, "max_wait must be at least 1ms"},
		{q.Jobs.History.Database == "" && q.Jobs.History.Keep != 0, "history needs a database"},
		{q.Jobs.History.Database != "" && q.Jobs.History.Keep < time.Second, "history.keep must be at least 1s"},
		{q.DefaultTTL != 0, "default_message_time_to_live " + silentRemoval},
		{q.DeadLetterTTL || q.ExpireSessions, "jobs never expire; remove dead_lettering_on_message_expiration and expire_whole_sessions"},
		{q.ForwardTo != "", "a queue with forward_to runs nothing; set jobs on the queue that it forwards to"},
		{q.ForwardDeadTo != "", "a failed job needs its dead letter for a retry; remove forward_dead_letters_to"},
		{q.RequiresSession, "each job is a session of its own; remove requires_session"},
		{q.AfterDeadLetter() != "park", "a failed job waits for its retry, so on_dead_letter must be park"},
	} {
		if rule.broken {
			return ErrInvalid.With("queue %q: jobs: %s", q.Name, rule.problem)
		}
	}
	return nil
}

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
