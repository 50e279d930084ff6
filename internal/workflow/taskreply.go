package workflow

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/text/english"
	"parley/internal/workflow/journal"
)

// Limits of one reply.
const (
	maxReplyCalls  = 1000
	maxEffects     = 1000
	maxEffectBytes = 4 << 20
	maxClockSkew   = 1000 // ms by which a result's time may be ahead
)

// check rejects a reply that is malformed whatever the journal has.
func (r *TaskReply) check() error {
	switch {
	case r.Parallel < 0 || r.Parallel > maxParallel:
		return broker.ErrInvalid.With("parallel must be from 1 to %d, got %d", maxParallel, r.Parallel)
	case len(r.Calls) > maxReplyCalls:
		return broker.ErrInvalid.With("a reply takes %d calls; set more, and send the rest in the next", maxReplyCalls)
	case r.Failure != nil && len(r.Calls) > 0:
		return broker.ErrInvalid.With("a function that has failed makes no calls")
	case r.Result == nil:
		return r.Failure.check(failedMismatch)
	case r.Result.Failure != nil && (r.Result.Fed || r.Result.Data != "" || len(r.Result.Effects) > 0):
		return broker.ErrInvalid.With("a step that has failed has no data or effects, and is not fed")
	case r.Result.Data != "" && !json.Valid([]byte(r.Result.Data)):
		return broker.ErrInvalid.With("the data of a result must be JSON")
	case r.Result.Duration < 0 || r.Result.Time < 0:
		return broker.ErrInvalid.With("the time and duration of a result must not be negative")
	}
	return cmp.Or(r.Failure.check(failedMismatch), r.Result.Failure.check(failedFatally, failedSkipped))
}

// check also shortens the texts. It accepts nil.
func (f *TaskFailure) check(ownKinds ...string) error {
	if f == nil {
		return nil
	}
	if kinds := append(ownKinds, failedWithError, failedInvalid, failedDead, failedPostponed); !slices.Contains(kinds, f.Kind) {
		return broker.ErrInvalid.With("the kind of this failure must be one of %q, got %.50q", kinds, f.Kind)
	}
	if f.Delay != nil && *f.Delay < 0 {
		return broker.ErrInvalid.With("the delay must not be negative, got %d", *f.Delay)
	}
	if f.Properties != "" && f.Kind != failedDead {
		return broker.ErrInvalid.With("properties are only valid with the kind dead-letter")
	}
	if f.Kind == failedPostponed {
		f.Message = cmp.Or(f.Message, "it asked to be postponed")
	}
	f.Message, f.Reason = english.FirstRunes(f.Message, model.MaxErrorText), english.FirstRunes(f.Reason, model.MaxAttemptText)
	return nil
}

// call returns a Call whose function has made all recorded commands.
func (t *taskRound) call() *Call {
	return &Call{journal: t.journal, clock: t.now, function: &function{issued: len(t.journal.Commands)}}
}

// takeReply adds the reply to the journal in the order in which the function has seen things, and then what it is to see next.
func (t *taskRound) takeReply(ctx context.Context) error {
	j, reply, result := t.journal, t.reply, t.reply.Result
	if result != nil {
		switch {
		case !j.Worker.Runs(result.Call) || result.Attempt != j.Failures[result.Call].Tries+1:
			return broker.ErrJobStatus.With("attempt %d of call %d is not among the task's steps", result.Attempt, result.Call)
		case result.Fed && (!j.mayFeed() || result.Time > t.now()+maxClockSkew):
			return broker.ErrJobStatus.With("the function must get this result from an event; replay it, and send the result without fed")
		case result.Fed:
			if err := t.takeResult(ctx, result); err != nil {
				return err
			}
		}
	}
	if reply.Failure == nil || reply.Failure.Kind != failedMismatch {
		j.Worker.MismatchSince = 0
	}
	if reply.Failure != nil {
		t.behind = t.head.Cancel == broker.NotCancelled
	} else if err := t.takeCalls(ctx); err != nil {
		return err
	}
	if result == nil || result.Fed {
		t.addNews(0)
		return nil
	}
	result.Time = min(max(result.Time, 1), t.now())
	if t.addNews(result.Time); t.behind && j.End == 0 && reply.Failure == nil {
		return nil // the worker repeats the result
	}
	return t.takeResult(ctx, result)
}

