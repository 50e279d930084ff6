package admin

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/convert"
)

// DeadLetterMessage moves a waiting message to the dead-letter queue, even if the queue is OFF. The role operate may move only the message that
// has turned it OFF, and not change it.
func (a *Admin) DeadLetterMessage(ctx context.Context, req api.DeadLetterMessageRequest) (api.MessageRemoved, error) {
	if err := a.mayDeadLetter(ctx, &req); err != nil {
		return api.MessageRemoved{}, err
	}
	wanted := api.Settlement{Action: api.ActionDeadLetter, Reason: req.Reason, Description: req.Description}
	if c := req.Changes; c != nil {
		wanted.Properties, wanted.PropertyTypes, wanted.RemoveProperties = c.Properties, c.PropertyTypes, c.RemoveProperties
	}
	s, err := convert.StoredSettlement(wanted, broker.ParsePath(req.Path).Entity) // the broker has its own error for a dead-letter queue
	if err == nil {
		err = retryWhileLocked(ctx, func() error { return a.broker.DeadLetterMessageWith(ctx, req.Path, req.SequenceNumber, &s) })
	}
	return api.MessageRemoved{Path: req.Path, SequenceNumber: req.SequenceNumber, Outcome: convert.Outcome(model.DeadLettered)}, err
}

func (a *Admin) mayDeadLetter(ctx context.Context, req *api.DeadLetterMessageRequest) error {
	p := principal(ctx)
	if err := a.AuthorizeDeadLetter(ctx, p, api.PermissionOperate, req.Path); err != nil || p.Role.Allows(api.PermissionManage) {
		return err
	}
	if _, err := a.client.Message(ctx, req.Path, req.SequenceNumber); err != nil {
		return err
	}
	q, err := a.broker.Queue(ctx, req.Path)
	isPoison := q.Status == broker.QueueOff && q.Disabled != nil && q.Disabled.SequenceNumber == req.SequenceNumber
	if c := req.Changes; err == nil && (!isPoison || c != nil && len(c.Properties)+len(c.RemoveProperties) > 0) {
		return broker.ErrForbidden.With("the role operate may dead-letter only the message that has turned its queue OFF, and not change it; this needs manage")
	}
	return err
}

// DeleteMessage permanently deletes one waiting message or dead letter.
func (a *Admin) DeleteMessage(ctx context.Context, path string, seq int64) (api.MessageRemoved, error) {
	return a.deleteMessage(ctx, path, seq, "")
}

func (a *Admin) deleteMessage(ctx context.Context, path string, seq int64, numbering string) (api.MessageRemoved, error) {
	if err := mayManage(ctx, path); err != nil {
		return api.MessageRemoved{}, err
	}
	err := retryWhileLocked(ctx, func() error { return a.broker.DeleteIfNumbered(ctx, path, seq, numbering) })
	return api.MessageRemoved{Path: path, SequenceNumber: seq, Outcome: "deleted"}, err
}

// EditMessage enqueues a changed copy of a waiting message or dead letter. The original stays as a dead letter that names the copy
// and cannot be resubmitted, so a repeated request fails with broker.ErrResubmitted.
func (a *Admin) EditMessage(ctx context.Context, req api.EditRequest) (api.Edited, error) {
	if err := a.AuthorizeEdit(ctx, principal(ctx), req.Path, req.SequenceNumber); err != nil {
		return api.Edited{}, err
	}
	old, err := a.client.Message(ctx, req.Path, req.SequenceNumber)
	if err != nil {
		return api.Edited{}, err
	}
	m, err := editedCopy(old.Stored, &req)
	if err != nil {
		return api.Edited{}, err
	}
	var r model.Receipt
	err = retryWhileLocked(ctx, func() (err error) {
		r, err = a.broker.EditMessage(ctx, req.Path, req.SequenceNumber, m)
		return err
	})
	return api.Edited{Path: req.Path, SequenceNumber: req.SequenceNumber, NewSequenceNumber: r.SequenceNumber, MessageID: r.MessageID}, err
}

func editedCopy(old *broker.Message, req *api.EditRequest) (api.Outgoing, error) {
	m := api.Outgoing{
		SessionID: cmp.Or(req.SessionID, old.SessionID), Type: cmp.Or(req.Type, old.Type), Body: old.Body, StandardProperties: old.StandardProperties,
		Properties: maps.Clone(old.Properties), PropertyTypes: maps.Clone(old.PropertyTypes),
	}
	if req.Body != nil {
		m.Body = *req.Body
	}
	for name := range m.Properties {
		if broker.SystemProperty(name) {
			delete(m.Properties, name)
			delete(m.PropertyTypes, name)
		}
	}
	for _, name := range req.RemoveProperties {
		if _, changed := req.Properties[name]; changed {
			return m, broker.ErrInvalid.With("the property %q is both changed and removed", name)
		}
		if _, has := m.Properties[name]; !has {
			return m, broker.ErrInvalid.With("message %d has no property %q to be removed; it has %q", old.SequenceNumber, name, slices.Sorted(maps.Keys(m.Properties)))
		}
		delete(m.Properties, name)
		delete(m.PropertyTypes, name)
	}
	for name, text := range req.Properties {
		value, err := req.PropertyTypes[name].Value(text)
		if err == nil {
			err = m.SetProperty(name, value)
		}
		if err != nil {
			return m, err
		}
	}
	for name, value := range req.Standard {
		if !slices.Contains(broker.StandardNames[:], name) {
			return m, broker.ErrInvalid.With("%q is not a standard property: use one of %q", name, broker.StandardNames)
		}
		*m.Standard(name) = value
	}
	return m, nil
}
