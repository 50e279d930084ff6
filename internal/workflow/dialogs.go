package workflow

import (
	"context"
	"errors"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/text/english"
	"parley/internal/workflow/journal"
	"parley/sdk/abi"
)

// The host runs the steps of a dialog itself: it records the outcome, and the commit of that outcome has the effect.

// DialogService returns the service that a command would reach, if it is a step of a dialog.
func DialogService(command abi.Command) (service string, isDialog bool) {
	e := journal.Entry{Kind: journal.KindStep, Name: command.Name, Data: command.Data}
	if command.Kind != abi.DoStep || !e.IsDialog() {
		return "", false
	}
	call, _ := e.DialogCall() // checkDialogStep rejects a malformed one
	return call.Service, true
}

// checkDialogOrder is for a dialog's command that is about to be recorded.
func (c *Call) checkDialogOrder(e *journal.Entry) error {
	switch {
	case c.journal.Dialog(e.Name) != nil:
		return c.checkSameDialog(e) // the host cannot rely on a worker's replay to compare them
	case len(e.Name)-len(e.Label()) > model.MaxIDChars:
		return c.breakRule(model.ReasonInvalidWorkflow, "the tag in the name of %s is too long", e)
	case e.Kind == journal.KindAwait:
		return c.breakRule(model.ReasonInvalidWorkflow, "%s would never come, because a service learns of a dialog from its first message; send first", e)
	case len(c.journal.OpenDialogs) >= journal.MaxOpenDialogs:
		return c.breakRule(model.ReasonJournalLimit, "%s would open more than %d dialogs at once; end earlier ones, or move them to children", e, journal.MaxOpenDialogs)
	}
	return nil
}

// checkSameDialog breaks a rule if e continues a dialog with another service or contract, whose messages the code would not understand.
func (c *Call) checkSameDialog(e *journal.Entry) error {
	if mismatch := c.journal.DialogMismatch(e); mismatch != "" {
		return c.breakRule(model.ReasonJournalMismatch, "%s%s", mismatch, mismatchRemedy(c.journal))
	}
	return nil
}

// effectsOfDialogStep returns what step n does on a dialog that has not ended.
func (j *liveJournal) effectsOfDialogStep(n int) ([]model.Effect, error) {
	dialog := j.Dialog(j.Command(n).Name)
	call, err := j.Command(n).DialogCall()
	if err != nil {
		return nil, broker.ErrInvalid.With("its data is malformed: %v", err)
	}
	if call.End {
		return []model.Effect{endOf(dialog, call.Code, call.Description)}, nil
	}
	send := model.Effect{Kind: model.EffectSend, Conversation: dialog.ID, Key: dialog.Name, To: dialog.Service, Contract: dialog.Contract}
	begin := send
	send.Message = broker.Outgoing{Type: call.Type, Body: append(call.BodyBase64, call.Body...)}
	if send.UID = broker.DeriveUID(j.Key(n), string(j.Command(n).Data)); n != dialog.First {
		return []model.Effect{send}, nil
	}
	tooLong := model.MaxLifetime.Milliseconds() + 1 // which the broker rejects, where a larger number could overflow
	begin.Kind, begin.Lifetime = model.EffectBegin, time.Duration(min(call.Lifetime, tooLong))*time.Millisecond
	if call.Lifetime <= 0 { // it needs no default, because it ends with its job
		begin.Lifetime = model.Forever
	}
	return []model.Effect{begin, send}, nil
}

func endOf(dialog *journal.Dialog, code int, text string) model.Effect {
	return model.Effect{Kind: model.EffectEnd, Conversation: dialog.ID, Key: dialog.Name, To: dialog.Service, Code: code, Text: text}
}

// checkDialogStep rejects a step that the broker would not take, and returns the queue that a send reaches.
func (d *delivery) checkDialogStep(ctx context.Context, n int) (queue string, err error) {
	effects, err := d.journal.effectsOfDialogStep(n)
	for i := 0; i < len(effects) && err == nil; i++ {
		err = d.Check(ctx, &effects[i])
		queue = effects[i].Queue
	}
	return queue, err
}

