package deadletter

import (
	"cmp"
	"context"
	"crypto/rand"

	"parley/broker"
	"parley/broker/redisbroker/internal/publish"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
	"parley/internal/model/origin"
)

// idLength is the length of an edited message's id, the same as that of any generated id.
const idLength = 11

// EditMessage replaces a queued message or dead letter with m, a new message with its own id. The original is kept as a dead letter with
// ReasonEdited, which names the new one and cannot be resubmitted. m must have the original's session and type, and no id, time to live or delay. It
// returns ErrLockedHeader otherwise, or if the message is scheduled, deferred or part of a conversation, and ErrResubmitted if it was edited before.
// A waiting message is dead-lettered first, so after an interruption it still exists and can be edited
// there.
func (d *DeadLetters) EditMessage(ctx context.Context, path string, seq int64, m broker.Outgoing) (model.Receipt, error) {
	_, queue := d.conn.Keys().PathPrefix(path)
	e, err := d.dir.QueueEntry(ctx, queue)
	if err != nil {
		return model.Receipt{}, err
	}
	if broker.ParsePath(path).Sub == broker.SubTransfer {
		return model.Receipt{}, broker.ErrInvalid.With("%s: what is there cannot be edited: export it, send it changed, and delete it", path)
	}
	if e.Settings.Jobs.On() {
		return model.Receipt{}, broker.ErrNotForJobs.With("the message of a job cannot be edited; cancel the job, and start it again with the new body")
	}
	list, err := d.messages.Peek(ctx, path, seq, 1)
	if err != nil {
		return model.Receipt{}, err
	}
	if len(list) == 0 || list[0].SequenceNumber != seq {
		return model.Receipt{}, broker.ErrUnknownMessage.With("%s has no message %d", path, seq).WithHint(": parley peek shows those it has")
	}
	if err := model.CheckMessageID(ctx, path, seq, list[0].MessageID); err != nil {
		return model.Receipt{}, err
	}
	if err := cmp.Or(unlocked(path, &list[0], &m), model.CheckOutgoing(&m, e.Settings.MaxMessageSize)); err != nil {
		return model.Receipt{}, err
	}
	if err := d.checkEditArrives(ctx, path, &list[0], &m); err != nil {
		return model.Receipt{}, err
	}
	if list[0].Dead == nil {
		why := "parley message edit took it out of its queue; edit it here, or resubmit it as it is"
		if err := d.takeOut(ctx, path, seq, "", deadLetter, &model.Settlement{Reason: model.ReasonBeingEdited, Description: why}); err != nil {
			return model.Receipt{}, err
		}
	}
	var action string
	if publish.FailedInRule(queue, &list[0]) {
		if err := d.dir.Load(ctx); err != nil { // another process may just have fixed the rule
			return model.Receipt{}, err
		}
		if m, action, err = d.topics.RerouteEdited(ctx, queue, &list[0], m); err != nil {
			return model.Receipt{}, err
		}
	}
	return d.replace(ctx, queue, seq, origin.Of(&list[0]).AddTo(&m), action)
}

// checkEditArrives rejects an edit whose result the queue would forward to where nothing takes it. The original could then no longer be resubmitted.
func (d *DeadLetters) checkEditArrives(ctx context.Context, path string, old *broker.Message, m *broker.Outgoing) error {
	to, err := d.destination(ctx, broker.ParsePath(path).Entity)
	if model.Unanswered(err) {
		return err
	}
	if to == nil { // an edit is stored whatever the status of a queue
		return nil
	}
	edited := *old
	edited.SessionID, edited.Body, edited.Omitted = m.SessionID, m.Body, 0
	edited.Properties, edited.PropertyTypes, edited.StandardProperties = m.Properties, m.PropertyTypes, m.StandardProperties
	return d.wants(ctx, path, &edited, to)
}

// unlocked rejects an edit of old to m that changes a header that cannot be edited.
func unlocked(path string, old *broker.Message, m *broker.Outgoing) error {
	no := func(format string, args ...any) error {
		return broker.ErrLockedHeader.With("message %d of %s "+format, append([]any{old.SequenceNumber, path}, args...)...)
	}
	switch {
	case old.Conversation != "":
		return no("belongs to conversation %s, where each side has said what it said: send another message there, or end it", old.Conversation)
	case old.Status == broker.StatusScheduled || old.Status == broker.StatusDeferred:
		return no("is %s, which an edit would lose: delete it, and send what it should say", old.Status)
	case old.SessionID != "" && m.SessionID != old.SessionID:
		return no("keeps its session %q: to move it to another one, delete it and send it there", old.SessionID)
	case cmp.Or(m.Type, broker.TypeDefault) != old.Type:
		return no("keeps its type %q: to send another type, delete it and send a new message", old.Type)
	case m.MessageID != "" || m.TTL != 0 || m.Delay != 0 || m.Debounce != 0 || m.Priority != 0 || !m.At.IsZero():
		return no("gets a new id and keeps its time to live: leave out id, time to live and delay")
	}
	return nil
}

// replace stores m in the place of a dead letter. action is the header that a rule's action gave m, or empty.
func (d *DeadLetters) replace(ctx context.Context, queue string, seq int64, m *broker.Outgoing, action string) (model.Receipt, error) {
	if err := d.catchUp(ctx, queue, seq); err != nil {
		return model.Receipt{}, err
	}

	id, owner := rand.Text()[:idLength], record.OwnerOf(m.SessionID)
	sentTo := queue
	if topic, _, ok := broker.SplitSubscription(queue); ok {
		sentTo = topic // a subscription takes its compression setting from its topic
	}
	body := d.dir.Now().StoredBody(sentTo, m.Body)
	a, err := d.conn.RepeatStrings(ctx, "edit", d.conn.Keys().Prefix(queue)+"meta", d.conn.Now(), d.conn.CallNumber(), seq,
		body.Mark(record.WithUID(record.RestOf(m, id), record.NewUID())), body.Bytes, record.Escape(d.conn.Actor(ctx)), owner, action)
	if err != nil {
		return model.Receipt{}, err
	}
	if a[0] == "OK" {
		return model.Receipt{SequenceNumber: record.Int(a[1]), MessageID: id}, nil
	}
	n, err := refusal(queue, seq, "", append(a, ""))
	return model.Receipt{SequenceNumber: n}, err
}
