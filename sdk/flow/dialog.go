package flow

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"parley/sdk/abi"
)

// DialogOptions configures a Dialog.
type DialogOptions struct {
	Contract string        // "": DEFAULT
	Lifetime time.Duration // after which both sides get an Error; 0 or Forever: it lasts as long as the job
}

// Dialog is a workflow's conversation with a service. It ends with the workflow, with an Error unless that completes or restarts.
type Dialog struct {
	w                    *Workflow
	name, calls, service string // calls is the name of its steps and signals
	options              DialogOptions
	isReplyDue           bool // a request has had no reply
	hasEnded             bool // and the function knows it
}

// Reply is a message from a service.
type Reply struct {
	Type string
	Body []byte
}

// JSON decodes the body.
func (r Reply) JSON(into any) error {
	if len(r.Body) == 0 {
		return errors.New("the reply has no body")
	}
	return decode(r.Body, into)
}

// DialogError is the Error that has ended a dialog: the service's own, 127 for a dead-lettered request, or -8489 at the end of its lifetime.
type DialogError struct {
	Name        string // of the dialog
	Code        int
	Description string
}

// Error names the dialog.
func (e *DialogError) Error() string {
	return fmt.Sprintf("dialog %q failed with error %d: %s", e.Name, e.Code, e.Description)
}

// ErrDialogEnded matches, with errors.Is, the error of a call on a dialog that has ended without an Error.
var ErrDialogEnded = errors.New("it has ended")

// Dialog returns a new dialog with a service, which begins with its first message. A plugin needs the capability service:NAME.
func (w *Workflow) Dialog(name, service string, options DialogOptions) *Dialog {
	if options.Lifetime < 0 {
		w.reject(fmt.Errorf("dialog %q has a negative lifetime", name))
	}
	w.issue(abi.Command{Kind: abi.DoDialog}, nil)
	if w.dialogs == nil {
		w.dialogs = map[string]int{}
	}
	w.dialogs[name]++
	calls := fmt.Sprintf("%s%.8s.%d:%s", abi.DialogPrefix, w.seed, w.dialogs[name], name)
	return &Dialog{w: w, name: name, calls: calls, service: service, options: options}
}

// Send sends a message once. A string or a []byte is sent as it is, nil as no body, and any other value as JSON. The type "" is DEFAULT.
// It does not wait for the service, but End and the workflow's return do.
func (d *Dialog) Send(messageType string, body any) error {
	if !slices.Contains(d.w.unflushed, d) {
		d.w.unflushed = append(d.w.unflushed, d)
	}
	return d.send(messageType, body)
}

func (d *Dialog) send(messageType string, body any) error {
	var data []byte
	switch body := body.(type) {
	case nil:
	case string:
		data = []byte(body)
	case []byte:
		data = body
	default:
		data = d.w.encode(body, "a message of dialog "+d.name)
	}
	call := object{"type": messageType, "body": string(data)}
	if !utf8.Valid(data) {
		call = object{"type": messageType, "body_base64": data}
	}
	_, err := d.outcome(d.step(call))
	return err
}

// Receive returns the service's next message, or ErrTimeout. After the last one it returns ErrDialogEnded or a *DialogError.
func (d *Dialog) Receive(timeout time.Duration) (Reply, error) {
	wait := d.wait()
	if timeout != Forever {
		wait.Number = milliseconds(timeout)
	}
	return d.outcome(d.w.issue(*wait, nil))
}

// Request is Send and then Receive. The dialog stays open, so the service hears if the workflow fails later.
// After a timeout, it fails until Receive has taken the late reply.
func (d *Dialog) Request(messageType string, body any, timeout time.Duration) (Reply, error) {
	if d.isReplyDue && !d.hasEnded {
		return Reply{}, fmt.Errorf("dialog %q has an earlier request without a reply; receive the late reply first, or end the dialog and begin another", d.name)
	}
	d.isReplyDue = true
	if err := d.send(messageType, body); err != nil {
		return Reply{}, err
	}
	return d.Receive(timeout)
}