func (t *taskRound) takeCalls(ctx context.Context) error {
	j, call := t.journal, t.call()
	isCancelled := t.head.Cancel != broker.NotCancelled
	for i := range t.reply.Calls {
		made := &t.reply.Calls[i]
		e := journal.Entry{Kind: journal.KindStep, Name: made.Name, Text: made.Queue, Number: made.Number, Data: []byte(made.Data)}
		for e.Kind.IsCommand() && journal.KindNames[e.Kind] != made.Kind {
			e.Kind++
		}
		if !e.Kind.IsCommand() || (made.Queue != "" && e.Kind != journal.KindChild) {
			return broker.ErrInvalid.With("call %d of the reply has an unknown kind, or a queue although it is no child", i+1)
		}
		if j.End != 0 || (isCancelled && e.Kind.EndsFunction()) {
			break
		}
		if len(made.Options) > 0 {
			var err error
			if call.options, err = parseOptions(made.Options); err != nil {
				return call.breakRule(model.ReasonInvalidWorkflow, "%s has invalid options: %v", &e, err)
			}
		}
		if i == 0 || made.After != t.reply.Calls[i-1].After {
			call.blockedAt = len(j.Entries)
		}
		if e.Kind.EndsFunction() && len(j.OpenDialogs) > 0 {
			j.AddSignals(t.mail) // an Error may have come during the last step. addNews takes the children
		}
		if e.Kind == journal.KindThrow {
			j.thrown, e.Data = model.BoundCause(made.Cause), []byte(english.FirstRunes(made.Data, model.MaxReasonChars))
			t.report.Stack = StackIn(made.Cause)
		}
		if e.Kind == journal.KindChild { // also if the function ends at once, which sends it a cancel
			call.options.Fingerprint = english.FirstRunes(made.Cause, model.MaxIDChars)
			if err := t.authorize(made.Queue); err != nil {
				return err
			}
		}
		if _, err := call.issue(e); err != nil {
			return err
		}
	}
	if err := t.checkCommands(ctx); isPermanent(err) {
		return &brokenRule{model.ReasonInvalidWorkflow, err.Error()}
	} else if err != nil {
		return asRejection(err)
	}
	if t.behind = t.reply.More; t.behind || j.End != 0 || isCancelled {
		return nil
	}
	call.checkBlocked()
	t.cancelChildren(t.reply.Cancel)
	for _, n := range t.reply.Lost {
		call.markLost(n, true)
	}
	for call.closeLostWait() {
		t.behind = true
	}
	return call.usable()
}

// asRejection keeps a queue that a reply names from being taken for the worker's own.
func asRejection(err error) error {
	if errors.Is(err, broker.ErrUnknownEntity) {
		return broker.ErrJobStatus.With("%v", err)
	}
	return err
}

func (t *taskRound) takeResult(ctx context.Context, r *TaskResult) (err error) {
	j := t.journal
	isUnwanted := j.End != 0 && j.Command(r.Call).Kind == journal.KindStep
	j.Worker.Remove(r.Call)
	switch t.stepEnded = true; {
	case r.Failure == nil:
	case r.Failure.Kind == failedSkipped || isUnwanted:
		return nil
	default:
		var own *backoff
		if len(r.Backoff) > 0 {
			if err = json.Unmarshal(r.Backoff, &own); err == nil && own != nil {
				err = own.check()
			}
		}
		if err != nil { // new code may have changed the option of a recorded step
			r.Failure = &TaskFailure{Kind: failedDead, Reason: model.ReasonInvalidWorkflow, Message: err.Error()}
		}
		t.recordFailure(r, own)
		return nil
	}
	outcome := journal.Entry{Kind: journal.KindResolved, Command: r.Call, At: r.Time, Number: int64(r.Attempt), Data: []byte(r.Data)}
	if err := t.checkResult(ctx, outcome.Data); err != nil {
		if j.Command(r.Call).Kind == journal.KindStep {
			return err
		}
		outcome.Data = nil // only the timeline shows an undo step's
	}
	if t.effects, err = t.checkEffects(ctx, r.Effects); err != nil {
		return asRejection(err)
	}
	if len(t.effects) > 0 {
		t.stepKey = j.Key(r.Call)
	}
	j.Add(outcome)
	t.reportAttempt(r)
	t.behind = true
	return nil
}

func (t *taskRound) checkEffects(ctx context.Context, given []TaskEffect) ([]model.Effect, error) {
	var effects []model.Effect
	size := 0
	for i := range given {
		if size += len(given[i].Message) + len(given[i].Data); i == maxEffects || size > maxEffectBytes {
			return nil, broker.ErrJobDataSize.With("a step may have %d sends and signals of %d bytes in total; split it", maxEffects, maxEffectBytes)
		}
		if err := t.authorize(given[i].Queue); err != nil {
			return nil, err
		}
		e, err := given[i].effect()
		if err == nil {
			err = t.Check(ctx, &e)
		}
		if err != nil {
			return nil, fmt.Errorf("the %.20s to %.300q: %w", given[i].Kind, given[i].Queue, err)
		}
		effects = append(effects, e)
	}
	return effects, nil
}

func (given *TaskEffect) effect() (e model.Effect, err error) {
	switch e.Queue = given.Queue; given.Kind {
	case "send":
		e.Kind = model.EffectSendTo
		if e.Message, err = new(api.MessageInput).Parse(given.Message); err == nil && !e.Message.At.IsZero() {
			err = broker.ErrInvalid.With("a step cannot send with a scheduled time; use a delay")
		}
	case "signal":
		e.Kind, e.Text, e.Message = model.EffectSignal, given.Name, broker.Outgoing{MessageID: given.ID, Body: []byte(given.Data)}
	case "cancel":
		e.Kind, e.Message.MessageID = model.EffectCancelJob, given.ID
	default:
		err = broker.ErrInvalid.With("an effect is a send, a signal or a cancel")
	}
	return e, err
}
