package api

import (
	"fmt"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/filter"
)

// JobFilter selects jobs. The zero value selects all.
type JobFilter struct {
	Condition                  // on the properties with which a job was started
	Status    broker.JobStatus `json:"status,omitempty"`
	Type      string           `json:"message_type,omitempty"`
	IDPrefix  string           `json:"id_prefix,omitempty"`
	Since     time.Time        `json:"since,omitzero"` // created at or after this time
	Until     time.Time        `json:"until,omitzero"` // created before this time

	// Version is a prefix of a module's digest. It selects the workflows that are pinned to it, and the other jobs that it completed or failed.
	Version string `json:"version,omitempty"`
}

// IsZero reports whether f selects every job.
func (f JobFilter) IsZero() bool {
	return f.Where+string(f.Status)+f.Type+f.IDPrefix+f.Version == "" && len(f.Params) == 0 && f.Since.IsZero() && f.Until.IsZero()
}

// JobSearchRequest asks for one page of a search.
type JobSearchRequest struct {
	Queue  string // default: all job queues in the scope
	Filter JobFilter
	Words  string // each must occur, ignoring case, in the job's id, type, properties, input or errors
	Cursor string // Next of the previous page
	Max    int    // default DefaultPageSize, at most model.MaxJobPage

	// TopLevelFirst fills the page with jobs that have no parent, and only the room that is left with the newest children that it has passed.
	// No later page has the other children. Workflows get their Children.
	TopLevelFirst bool
}

// JobSearch is one page of a search, newest first, without inputs and results. A short page need not be the last.
type JobSearch struct {
	Jobs          []Job  `json:"items" nullable:"false"`
	Next          string `json:"next_cursor,omitempty"` // absent once the search has reached the oldest job
	Examined      int    `json:"examined"`
	Incomplete    string `json:"incomplete,omitempty"` // why the page may lack jobs that match
	SearchedSince Time   `json:"searched_since"`       // how far back the page has looked, by creation time; null if it examined no job

	MoreChildren int `json:"-"` // how many matches TopLevelFirst has left out
}

// What a bulk action can do to jobs.
const (
	JobsCancel = "cancel"
	JobsRetry  = "retry"
	JobsRerun  = "rerun"
	JobsForget = "forget" // needs the role manage and a condition, and covers the history too
)

// BulkJobsRequest is the part of a BulkRequest that acts on jobs.
type BulkJobsRequest struct {
	Action string    `json:"action"`
	Filter JobFilter `json:"filter,omitzero"`
	Words  string    `json:"words,omitempty"` // as in JobSearchRequest, but only whole words count: see PartialMatches
}

// BulkJobsPreview says what a bulk action on jobs would do.
type BulkJobsPreview struct {
	Matched    int64    `json:"matched"`
	Eligible   int64    `json:"eligible"`               // of those, how many the action applies to
	Sample     []Job    `json:"items" nullable:"false"` // the newest 25 of these
	Until      Time     `json:"until"`                  // give it to the action, so that it covers no newer job
	Incomplete string   `json:"incomplete,omitempty"`   // as in JobSearch
	Warnings   []string `json:"warnings,omitempty"`     // what the action destroys

	Partial PartialMatches `json:"partial_matches,omitzero"` // which the action leaves; Matched does not count them
}

// unrecordedFields describe a message's current state. A search sees only how a job was started, and would read them as zero.
var unrecordedFields = []struct {
	field  filter.System
	remedy string
}{
	{filter.DeliveryCount, "select by status, such as retrying or failed"},
	{filter.State, "select by status"},
	{filter.ScheduledEnqueueTimeUTC, "select the status scheduled"},
	{filter.Size, "give jobs a property with their size"},
}

// deadLetterFields are known only of a job that was started by forwarding a dead letter, or whose sender has used such a name.
var deadLetterFields = []string{
	filter.DeadLetterReason, filter.DeadLetterErrorDescription, filter.DeadLetterLastError, filter.DeadLetterAttempts,
	filter.DeadLetterPluginDigest, filter.DeadLetterTraceID, filter.ResubmitCount,
}

// Compile prepares f's condition for matching. It skips a job whose property has another type, so that order <> 7 never selects order '7'.
// It rejects system properties that a search does not know of a job.
func (f JobFilter) Compile() (*Matcher, error) {
	if err := checkVersion(f.Version); err != nil {
		return nil, err
	}
	matcher, err := f.Condition.Compile()
	if err != nil || matcher.where == nil {
		return matcher, err
	}
	for _, unrecorded := range unrecordedFields {
		if matcher.where.UsesSystem(unrecorded.field) {
			return nil, invalid("where: a job search has no sys.%s, because it reads only how a job was started; %s", unrecorded.field, unrecorded.remedy)
		}
	}
	matcher.ofJobs = true
	matcher.usedDeadLetterFields = slices.DeleteFunc(slices.Clone(deadLetterFields), func(name string) bool { return !matcher.where.Uses(name) })
	return matcher, nil
}

// evaluateJob fails where a missing dead-letter property would pass for "this job has never failed".
func (s *Matcher) evaluateJob(start *broker.Message) (filter.Verdict, error) {
	const remedy = "a job search does not read a job's dead letter, so it has no %s; select the status failed, or search the dead letters"
	seen := filter.Of(start)
	seen.CompareStrictly()
	for _, name := range s.usedDeadLetterFields {
		if seen.Get(name).Kind() == filter.KindMissing {
			return filter.Unknown, fmt.Errorf(remedy, name)
		}
	}
	if start.Properties[model.PropertyDeadLetterSource] == "" && s.where.UsesSystem(filter.DeadLetterSource) {
		return filter.Unknown, fmt.Errorf(remedy, "sys.DeadLetterSource")
	}
	return s.where.Evaluate(seen)
}