// End ends the dialog before the workflow does, unless it has already ended. It first waits until the service has handled what Send has sent,
// and returns a *DialogError that no call has returned yet.
func (d *Dialog) End() error {
	if d.forgetSends() {
		d.w.block(d.flush())
	}
	wasKnown := d.hasEnded
	_, err := d.outcome(d.step(object{"end": true}))
	if wasKnown || errors.Is(err, ErrDialogEnded) {
		return nil
	}
	return err
}

// EndWithError ends the dialog with an Error for the service, unless it has already ended. The code must be positive.
func (d *Dialog) EndWithError(code int, description string) {
	if code <= 0 {
		d.w.reject(fmt.Errorf("the error code for dialog %q must be positive, but is %d", d.name, code))
	}
	d.forgetSends()
	d.w.block(d.step(object{"end": true, "code": code, "description": description}))
	d.hasEnded = true
}

// OnReply is chosen when d.Receive would return, and gives then what that returns.
func OnReply(d *Dialog, then func(Reply, error) error) Case {
	return Case{wait: d.wait(), chosen: func(_ *Workflow, wait uint32) error {
		reply, err := d.outcome(wait)
		if then == nil {
			return err
		}
		return then(reply, err)
	}}
}

func (d *Dialog) wait() *abi.Command {
	return &abi.Command{Kind: abi.DoSignal, Name: d.calls, Number: -1}
}

// forgetSends reports whether the dialog needed a flush.
func (d *Dialog) forgetSends() bool {
	i := slices.Index(d.w.unflushed, d)
	if i >= 0 {
		d.w.unflushed = slices.Delete(d.w.unflushed, i, i+1)
	}
	return i >= 0
}

func (d *Dialog) flush() uint32 {
	return d.w.issue(abi.Command{Kind: abi.DoSignal, Name: d.calls, Data: []byte(abi.DialogFlush)}, nil)
}

// flushDialogs precedes a return or restart. The host fails the workflow if a dialog has failed by then.
func (w *Workflow) flushDialogs() {
	var flushes []uint32
	for _, d := range w.unflushed {
		flushes = append(flushes, d.flush())
	}
	for _, flush := range flushes {
		w.block(flush)
	}
}

// step issues a step that the host runs itself.
func (d *Dialog) step(call object) uint32 {
	call["service"], call["contract"], call["lifetime"] = d.service, d.options.Contract, milliseconds(d.options.Lifetime)
	if d.options.Lifetime == Forever {
		call["lifetime"] = -1
	}
	return d.w.issue(abi.Command{Kind: abi.DoStep, Name: d.calls, Data: d.w.encode(call, "a call of dialog "+d.name)}, nil)
}

// replyTimeout matches ErrTimeout, whose own text speaks of a signal.
type replyTimeout string

func (name replyTimeout) Error() string {
	return fmt.Sprintf("the reply on dialog %q did not come in time", string(name))
}

func (replyTimeout) Unwrap() error { return ErrTimeout }

func (d *Dialog) outcome(command uint32) (Reply, error) {
	data, err := d.w.await(command, d.name)
	if errors.Is(err, ErrTimeout) {
		return Reply{}, replyTimeout(d.name)
	}
	switch reply, _ := abi.DecodeReply(data); reply.Kind {
	case abi.ReplyEnd:
		d.hasEnded = true
		return Reply{}, fmt.Errorf("dialog %q: %w", d.name, ErrDialogEnded)
	case abi.ReplyError:
		d.hasEnded = true
		return Reply{}, &DialogError{d.name, reply.Code, string(reply.Body)}
	case abi.ReplyMessage:
		d.isReplyDue = false
		return Reply{reply.Type, bytes.Clone(reply.Body)}, nil // in a native handler, data is the journal's own
	}
	return Reply{}, err
}
