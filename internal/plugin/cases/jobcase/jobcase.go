// Package jobcase makes a plugin's test case from what Redis or the history has of a finished job.
package jobcase

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"parley/broker"
	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/plugin/cases"
	"parley/internal/workflow/journal"
	"parley/sdk/abi"
)

const settingsGap = "the plugin's config, secrets and limits at the time, its random numbers, and the exact readings of its clock"

// PlainGaps says what the case of a job that is no workflow lacks.
var PlainGaps = []string{"the answers to HTTP calls and SQL statements, so the case stops at the first that it does not list", "what the job sent", settingsGap}

// Record returns the case of a job, read with its input, and what was not recorded. history is nil unless the job is a workflow.
func Record(queue string, job *broker.Job, history *journal.Journal) (f *cases.File, gaps []string) {
	var start broker.Message
	if job.Input != nil {
		start = *job.Input
	}
	start.MessageID, start.JobUID, start.Priority, start.EnqueuedAt = job.ID, job.UID, job.Priority, job.CreatedAt
	start.Dead = &broker.DeadLetter{Source: queue, At: cmp.Or(job.StartedAt, job.CreatedAt)} // the source of cases.Record
	if history != nil {
		start.Type, start.Body, start.Dead.At = history.MessageType(), history.Entries[0].Data, time.UnixMilli(history.Entries[0].At)
	}
	f = cases.Record(&start, nil)
	c := &f.Cases[0]
	c.Name, c.Jobs, gaps = fmt.Sprintf("%s %s: %s", queue, job.ID, job.Status), true, PlainGaps
	if history != nil {
		r := recorder{history: history, c: c, now: history.Entries[0].At}
		gaps = r.record()
	}
	if job.Input == nil {
		gaps = append(slices.Clip(gaps), "the properties of its start")
	}
	want := ending(job, history != nil)
	if want == nil {
		gaps = append(slices.Clip(gaps), "how its last attempt ended")
	}
	c.Steps[len(c.Steps)-1].Want = want
	return f, gaps
}

// HideInput removes the input that a case has taken from a workflow's journal or a dead letter, and returns that gap.
func HideInput(f *cases.File) (gap string) {
	start := &f.Cases[0].Steps[0].Messages[0]
	start.Content = cases.Content{MessageID: start.MessageID, SessionID: start.SessionID}
	return "its input and type, which were not kept (jobs.keep_input): add them to the first message as body and message_type"
}

func ending(job *broker.Job, isWorkflow bool) *cases.Want {
	want := &cases.Want{}
	want.SetResult(job.Result)
	switch {
	case job.DeadLettered:
		want.Outcome, want.Reason = cases.DeadLettered, job.Reason
	case isWorkflow:
		want.Status = string(job.Status)
	case job.Status != broker.JobCompleted: // it was cancelled, or its dead letter is gone
		return nil
	}
	return want
}

// recorder turns a journal into the mocks and events of a case. Mocks take no time, so the case's clock is behind the job's between two events.
type recorder struct {
	history   *journal.Journal
	c         *cases.Case
	now       int64         // the case's clock, in Unix milliseconds
	deadlines map[int]int64 // of the open waits by that clock, by command number
	children  map[int]int   // the index of each child's mock, by command number
}

func (r *recorder) record() (gaps []string) {
	r.deadlines, r.children = map[int]int64{}, map[int]int{}
	gaps = []string{
		"what steps and children did inside. Mocks give their outcomes at once, so a race against one may end differently; remove a step's mock to run it",
		settingsGap,
	}
	commands := 0
	for i := range r.history.Entries {
		switch e := &r.history.Entries[i]; {
		case e.Kind.IsCommand():
			commands++
			r.begin(commands, e)
			if e.Kind == journal.KindStep && !e.IsDialog() && r.history.IsOpen(commands) {
				gaps = append(gaps, "an outcome of "+e.String()+", which therefore runs")
			}
		case e.Kind.IsOutcome():
			r.end(e)
			if command := r.history.Command(e.Command); !command.IsDialog() && !utf8.Valid(r.history.Result(e)) {
				gaps = append(gaps, "the bytes that "+command.String()+" got, which are not UTF-8")
			}
		case e.Kind == journal.KindCancel:
			r.add(cases.Step{Cancel: true}, r.beforeDeadlines(e.At))
		}
	}
	return gaps
}

