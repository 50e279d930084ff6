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
	"parley/broker/redisbroker/internal/record"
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

func decode(reply []string) broker.Job {
	f := fieldsOf(reply)
	job := broker.Job{
		ID: record.Unescape(f["id"]), UID: f["uid"], Status: broker.JobStatus(f["status"]), Owner: record.Unescape(f["owner"]),
		Progress: f.bytes("progress"), Result: f.bytes("result"), Reason: record.Unescape(f["reason"]), Attempt: int(record.Int(f["attempts"])),
		SequenceNumber: record.Int(f["message"]), DeadLettered: f["state"] == "dead", TraceID: f["trace"], AlsoCancelled: f["took"],
		CreatedAt: f.time("created"), StartedAt: f.time("started"), FinishedAt: f.time("finished"), ResultIsText: f["resulttype"] == "text",
	}
	job.Priority = cmp.Or(int(record.Int(f["priority"])), 5)
	job.RerunOf, job.RerunFrom, job.RerunAs = f["rerunof"], f["rerunfrom"], f["rerun"]
	var body []byte
	if input, kept := f["input"]; kept {
		body = []byte(input)
	}
	job.Input = record.DecodeJobInput(job.ID, f["header"], body)
	job.Cancelling = f["cancel"] != "" && (!job.Status.Done() || job.DeadLettered)
	if parent := strings.SplitN(f["parent"], ",", 3); len(parent) == 3 {
		job.ParentQueue, job.ParentID = record.Unescape(parent[1]), record.Unescape(parent[2])
	}
	if job.Version = f["digest"]; !job.Status.Done() || job.DeadLettered {
		job.WaitsFor = record.Unescape(f["waits"])
	}
	job.Error, job.Attempts = record.ParseErrors(f["errors"])
	switch job.Status {
	case broker.JobScheduled, broker.JobRetrying:
		job.DueAt, job.After = f.time("due"), f["after"]
	case broker.JobWaiting:
		f["wake"], _, _ = strings.Cut(f["flow"], ",")
		job.DueAt = f.time("wake")
	case broker.JobCompleted, broker.JobCancelled:
		job.Error, job.Reason = "", ""
	case broker.JobFailed:
		job.Error = whyFailed(job.Reason, record.Unescape(f["description"]), job.Error)
	}
	return job
}

// whyFailed prefers the handler's last error to a description that only says that a limit was reached.
func whyFailed(reason, description, lastError string) string {
	switch {
	case lastError != "" && (reason == broker.ReasonMaxDeliveryCount || reason == broker.ReasonRemoteUnavailable):
		return lastError
	case reason == broker.ReasonWorkflowFailed:
		return description
	case reason != "" && description != "":
		return reason + ": " + description
	}
	return cmp.Or(reason, description, lastError, "it was dead-lettered without a reason")
}

// addToPage adds a reply of the script job_list.
func addToPage(page *broker.JobPage, reply any) {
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
