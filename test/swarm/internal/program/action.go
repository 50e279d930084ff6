package program

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Properties of messages.
const (
	Tenant = "tenant" // the fairness key
	Route  = "route"  // what subscriptions filter on
)

// KeyLabel is the label of a message's idempotency key.
const KeyLabel = "work"

// InsertMark is the statement of an action with SQL.
const InsertMark = "INSERT INTO marks (mark) VALUES ($1)"

// Succeeded follows the name of an attempt in its output, unless it fails on purpose.
const Succeeded = " ✓"

// Errors with which an action fails on purpose.
var (
	ErrFailed   = errors.New("failed on purpose")
	ErrRejected = errors.New("rejected on purpose") // asks for a dead letter
)

const atAttempt = " at attempt "

// Failure is ErrFailed with the number of its attempt, so that whatever records the error shows when Parley gave up.
func Failure(earlierFailures int) error {
	return fmt.Errorf("%w%s%d", ErrFailed, atAttempt, earlierFailures+1)
}

// AttemptIn returns the number of the Failure in a text, or 0.
func AttemptIn(text string) (attempt int) {
	_, rest, _ := strings.Cut(text, ErrFailed.Error()+atAttempt)
	_, _ = fmt.Sscanf(rest, "%d", &attempt) // absent: 0
	return attempt
}

// Delivery is one attempt at one message, as a handler sees it.
type Delivery struct {
	ID, Session string // Session is also a conversation's handle
	Attempt     string // random
	Key         string // the idempotency key
	Version     string
	Traceparent string
	Failures    int
	Resubmitted bool
	Run         string // the planned time of a schedule's message
	Jobs        Jobs
	Note        func(Mark)                           // records the attempt outside its transaction; may be nil
	Upload      func(attempt string, size int) error // only plugins have it
	Retry       func(error) error                    // fails the message alone; may be nil
	Unit

	SandboxFault string // as in Mark
}

// Unit is the transaction of a Delivery.
type Unit interface {
	// Send stages a message.
	Send(queue, id, session string, properties map[string]string, body []byte) error
	// Reply stages a message to the far side of the dialog.
	Reply(body []byte) error
	// End stages the end of this side of the dialog.
	End() error
	// Insert runs InsertMark.
	Insert(mark string) error
	// Get reads the session's state.
	Get(key string) (value []byte, ok bool, err error)
	// Put writes the session's state.
	Put(key string, value []byte) error
	// Work takes that long.
	Work(d time.Duration)
}

// Handle runs the body of a message or of a job that is no workflow, and returns its result.
func Handle(d *Delivery, body []byte) ([]byte, error) {
	var p Program
	if err := json.Unmarshal(body, &p); err != nil || p.Action == nil {
		return nil, fmt.Errorf("the body %.80q is no program", body)
	}
	mark := Mark{Program: p.ID, From: p.From, Run: d.Run, Session: d.Session}
	if d.Session != "" {
		text, _, err := d.Get("count")
		if err != nil {
			return nil, err
		}
		mark.Count, _ = strconv.Atoi(string(text)) // absent: 0
		mark.Count++
		if err := d.Put("count", []byte(strconv.Itoa(mark.Count))); err != nil {
			return nil, err
		}
	}
	err := p.Action.run(d, &mark, false)
	return Encode(mark), err
}

// run completes mark, and stages the effects.
func (a *Action) run(d *Delivery, mark *Mark, doomed bool) error {
	mark.Attempt, mark.Key, mark.Failures = d.Attempt, d.Key, d.Failures
	if d.Note != nil {
		begun := *mark
		begun.At, begun.Outcomes = time.Now().UnixMicro(), nil
		d.Note(begun)
	}
	var errs []error
	if mark.Wrote = d.Jobs.Output != nil; mark.Wrote {
		errs = append(errs, d.Jobs.Output([]byte(d.Attempt)))
	}
	if a.Upload > 0 {
		errs = append(errs, d.Upload(d.Attempt, a.Upload))
	}
	d.Work(time.Duration(a.Millis) * time.Millisecond)
	var failure error
	switch {
	case doomed, d.Failures < a.Fail && !d.Resubmitted:
		failure = Failure(d.Failures)
	case a.Reject && !d.Resubmitted:
		failure = ErrRejected
	}
	// Its effects would commit, so it stages none. A program that fails twice takes its whole batch with it instead.
	if errors.Is(failure, ErrFailed) && d.Retry != nil && d.Session == "" && a.Fail != 2 {
		return errors.Join(append(errs, d.Retry(failure))...)
	}
	mark.At, mark.Doomed, mark.Job, mark.Version = time.Now().UnixMicro(), failure != nil, d.ID, d.Version
	mark.SandboxFault = d.SandboxFault
	if parts := strings.Split(d.Traceparent, "-"); len(parts) > 1 {
		mark.Trace = parts[1]
	}
	text, properties := Encode(mark), map[string]string{Tenant: mark.Program}
	if mark.Wrote && failure == nil {
		errs = append(errs, d.Jobs.Output([]byte(Succeeded)))
	}
	for _, queue := range a.Sends {
		errs = append(errs, d.Send(queue, "", d.Session, properties, text))
	}
	for _, start := range a.Starts {
		next := *start.After(mark.Heard).Program
		if !start.Repeatable {
			next.From = d.Attempt
		}
		errs = append(errs, d.Send(start.Queue, next.ID, "", properties, Encode(next)))
	}
	if a.Request != nil {
		errs = append(errs, a.Request.stage(d.Jobs))
	}
	if a.Reply {
		errs = append(errs, d.Reply(text))
	}
	if a.End {
		errs = append(errs, d.End())
	}
	if a.SQL {
		errs = append(errs, d.Insert(string(text)))
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	return failure
}

// Encode returns the JSON of a type of this package.
func Encode(value any) []byte {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err)
	}
	return text
}