// dialogOutcome returns the outcome of the dialog's step n. It checks the step again, since the definitions may have changed.
// A rejection now fails the dialog, because no deploy can change a recorded step.
func (d *delivery) dialogOutcome(ctx context.Context, n int) (outcome *journal.Entry, queue string, err error) {
	j := d.journal
	outcome = &journal.Entry{Kind: journal.KindResolved, Command: n, At: d.now(), Number: 1}
	if last := j.Dialog(j.Command(n).Name).Last; last != 0 {
		outcome.Data = j.Entries[last].Data
		return outcome, "", nil
	}
	queue, err = d.checkDialogStep(ctx, n)
	switch call, _ := j.Command(n).DialogCall(); {
	case isPermanent(err) || errors.Is(err, broker.ErrUnknownEntity):
		outcome.Data, err = journal.ErrorReply(journal.CodeJobFailed, english.FirstRunes(err.Error(), model.MaxErrorText)), nil
	case call.End && call.Code != 0:
		outcome.Data = journal.ErrorReply(call.Code, call.Description)
	case call.End:
		outcome.Data = []byte(abi.ReplyEnd + "\n")
	}
	return outcome, queue, err
}

// heedEndOfDialog corrects the outcome of a step if mail that was added after dialogOutcome has ended its dialog.
func (j *liveJournal) heedEndOfDialog(outcome *journal.Entry) {
	if dialog := j.Dialog(j.Command(outcome.Command).Name); dialog != nil && dialog.Last != 0 {
		outcome.Data = j.Entries[dialog.Last].Data
	}
}

// checkedEnding turns a return or restart into a throw if the function has missed the failure of a dialog.
func (j *liveJournal) checkedEnding(ending journal.Entry) journal.Entry {
	failure := j.UnreadFailure()
	if failure == "" || ending.Kind == journal.KindThrow {
		return ending
	}
	failure += " (the workflow ended without reading this; to handle it, end the dialog and catch the error)"
	return journal.Entry{Kind: journal.KindThrow, At: ending.At, Number: int64(ending.Kind), Data: []byte(failure)}
}

// runDialogStep ends the first open step of a worker's dialogs. That waits for a reply of the worker, whose token must allow it.
func (t *taskRound) runDialogStep(ctx context.Context) error {
	j := t.journal
	i := slices.IndexFunc(j.Steps, func(n int) bool { return j.Command(n).IsDialog() })
	if i < 0 || t.behind || j.End != 0 || j.Worker.Runs(j.Steps[i]) {
		return nil
	}
	if t.behind = true; t.authorize == nil {
		return nil
	}
	outcome, queue, err := t.dialogOutcome(ctx, j.Steps[i])
	if err == nil && queue != "" {
		err = t.authorize(queue)
	}
	if err == nil {
		j.Add(*outcome)
	}
	return err
}

// dialogEffects returns the effects of the entries that are about to be committed. A function that returns or restarts ends its dialogs.
func (d *delivery) dialogEffects() (effects []model.Effect) {
	j := d.journal
	var ended []*journal.Dialog
	for i := j.Stored; i < len(j.Entries); i++ {
		outcome := &j.Entries[i]
		if outcome.Kind != journal.KindResolved || !j.Command(outcome.Command).IsDialog() {
			continue
		}
		dialog := j.Dialog(j.Command(outcome.Command).Name)
		reply, isReply := abi.DecodeReply(j.Result(outcome))
		// An Error that the function has read is repeated, without effect unless Redis loses the original. The receipt of this
		// commit then keeps the service from handling a request that the workflow has given up.
		repeatsError := reply.Kind == abi.ReplyError && d.engine.Test == nil
		switch {
		case !isReply:
			sent, _ := j.effectsOfDialogStep(outcome.Command) // dialogOutcome has checked it
			effects = append(effects, sent...)
		case dialog.ID != "" && (dialog.Last == i || repeatsError) && !slices.Contains(ended, dialog):
			effects, ended = append(effects, endOf(dialog, reply.Code, string(reply.Body))), append(ended, dialog)
		}
	}
	if j.End >= j.Stored && j.hasSucceeded() {
		effects = append(effects, j.endDialogs(0, "")...)
	}
	return effects
}

func (j *liveJournal) hasSucceeded() bool {
	return j.Ending() == journal.KindReturn || j.Ending() == journal.KindRestart
}

// failDialogs returns the Errors for the services of a job that ends with that outcome.
func (j *liveJournal) failDialogs(outcome broker.JobStatus) []model.Effect {
	switch {
	case j.hasSucceeded():
		return nil
	case outcome == broker.JobCancelled:
		return j.endDialogs(journal.CodeJobCancelled, "job "+j.JobID+" was cancelled")
	}
	return j.endDialogs(journal.CodeJobFailed, "job "+j.JobID+" has failed")
}

func (j *liveJournal) endDialogs(code int, text string) (effects []model.Effect) {
	for _, dialog := range j.OpenDialogs {
		if dialog.ID != "" {
			effects = append(effects, endOf(dialog, code, text))
		}
	}
	return effects
}