func (r *recorder) begin(n int, command *journal.Entry) {
	switch {
	case command.Kind.IsWait() && command.Deadline() != 0:
		r.deadlines[n] = r.now + command.Deadline() - command.At
	case command.Kind == journal.KindChild: // the mocks of children answer in the order of the calls
		r.children[n] = len(r.c.Mocks)
		r.c.Mocks = append(r.c.Mocks, cases.Mock{Child: command.Name, Pending: true})
	}
}

func (r *recorder) end(outcome *journal.Entry) {
	switch command := r.history.Command(outcome.Command); {
	case command.Kind == journal.KindChild:
		if journal.StatusOf(outcome) != "cancelled" {
			mock := mockOf(outcome)
			mock.Child = command.Name
			r.c.Mocks[r.children[outcome.Command]] = mock
		}
	case command.Kind == journal.KindAwait && outcome.Kind == journal.KindResolved:
		signal := &r.history.Entries[outcome.SignalIndex()]
		r.add(eventOf(command, signal.Data), r.beforeDeadlines(signal.At))
	case command.Kind.IsWait():
		if hasElapsed := command.Deadline() != 0 && journal.StatusOf(outcome) != "cancelled"; hasElapsed && command.Deadline() > r.now {
			r.add(cases.Step{}, command.Deadline())
		}
	case !command.IsDialog():
		mock := mockOf(outcome)
		mock.Step = command.Name
		r.c.Mocks = append(r.c.Mocks, mock)
	}
	delete(r.deadlines, outcome.Command)
}

// beforeDeadlines returns when an event has to happen, so that it still comes before the end of each open wait.
func (r *recorder) beforeDeadlines(at int64) int64 {
	for _, deadline := range r.deadlines {
		at = min(at, deadline-1)
	}
	return max(at, r.now)
}

func (r *recorder) add(step cases.Step, at int64) {
	step.After, r.now = config.Duration(time.Duration(at-r.now)*time.Millisecond), at
	r.c.Steps = append(r.c.Steps, step)
}

// eventOf returns the step that ends a wait with data.
func eventOf(wait *journal.Entry, data []byte) cases.Step {
	if !wait.IsDialog() {
		return cases.Step{Signal: &cases.Signal{Name: wait.Name, Body: asJSON(data)}}
	}
	got, _ := abi.DecodeReply(data) // a host wrote it
	reply := &cases.Reply{Dialog: wait.Label()}
	switch got.Kind {
	case abi.ReplyError:
		reply.ErrorCode, reply.Description = got.Code, string(got.Body)
	case abi.ReplyEnd:
		reply.End = true
	default:
		reply.MessageType, reply.Body = got.Type, string(got.Body)
	}
	return cases.Step{Reply: reply}
}

func mockOf(outcome *journal.Entry) cases.Mock {
	if outcome.Kind == journal.KindResolved {
		return cases.Mock{Result: asJSON(journal.TypedResult(outcome, outcome.Data))}
	}
	return cases.Mock{Error: cmp.Or(strings.ToValidUTF8(string(outcome.Data), "\uFFFD"), outcome.Rejection()), Cause: model.BoundCause(outcome.Name)}
}

// asJSON quotes a text, as the SDKs read one.
func asJSON(data []byte) string {
	if len(data) > 0 && !json.Valid(data) {
		data, _ = json.Marshal(string(data)) // a string always encodes
	}
	return string(data)
}
