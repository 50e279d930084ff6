package model

import (
	"context"
	"time"

	"parley/broker"
)

// Defaults and limits of job queues.
const (
	DefaultJobHistoryKeep = 90 * 24 * time.Hour
	MaxKeptInputBytes     = 64 << 20 // of the large inputs that the finished jobs of one queue keep
	MaxJobProgress        = 1 << 10
	MaxCancelledLock      = 10 * time.Minute // from a job's cancellation until renewals no longer keep its lock token
	MaxJobPage            = 1000
)

// PropertyCancelled marks the delivery of a job that is being cancelled. Its receiver should release it without doing the work.
const PropertyCancelled = "parley.cancelled"

// JobStatuses lists the statuses in the order of a job's life.
func JobStatuses() []broker.JobStatus {
	return []broker.JobStatus{broker.JobScheduled, broker.JobQueued, broker.JobRunning, broker.JobRetrying, broker.JobWaiting, broker.JobCompleted, broker.JobFailed, broker.JobCancelled}
}

// JobPage is one page of a list of jobs, newest first.
type JobPage struct {
	Jobs   []broker.Job
	Next   string                     // the cursor of the next page; "" on the last
	Counts map[broker.JobStatus]int64 // of the whole queue; nil in a search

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
	Status       broker.JobStatus
	IDPrefix     string
	Version      string                     // a prefix of the digest that Job.Version, Job.EndedBy or a failed attempt names
	Since, Until time.Time                  // of their creation; Until is excluded
	Match        func(*broker.Message) bool // gets a job's Input, without the body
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
	Progress   []byte            // nil: unchanged
	Output     *broker.JobAppend // only in a call that reports nothing else
}

// Jobs reads and controls the jobs of job queues. A job is named by its id and uid. An empty uid means the id's current job: its oldest
// unfinished one, or else its latest. Errors: ErrUnknownEntity, ErrNotJobQueue, ErrUnknownJob.
type Jobs interface {
	// Job returns one job, with its result.
	Job(ctx context.Context, queue, id, uid string) (broker.Job, error)
	// StartedJob returns the job that a send started, debounced or repeated.
	StartedJob(ctx context.Context, queue string, sent Receipt) (broker.Job, error)
	// ListJobs returns up to limit jobs, of any status for "". A job appears once across pages, even if its status changes meanwhile.
	ListJobs(ctx context.Context, queue string, status broker.JobStatus, cursor string, limit int) (JobPage, error)
	// WatchJob calls yield with the job and with each change that it sees, until the job is Done or yield returns false. It stays with that
	// job when its id is used again, and outlasts an outage of the store.
	WatchJob(ctx context.Context, queue, id, uid string, yield func(broker.Job) bool) error
	// CancelJob ends a job that is not locked. A locked one is returned as Cancelling: its attempt is interrupted, and commits only if its database
	// transaction commits first. Cancelling again is no error. It returns ErrJobStatus if the job has completed or finally failed.
	CancelJob(ctx context.Context, queue, id, uid string) (broker.Job, error)
	// RetryJob resubmits the dead letter of a failed job, or ends the backoff of a retrying one. Otherwise it returns ErrJobStatus.
	RetryJob(ctx context.Context, queue, id, uid string) (broker.Job, error)
	// ReportJobs stores progress or output, and returns for each report nil, ErrJobCancelled or ErrLockLost.
	ReportJobs(ctx context.Context, queue string, reports []JobReport) ([]error, error)
}

// CheckJobProgress rejects progress that is too large.
func CheckJobProgress(progress []byte) error {
	if len(progress) > MaxJobProgress {
		return broker.ErrJobDataSize.With("the progress has %d bytes, and the limit is %d; report a number or a short summary", len(progress), MaxJobProgress)
	}
	return nil
}

// CheckJobs returns what is wrong with the job settings of q, alone or together with its other settings.
func CheckJobs(q *broker.QueueSettings) error {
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
			return broker.ErrInvalid.With("queue %q: jobs: %s", q.Name, rule.problem)
		}
	}
	return nil
}

// Limits of a job's output.
const (
	MaxJobOutput      = 4 << 20   // of its attempts that were not discarded, and ten times that of all; each event also counts 64 bytes
	MaxJobOutputChunk = 256 << 10 // of one JobAppend
)

// JobOutput is one event of a job's output.
type JobOutput struct {
	Type     broker.OutputType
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
