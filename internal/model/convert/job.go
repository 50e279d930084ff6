package convert

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
)

// Job converts a job of queue.
func Job(queue string, j *broker.Job) api.Job {
	job := api.Job{
		JobRef: api.JobRef{Queue: queue, ID: j.ID, UID: j.UID}, Status: j.Status, Attempts: j.Attempt, AttemptHistory: newAttempts(j.Attempts),
		SequenceNumber: j.SequenceNumber, Retryable: (!j.Cancelling || j.Version != "") && (j.DeadLettered || j.Status == broker.JobRetrying), Cancelling: j.Cancelling,
		After: j.After, AlsoCancelled: j.AlsoCancelled, TraceID: j.TraceID, Version: j.Version, EndedBy: j.EndedBy, WaitsFor: j.WaitsFor, Stored: j,
		CreatedTime: api.Time(j.CreatedAt), ScheduledTime: api.Time(j.DueAt), StartedTime: api.Time(j.StartedAt), FinishedTime: api.Time(j.FinishedAt),
	}
	if j.ParentID != "" {
		job.Parent = &api.JobRef{Queue: j.ParentQueue, ID: j.ParentID}
	}
	if job.Archived = j.Archived; j.IgnoredSignals > 0 {
		job.Warnings = []string{fmt.Sprintf("it is no workflow, so it never read the signals that it got (%d)", j.IgnoredSignals)}
	}
	if j.EarlyCancel != nil {
		job.Warnings = append(job.Warnings, earlyCancelText(j.EarlyCancel, j.CreatedAt))
	}
	job.Priority, job.RerunOf, job.RerunFrom, job.RerunAs = j.Priority, j.RerunOf, j.RerunFrom, j.RerunAs
	if j.Input != nil {
		var start api.Message
		addProperties(&start, j.Input)
		job.MessageType, job.Properties = j.Input.Type, start.Properties
		if len(j.Input.Body) > 0 {
			job.Input, job.InputBase64 = jobData(j.Input.Body)
		}
	}
	job.Progress, job.ProgressBase64 = jobData(j.Progress)
	job.Result, job.ResultBase64 = jobData(j.Result)
	if j.ResultIsText && j.Result != nil {
		job.Result, _ = json.Marshal(string(j.Result)) // a string always encodes
	}
	if j.Error != "" || j.Reason != "" {
		job.Error = &api.JobError{Code: j.Reason, Message: j.Error}
		if n := len(j.Attempts); j.Reason == "" && n > 0 {
			job.Error.Code = j.Attempts[n-1].Outcome
		}
		job.Error.Message = strings.TrimPrefix(j.Error, job.Error.Code+": ")
	}
	return job
}

// maxJobDataDepth keeps a job within what common JSON parsers read. Deeper data is shown as a string.
const maxJobDataDepth = 100

func jobData(data []byte) (value json.RawMessage, binary []byte) {
	switch {
	case data == nil:
		return nil, nil
	case !utf8.Valid(data):
		return nil, data
	case json.Valid(data) && jsonDepth(data) <= maxJobDataDepth:
		return data, nil
	}
	value, _ = json.Marshal(string(data)) // a string always encodes
	return value, nil
}

// jsonDepth returns how deeply valid JSON is nested.
func jsonDepth(text []byte) (deepest int) {
	depth, quoted := 0, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case quoted:
		case c == '[' || c == '{':
			depth++
			deepest = max(deepest, depth)
		case c == ']' || c == '}':
			depth--
		}
	}
	return deepest
}

func newJobSettings(s broker.JobSettings) *api.JobSettings {
	if !s.On() {
		return nil
	}
	settings := &api.JobSettings{
		Retention: s.Retention.String(), MaxFinished: s.MaxFinished, MaxWait: s.MaxWait.String(), KeepInput: !s.DropInput,
		MaxFinishedBytes: s.FinishedByteLimit(),
	}
	if s.History.Database != "" {
		settings.HistoryDatabase, settings.HistoryKeep = s.History.Database, s.History.Keep.String()
	}
	return settings
}

func earlyCancelText(c *broker.EarlyCancel, created time.Time) string {
	who := "a handler"
	if c.MessageID != "" {
		who = fmt.Sprintf("the handler of message %q", c.MessageID)
	}
	if c.Queue != "" {
		who += fmt.Sprintf(" on queue %q", c.Queue)
	}
	return fmt.Sprintf("%s cancelled this id %v before the job was started; if that was meant for an earlier job, start this one again", who, created.Sub(c.At))
}

// JobOutputPage converts a page.
func JobOutputPage(stored model.JobOutputPage) api.JobOutputPage {
	page := api.JobOutputPage{Events: make([]api.JobOutput, len(stored.Events)), Position: stored.Position, More: stored.More}
	for i, e := range stored.Events {
		event := api.JobOutput{Type: e.Type, Position: e.Position, Attempt: e.Attempt}
		switch e.Type {
		case broker.OutputAttempt:
			event.Step = e.Data
		case broker.OutputTruncated:
			event.Reason = e.Data
		case broker.OutputEnd:
			event.Status = broker.JobStatus(e.Data)
		case broker.OutputChunk:
			if event.Text = e.Data; !utf8.ValidString(e.Data) {
				event.Base64 = []byte(e.Data)
			}
		}
		page.Events[i] = event
	}
	return page
}

// maxStepResult keeps the timeline of a long workflow small.
const maxStepResult = 1 << 10

// SetStepResult sets Result as a Job's is set, unless data is large or binary.
func SetStepResult(s *api.JobStep, data []byte) {
	if len(data) > 0 && len(data) <= maxStepResult {
		s.Result, _ = jobData(data)
		s.Result = bytes.ReplaceAll(s.Result, []byte("\r\r"), nil) // white space that marks a Date for JavaScript
	}
}
