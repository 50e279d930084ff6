package journal

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/convert"
	"parley/sdk/abi"
)

// A dialog needs no kind of entry. Its sends and its end are steps, and what the service sends are signals. All have the same name, which begins
// with abi.DialogPrefix.

// MaxOpenDialogs bounds the work of the script that ends a job.
const MaxOpenDialogs = 200

// The codes of the Errors that a workflow's services get; job/jobdialog.lua has them too.
const (
	CodeJobFailed    = 128
	CodeJobCancelled = 129
)

// codeUnhandled is that of the Error for a send that its service has not handled; lazy/workflowservice.lua has it too.
const codeUnhandled = 127

// DialogCall is the data of a dialog's step. It repeats the dialog's options, so that each step can be checked alone.
type DialogCall struct {
	Service  string `json:"service"`
	Contract string `json:"contract"`
	Lifetime int64  `json:"lifetime"` // in milliseconds; 0 or less: as long as the job

	Type       string `json:"type"`
	Body       string `json:"body"`
	BodyBase64 []byte `json:"body_base64"`

	End         bool   `json:"end"`
	Code        int    `json:"code"`
	Description string `json:"description"`
}

func (c *DialogCall) contract() string { return cmp.Or(c.Contract, broker.ContractDefault) }

// Dialog indexes the entries of one dialog.
type Dialog struct {
	Name     string // of its entries
	Service  string
	Contract string
	First    int    // its first step
	ID       string // of its conversation; "" until that step has begun it
	Last     int    // the entry whose data is the reply that ends it, or 0. Every later call gets that reply

	IsHandled bool // the service has handled all steps so far; not stored
	IsAsked   bool // a commit has asked the service to report that; not stored

	sent       int
	unanswered int  // sends that no message has followed, one for each
	isUnheard  bool // since the last step, the function has left a receive without a message, and so has chosen not to wait
	isLastRead bool // a call has had Last as its outcome
}

// IsDialog reports whether e is a step, wait or signal of a dialog.
func (e *Entry) IsDialog() bool {
	return (e.Kind == KindStep || e.Kind == KindAwait || e.Kind == KindSignal) && strings.HasPrefix(e.Name, abi.DialogPrefix)
}

// DialogCall decodes the data of a dialog's step.
func (e *Entry) DialogCall() (call DialogCall, err error) {
	decoder := json.NewDecoder(bytes.NewReader(e.Data))
	decoder.DisallowUnknownFields()
	err = decoder.Decode(&call)
	return call, err
}

// Label is the name that the function gave the call.
func (e *Entry) Label() string {
	if !e.IsDialog() {
		return e.Name
	}
	_, label, _ := strings.Cut(e.Name[len(abi.DialogPrefix):], ":")
	return label
}

// ShownKind is the kind of a call in timelines.
func (e *Entry) ShownKind() string {
	if !e.IsDialog() {
		return KindNames[e.Kind]
	}
	if e.IsFlush() {
		return "flush"
	}
	if e.Kind != KindStep {
		return "receive"
	}
	if call, _ := e.DialogCall(); call.End {
		return "end"
	}
	return "send"
}

// Dialog returns the dialog whose entries have that name, or nil before its first step.
func (j *Journal) Dialog(name string) *Dialog { return j.dialogs[name] }

// DialogMismatch says how a command names another service or contract than its dialog began with. It is "" if it does not.
func (j *Journal) DialogMismatch(command *Entry) string {
	dialog := j.dialogs[command.Name]
	if dialog == nil || command.Kind != KindStep {
		return ""
	}
	call, err := command.DialogCall()
	if err != nil || call.Service == dialog.Service && call.contract() == dialog.Contract { // a malformed one fails its step
		return ""
	}
	return fmt.Sprintf("dialog %q began with service %q and contract %q, but the code now names %q and %q",
		command.Label(), dialog.Service, dialog.Contract, call.Service, call.contract())
}

// addDialogStep is for the new command n.
func (j *Journal) addDialogStep(n int) {
	e := j.Command(n)
	if j.dialogs[e.Name] == nil {
		call, _ := e.DialogCall() // a malformed one fails its step
		dialog := &Dialog{Name: e.Name, Service: call.Service, Contract: call.contract(), First: n}
		PutLazily(&j.dialogs, e.Name, dialog)
		j.OpenDialogs = append(j.OpenDialogs, dialog)
	}
	dialog := j.dialogs[e.Name]
	dialog.IsHandled, dialog.IsAsked, dialog.isUnheard = false, false, false
}

// addDialogWait is for any new sleep or wait for a signal.
func (j *Journal) addDialogWait(wait *Entry) {
	if dialog := j.dialogs[wait.Name]; dialog != nil && !wait.IsFlush() {
		dialog.isUnheard = true
	}
}

// closeDialogStep is for the entry of a step's outcome. Only a send that was made has no data.
func (j *Journal) closeDialogStep(index int) {
	outcome := &j.Entries[index]
	step := j.Command(outcome.Command)
	dialog := j.dialogs[step.Name]
	if len(outcome.Data) > 0 {
		j.endDialog(dialog, index)
		dialog.isLastRead = true
		return
	}
	dialog.sent, dialog.unanswered, dialog.IsHandled = dialog.sent+1, dialog.unanswered+1, false
	if dialog.ID == "" { // it is the same if Redis loses this commit, unless the request differs
		dialog.ID = "00000000" + model.IdempotencyKey(j.Key(outcome.Command), "dialog", string(step.Data))[8:]
	}
}

// closeDialogWait is for the outcome of any wait for a signal.
func (j *Journal) closeDialogWait(outcome *Entry) {
	if dialog := j.dialogs[j.Command(outcome.Command).Name]; dialog != nil && outcome.Kind == KindResolved {
		dialog.isUnheard = false
		dialog.isLastRead = dialog.isLastRead || dialog.Last == outcome.SignalIndex()
	}
}

