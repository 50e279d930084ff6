package jobs

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/layout"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// fields are the names and values that describe_job of job/jobview.lua returns.
type fields map[string]string

func fieldsOf(reply []string) fields {
	f := fields{}
	for pair := range slices.Chunk(reply, 2) {
		f[pair[0]] = pair[len(pair)-1]
	}
	return f
}

func (f fields) bytes(name string) []byte {
	if f[name] == "" {
		return nil
	}
	return []byte(f[name])
}

// time rounds up, because the score of a backoff may have a fraction that orders it within its millisecond.
func (f fields) time(name string) time.Time {
	ms, err := strconv.ParseFloat(f[name], 64)
	if err != nil {
		return time.Time{}
	}
	return record.Time(strconv.FormatInt(int64(math.Ceil(ms)), 10))
}

func decode(reply []string) broker.Job { return fieldsOf(reply).job() }

func (f fields) job() broker.Job {
	job := broker.Job{
		ID:             record.Unescape(f[layout.FieldID]),
		UID:            f[layout.FieldUID],
		Status:         broker.JobStatus(f["status"]),
		Owner:          record.Unescape(f[layout.FieldOwner]),
		Progress:       f.bytes(layout.FieldProgress),
		Result:         f.bytes(layout.FieldResult),
		Reason:         record.Unescape(f[layout.FieldReason]),
		Attempt:        int(record.Int(f[layout.FieldAttempts])),
		SequenceNumber: record.Int(f[layout.FieldMessage]),
		DeadLettered:   f[layout.FieldState] == "dead",
		TraceID:        f[layout.FieldTrace],
		AlsoCancelled:  f[layout.FieldTook],
		EarlyCancel:    record.DecodeEarlyCancel(f[layout.FieldEarlyCancel]),
		CreatedAt:      f.time(layout.FieldCreated),
		ProgressAt:     f.time(layout.FieldProgressAt),
		StartedAt:      f.time(layout.FieldStarted),
		FinishedAt:     f.time(layout.FieldFinished),
		ResultIsText:   f[layout.FieldResultType] == "text",
	}
	job.Priority = cmp.Or(int(record.Int(f[layout.FieldPriority])), 5)
	job.RerunOf, job.RerunFrom, job.RerunAs = f[layout.FieldRerunOf], f[layout.FieldRerunFrom], f[layout.FieldRerun]
	var body []byte
	if input, kept := f[layout.FieldInput]; kept {
		body = []byte(input)
	}
	job.Input = record.DecodeJobInput(job.ID, f[layout.FieldHeader], body)
	job.Cancelling = f[layout.FieldCancel] != "" && (!job.Status.Done() || job.DeadLettered)
	if parent := strings.SplitN(f[layout.FieldParent], ",", 3); len(parent) == 3 {
		job.ParentQueue, job.ParentID = record.Unescape(parent[1]), record.Unescape(parent[2])
	}
	if job.Version = f[layout.FieldDigest]; !job.Status.Done() || job.DeadLettered {
		job.WaitsFor = record.Unescape(f[layout.FieldWaits])
	}
	if f["suspect"] != "" {
		job.WaitsFor = "its turn among the suspects of a crash, which uses up no attempt"
	}
	if job.Status == broker.JobCompleted && f[layout.FieldFlow] == "" {
		job.IgnoredSignals = int(record.Int(f[layout.FieldSignals]))
	}
	job.Error, job.Attempts = record.ParseErrors(f[layout.FieldErrors])
	switch job.Status {
	case broker.JobScheduled, broker.JobRetrying:
		job.DueAt, job.After = f.time(layout.FieldDue), f[layout.FieldAfter]
	case broker.JobWaiting:
		job.DueAt = record.ParseFlow(f[layout.FieldFlow]).Wake
	case broker.JobCompleted, broker.JobCancelled:
		job.Error, job.Reason, job.EndedBy = "", "", f[layout.FieldEndedBy]
	case broker.JobFailed:
		if digest := lastVersion(job.Attempts); digest != "" && job.Version == "" {
			job.EndedBy = model.ShortDigest(digest)
		}
		job.Error = whyFailed(job.Reason, record.Unescape(f[layout.FieldDescription]), job.Error)
	}
	return job
}

// lastVersion is the digest by which a dead letter with these attempts is grouped, so that a job and its dead letter agree.
func lastVersion(attempts []broker.Attempt) (digest string) {
	for i := range attempts {
		digest = cmp.Or(attempts[i].Digest, digest)
	}
	return digest
}

// whyFailed prefers the handler's last error to a description that only says that a limit was reached.
func whyFailed(reason, description, lastError string) string {
	switch {
	case lastError != "" && (reason == model.ReasonMaxDeliveryCount || reason == model.ReasonRemoteUnavailable):
		return lastError
	case reason == model.ReasonWorkflowFailed:
		return description
	case reason != "" && description != "":
		return reason + ": " + description
	}
	return cmp.Or(reason, description, lastError, "it was dead-lettered without a reason")
}

// addToPage adds a reply of the script job_list.
func addToPage(page *model.JobPage, reply any) {
	page.Next, page.Counts = "", map[broker.JobStatus]int64{}
	parts, _ := reply.([]any)
	if len(parts) < 2 {
		return
	}
	if next, _ := parts[0].(string); next != "0" {
		page.Next = next
	}
	for status, count := range fieldsOf(conn.ToStrings(parts[1])) {
		page.Counts[broker.JobStatus(status)] = record.Int(count)
	}
	for _, job := range parts[2:] {
		page.Jobs = append(page.Jobs, decode(conn.ToStrings(job)))
	}
}
