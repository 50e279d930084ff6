package guest

import (
	"regexp"
	"strings"
	"time"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
	"parley/internal/runner/outbound"
	"parley/internal/runner/redact"
	"parley/sdk/abi"
)

// attempt holds what one attempt has staged and reported so far.
type attempt struct {
	inv        *host.Invocation // nil between attempts
	starting   bool             // the instance is starting: there is no unit yet, although inv may be set for its clock
	frozenTime time.Time        // see freezeTime
	hostCalls  int
	touched    int // 1 + the highest index of a message that the handler has read or settled

	outputRedactor *redact.Stream // of the job's output; nil without output or secrets

	effects     []model.Effect
	effectBytes int
	written     map[string]int // state key -> index of its last effect
	singles     map[uint32]int // message of the unit -> the effect that dead-letters or defers it
	reason      string         // of dead_letter
	description string
	pause       time.Duration // of retry_after; <0: not asked for
	failText    string        // of fail
	failCause   string        // of fail with abi.CausePrefix
	refusal     refusal       // the last host call that failed
	said        string        // why the broker rejected the current call; "" if it did not
	unanswered  string        // why the broker did not answer
	denied      Capability    // the last capability that was missing; "": none was
	next        *said         // attributes set for the next message to be sent
	seen        []seen        // messages of the last queue_peek or dialog_retained
	logs        lines
	telemetry   *telemetry // nil until the guest reports some

	http          *outbound.Session // nil until the first call
	requestMemory []int             // bytes held for the request of each call
	startError    error             // of the last request that was rejected
	exceededLimit error             // the error of the last call that exceeded a limit
	deniedAddress string            // why the address guard denied a call; "": it did not
	postponed     bool              // the handler called postpone

	sqlOutcome sqlOutcome        // of the last statement
	statement  *runningStatement // nil: none

	stepTimeout time.Duration // of the workflow's step, or 0
	instruction []byte        // of workflow_next, until the guest has read it
}

// reset clears the previous attempt. It goes field by field, since assigning the whole struct costs more than a short guest call.
func (t *attempt) reset(inv *host.Invocation) {
	t.inv, t.hostCalls, t.touched, t.outputRedactor = inv, 0, 0, nil
	t.effects, t.effectBytes, t.written, t.singles = nil, 0, nil, nil
	t.reason, t.description, t.failText, t.said, t.unanswered = "", "", "", "", ""
	t.pause, t.denied, t.seen, t.next, t.refusal.call = -1, "", nil, nil, ""
	t.failCause, t.exceededLimit, t.requestMemory = "", nil, nil
	t.startError, t.deniedAddress, t.postponed = nil, "", false
	t.instruction, t.stepTimeout = nil, 0
	if !t.logs.empty() {
		t.logs.reset()
	}
}

// refusal is a guest's host call that was rejected and had no effect.
type refusal struct {
	call string // the function; "": none was rejected
	no   abi.Errno
	said string // the broker's error text, if the broker rejected it
}

// refused records a rejected call. A value that is merely absent does not count.
func (t *attempt) refused(call string, no abi.Errno) {
	stillRunning := no == abi.ErrNoAnswer && call == "sql_run"
	if no != abi.ErrNotFound && !stillRunning {
		t.refusal = refusal{call, no, t.said}
	}
	t.said = ""
}

// unknownConversation matches what the SDKs say for that code.
var unknownConversation = regexp.MustCompile(`ERR_UNKNOWN_CONVERSATION(: there is no such conversation|: the conversation handle is not found)?`)

// nameForeignConversation puts the broker's text into a guest's error about another queue's service or conversation. That has no code of its own.
func (r refusal) nameForeignConversation(text string) string {
	if !strings.Contains(r.said, broker.ErrForeignConversation.Reason) || strings.Contains(text, r.said) {
		return text
	}
	return unknownConversation.ReplaceAllLiteralString(text, r.no.Name()+": "+r.said)
}

// blame appends the last rejected call to text, since that is usually why a handler fails without a reason.
func (t *attempt) blame(text string) string {
	r := t.refusal
	switch {
	case r.call == "":
		return text
	case r.said == "":
		return text + "; " + r.call + ": " + r.no.Error()
	}
	return text + "; " + r.call + ": " + r.no.Name() + ": " + r.said
}

func (t *attempt) now() time.Time {
	if t.inv != nil && t.inv.Now != nil {
		return t.inv.Now()
	}
	return time.Now()
}

// handling reports whether the guest has a unit of work. Calls made outside parley_handle, or a command's main function, must not
// become part of one.
func (t *attempt) handling() bool { return t.inv != nil && !t.starting }

// messages is empty while an instance starts.
func (t *attempt) messages() []broker.Message {
	if !t.handling() {
		return nil
	}
	return t.inv.Unit.Messages
}