// UnreadFailure describes the first Error that the function was not given. It is "" without one.
func (j *Journal) UnreadFailure() string {
	first, failure := len(j.Entries), ""
	for _, dialog := range j.dialogs {
		last := &j.Entries[dialog.Last]
		if last.Kind != KindSignal || dialog.isLastRead {
			continue
		}
		reply, _ := abi.DecodeReply(last.Data)
		hasDoneItsWork := dialog.unanswered == 0 && dialog.firstUnhandled(last.SignalKey()) == 0
		isHarmless := reply.Code < 0 && hasDoneItsWork // as when a long workflow outlives it
		if reply.Kind == abi.ReplyError && !isHarmless && dialog.Last < first {
			first, failure = dialog.Last, fmt.Sprintf("dialog %q failed with %s", last.Label(), errorText(reply))
		}
	}
	return failure
}

// addReply is for the entry of a signal. It ignores one for a dialog from before a restart.
func (j *Journal) addReply(index int) {
	signal := &j.Entries[index]
	j.noteSignal(signal.SignalKey())
	reply, isReply := abi.DecodeReply(signal.Data)
	switch dialog := j.dialogs[signal.Name]; {
	case !isReply || dialog == nil || dialog.Last != 0:
	case reply.Kind == abi.ReplyMessage:
		j.Unread = append(j.Unread, index)
		dialog.unanswered = max(dialog.unanswered-1, 0)
	default:
		j.endDialog(dialog, index)
	}
}

func (j *Journal) endDialog(dialog *Dialog, last int) {
	if dialog.Last == 0 {
		dialog.Last = last
		j.OpenDialogs = slices.DeleteFunc(j.OpenDialogs, func(open *Dialog) bool { return open == dialog })
	}
}

// lastReply returns the entry that has ended the dialog of a wait in time, or 0.
func (j *Journal) lastReply(wait *Entry) int {
	dialog := j.dialogs[wait.Name]
	if dialog == nil || wait.Deadline() != 0 && j.Entries[dialog.Last].At > wait.Deadline() {
		return 0
	}
	return dialog.Last
}

// ErrorReply returns the reply that makes a dialog's calls throw.
func ErrorReply(code int, description string) []byte {
	return fmt.Appendf(nil, "%s %d\n%s", abi.ReplyError, code, description)
}

// rerunReply is the data of a rerun's entry, which ends the dialogs of the job before it.
func (j *Journal) rerunReply() []byte {
	if len(j.OpenDialogs) == 0 {
		return nil
	}
	return ErrorReply(-broker.ErrUnknownConversation.Number, "it ended with the job that this one reruns; rerun from its first send")
}

// checkKeptDialogs rejects a rerun from the middle of a dialog. That has ended with its job, and its service may have undone its work.
func (j *Journal) checkKeptDialogs(at rerunPoint) error {
	for n := 1; n <= len(j.Commands); n++ {
		call := j.Command(n)
		dialog := j.dialogs[call.Name]
		if dialog == nil || j.Commands[dialog.First-1].Entry >= at.cut {
			continue
		}
		hadEnded := dialog.Last != 0 && dialog.Last < at.cut
		mayBeUndone := !hadEnded && j.conversationOf(dialog).Status != api.ConversationEnded
		isRepeated := j.IsOpen(n) || j.Commands[n-1].outcome >= at.cut
		if isRepeated || mayBeUndone {
			return broker.ErrJobStatus.With("dialog %q has ended with the job, so a rerun cannot continue it, and its service may have undone its work; "+
				"rerun the whole job, or from %q or an earlier step", call.Label(), j.callNames()[dialog.First])
		}
	}
	return nil
}

func (j *Journal) conversationOf(dialog *Dialog) *api.JobConversation {
	c := &api.JobConversation{ConversationID: dialog.ID, Service: dialog.Service, Status: api.ConversationOpen}
	if dialog.Last != 0 || j.Ending() == KindReturn {
		c.Status = api.ConversationEnded
	}
	if reply, _ := abi.DecodeReply(j.Entries[dialog.Last].Data); dialog.Last != 0 && reply.Kind == abi.ReplyError {
		c.Status, c.Error = api.ConversationFailed, errorText(reply)
	}
	return c
}

func errorText(reply abi.Reply) string { return fmt.Sprintf("error %d: %s", reply.Code, reply.Body) }

// describeDialogCall completes the row of command n.
func (j *Journal) describeDialogCall(step *api.JobStep, n int, job *broker.Job) {
	e, outcome := j.Command(n), &j.Entries[j.Commands[n-1].outcome]
	if dialog := j.dialogs[e.Name]; dialog != nil && dialog.ID != "" {
		step.Conversation = j.conversationOf(dialog)
		if c := step.Conversation; c.Status == api.ConversationOpen && job.Status.Done() && !job.DeadLettered {
			c.Status, c.Error = api.ConversationFailed, "the job has ended as "+string(job.Status)
		}
	}
	if e.IsFlush() && step.Status == "timed_out" {
		step.Status = string(broker.JobCompleted)
	}
	if step.Result, step.Attempts = nil, 0; outcome.Kind != KindResolved || step.Kind == "end" {
		return
	}
	switch reply, _ := abi.DecodeReply(j.Result(outcome)); reply.Kind {
	case abi.ReplyMessage:
		convert.SetStepResult(step, reply.Body)
	case abi.ReplyError:
		step.Status, step.Error = string(broker.JobFailed), errorText(reply)
	case abi.ReplyEnd:
		step.Status, step.Error = string(broker.JobCancelled), "the dialog has ended"
	}
}
