package cases

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/workflow/journal"
	"parley/sdk/abi"
)

// Reply is what a step of a case sends to its workflow in the place of a service: a message, the end of the dialog, or an Error.
type Reply struct {
	Dialog      string        `yaml:"dialog"` // the oldest open one of that name, preferring one that the workflow awaits
	MessageType string        `yaml:"message_type,omitempty"`
	Body        string        `yaml:"body,omitempty"`
	End         config.Switch `yaml:"end,omitempty"`
	ErrorCode   int           `yaml:"error_code,omitempty"`
	Description string        `yaml:"description,omitempty"`
}

func (r *Reply) check() error {
	isMessage, isError := r.MessageType+r.Body != "", r.ErrorCode != 0
	switch {
	case r.Dialog == "":
		return errors.New("the reply names no dialog")
	case isMessage && isError, bool(r.End) && (isMessage || isError), r.Description != "" && !isError:
		return errors.New("a reply has either message_type and body, or end, or error_code and description")
	}
	return nil
}

func (r *Reply) encode() []byte {
	switch {
	case r.ErrorCode != 0:
		return journal.ErrorReply(r.ErrorCode, r.Description)
	case bool(r.End):
		return []byte(abi.ReplyEnd + "\n")
	}
	return []byte(abi.ReplyMessage + " " + url.PathEscape(r.MessageType) + "\n" + r.Body)
}

func dialogLabel(name string) string {
	return (&journal.Entry{Kind: journal.KindSignal, Name: name}).Label()
}

func (j *workflowJob) openDialogs() []*journal.Dialog {
	if j.journal == nil {
		return nil
	}
	return j.journal.OpenDialogs
}

func (j *workflowJob) sendReply(ctx context.Context, r *Reply) error {
	var oldest, awaited string
	for _, dialog := range j.openDialogs() {
		if dialog.ID == "" || dialogLabel(dialog.Name) != r.Dialog {
			continue
		}
		oldest = cmp.Or(oldest, dialog.Name)
		for _, n := range j.journal.Waits {
			if j.journal.Command(n).Name == dialog.Name {
				awaited = cmp.Or(awaited, dialog.Name)
			}
		}
	}
	if oldest == "" {
		return fmt.Errorf("the workflow has no open dialog named %q; it waits for %s", r.Dialog, cmp.Or(j.job.WaitsFor, nothing))
	}
	return j.signalReply(ctx, cmp.Or(awaited, oldest), r.encode())
}

// wrappedReply is the body of a signal named abi.DialogPrefix, since a client can only signal JSON.
type wrappedReply struct {
	Name string
	Data []byte
}

func (j *workflowJob) signalReply(ctx context.Context, name string, reply []byte) (err error) {
	body, _ := json.Marshal(wrappedReply{name, reply}) // a string and bytes
	j.job, err = j.broker.broker.SignalJob(ctx, workflowQueue, workflowID, "", broker.JobSignal{Name: abi.DialogPrefix, Body: body})
	return err
}

func unwrapReplies(mail []model.JobMail) {
	for i := range mail {
		var reply wrappedReply
		if m := &mail[i]; m.Name == abi.DialogPrefix && json.Unmarshal(m.Data, &reply) == nil {
			m.Name, m.Data = reply.Name, reply.Data
		}
	}
}

// noteDialogCall returns an effect as the case sees it. One on a workflow's dialog has that dialog's name as its handle.
func (j *workflowJob) noteDialogCall(e model.Effect) model.Effect {
	if e.Conversation == "" || !strings.HasPrefix(e.Key, abi.DialogPrefix) {
		return e
	}
	if e.Conversation = dialogLabel(e.Key); e.Kind != model.EffectBegin {
		e.To, e.Contract = "", ""
	} else if e.Lifetime != 0 && e.Lifetime != model.Forever {
		j.expiries[e.Key] = j.world.now.Add(e.Lifetime)
	}
	return e
}

// expireDialog ends the first lifetime that is over before end and the job's own deadline, and reports whether there was one.
func (j *workflowJob) expireDialog(ctx context.Context, end time.Time) (bool, error) {
	if due := j.job.DueAt; !due.IsZero() && due.Before(end) {
		end = due
	}
	expired := ""
	for _, dialog := range j.openDialogs() {
		if expiry, expires := j.expiries[dialog.Name]; expires && !expiry.After(end) {
			expired, end = dialog.Name, expiry
		}
	}
	if expired == "" {
		return false, nil
	}
	delete(j.expiries, expired)
	j.advance(end)
	const lifetimeExceeded = -8489
	return true, j.signalReply(ctx, expired, journal.ErrorReply(lifetimeExceeded, "The dialog has exceeded the specified LIFETIME."))
}
