package workflow

import (
	"slices"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/workflow/journal"
	"parley/sdk/abi"
)

// Report describes a delivery of a workflow, for traces and metrics.
type Report struct {
	Kind, Step string           // of the step or undo step whose body ran; "" for none
	LastTry    bool             // that step failed, and is not to be retried
	Began      time.Time        // the workflow, or its last restart
	Outcome    broker.JobStatus // with which the commit ends the job, or ""
	Error      string           // of a job that fails
	Stack      string           // of the error that a worker reports
	Restarts   bool
	Waits      []Wait   // that the commit ends
	Signals    []string // the traceparents of those that the commit takes from the mail

	Attempts []StepAttempt // of a worker's steps, which share a delivery

	BlockedRequest string // why a canary's workflow counts as a failure although it only waits

	standing       Standing // in a trial, once the delivery has committed
	givenUp        string   // the step whose last failure the commit throws in the function, such as "step ship"
	hasOnlyCrashed bool     // so no host has counted the attempts before
}

// StepAttempt is one run of a step's body in a worker.
type StepAttempt struct {
	Kind, Name    string
	Call, Number  int
	Start, End    time.Time
	Reason, Error string // "" if it succeeded
	Postponed     bool
	LastTry       bool
}

// Wait is a sleep, or a wait for a signal or a child, that has ended.
type Wait struct {
	Kind, Name, Status string // as in the job's timeline
	Error              string // of a child that failed
	Start, End         time.Time
	Sender             string // the traceparent of the signal, if this delivery took it from the mail
}

// Summary says in a few words what the delivery did. It is "" for a nil Report.
func (r *Report) Summary() string {
	switch {
	case r == nil:
		return ""
	case r.Step != "" && r.Outcome != "":
		return r.Kind + " " + r.Step + " (workflow " + string(r.Outcome) + ")"
	case r.Step != "":
		return r.Kind + " " + r.Step
	case r.Outcome != "":
		return "workflow " + string(r.Outcome)
	case r.givenUp != "":
		return "after " + r.givenUp + " failed"
	case len(r.Waits) > 0 && r.Waits[0].Status == string(broker.JobCancelled):
		return strings.TrimSpace("cancelled " + r.Waits[0].Kind + " " + r.Waits[0].Name)
	case len(r.Waits) > 0 && r.Waits[0].Status == "timed_out":
		return strings.TrimSpace("timed out " + r.Waits[0].Kind + " " + r.Waits[0].Name)
	case len(r.Waits) > 0:
		return strings.TrimSpace("after " + r.Waits[0].Kind + " " + r.Waits[0].Name)
	}
	return "workflow"
}

// GoesOnAfter reports whether a Summary is that of a workflow which it has not ended.
func GoesOnAfter(summary string) bool {
	for _, outcome := range []broker.JobStatus{broker.JobCompleted, broker.JobFailed, broker.JobCancelled} {
		if ending := "workflow " + string(outcome); summary == ending || strings.HasSuffix(summary, " ("+ending+")") {
			return false
		}
	}
	return summary != ""
}

// reportWaits adds the signals and waits of the entries that are about to be committed.
func (d *delivery) reportWaits() {
	j := d.journal
	for i := j.Stored; i < len(j.Entries); i++ {
		e := &j.Entries[i]
		if sender := d.senderOf(e); sender != "" {
			d.report.Signals = append(d.report.Signals, sender)
		}
		if !e.Kind.IsOutcome() {
			continue
		}
		command := j.Command(e.Command)
		if !command.Kind.IsWait() && command.Kind != journal.KindChild {
			if e.Kind == journal.KindRejected {
				d.report.givenUp = command.ShownKind() + " " + command.Label()
			}
			continue
		}
		wait := Wait{
			Kind: command.ShownKind(), Name: command.Label(), Status: journal.StatusOf(e),
			Start: time.UnixMilli(command.At), End: time.UnixMilli(max(e.At, command.At)),
		}
		if command.Kind == journal.KindAwait && e.Kind == journal.KindResolved {
			wait.Sender = d.senderOf(&j.Entries[e.SignalIndex()])
		}
		if wait.Status == string(broker.JobFailed) {
			wait.Error = string(e.Data)
		}
		if command.IsFlush() {
			wait.Status = string(broker.JobCompleted)
		} else if command.IsDialog() {
			if reply, _ := abi.DecodeReply(j.Result(e)); reply.Kind == abi.ReplyError {
				wait.Status, wait.Error = string(broker.JobFailed), string(reply.Body)
			}
		}
		d.report.Waits = append(d.report.Waits, wait)
	}
	if endsNow := j.End != 0 && j.End >= j.Stored; endsNow { // open children still get an outcome
		d.reportCancelled(j.Waits)
	}
}

// reportCancelled adds the waits of commands that will never have an outcome.
func (d *delivery) reportCancelled(commands []int) {
	for _, n := range commands {
		command := d.journal.Command(n)
		d.report.Waits = append(d.report.Waits, Wait{
			Kind: command.ShownKind(), Name: command.Label(), Status: string(broker.JobCancelled),
			Start: time.UnixMilli(command.At), End: time.UnixMilli(max(d.now(), command.At)),
		})
	}
}

// CrashReport names the step that was due when the host of m died, or returns nil.
func CrashReport(m *broker.Message) *Report {
	if m.Journal == nil || m.Journal.Step.Kind == "" {
		return nil
	}
	lastTry := journal.ParsePosition(m.Journal.Position).AttemptLimit == int64(m.DeliveryCount)+1
	return &Report{Kind: m.Journal.Step.Kind, Step: m.Journal.Step.Name, LastTry: lastTry}
}

func (d *delivery) senderOf(signal *journal.Entry) string {
	if signal.Kind != journal.KindSignal {
		return ""
	}
	if i := slices.IndexFunc(d.mail, func(m model.JobMail) bool { return m.ID == signal.SignalKey() }); i >= 0 {
		return d.mail[i].Traceparent
	}
	return ""
}
