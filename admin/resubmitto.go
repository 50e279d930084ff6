package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/convert"
	"parley/internal/model/origin"
	"parley/internal/workflow/journal"
)

// resubmitElsewhere moves dead letters to req.To. On a Cluster no script reaches both queues, so each is sent and then deleted. The send has an
// idempotency key, so that a repeat after an interruption stores nothing twice. The deletion fails if Redis may have lost the send.
func (a *Admin) resubmitElsewhere(ctx context.Context, req api.ResubmitRequest) ([]api.Resubmitted, error) {
	path := convert.DeadLetterPath(req.Path)
	if path == convert.DeadLetterPath(req.To) && !convert.IsDeadLetterPath(req.To) { // that is their own queue
		req.To = ""
		return a.Resubmit(ctx, req)
	}
	if err := cmp.Or(mayManage(ctx, path), a.AuthorizeEnqueue(ctx, principal(ctx), api.PermissionManage, req.To)); err != nil {
		return nil, err
	}
	if to := broker.ParsePath(req.To); to.Sub != broker.SubNone {
		return nil, broker.ErrDeadLetterSend.With("%s takes only what could not be processed: resubmit to %s", req.To, to.Entity)
	}
	created, err := a.queueCreated(ctx, path)
	if err != nil {
		return nil, err
	}
	if err := a.checkKeepsAll(ctx, req.To); err != nil {
		return nil, err
	}
	before, err := a.broker.PlanPurge(ctx, path)
	if err != nil {
		return nil, err
	}
	results := make([]api.Resubmitted, 0, len(req.SequenceNumbers))
	for _, seq := range req.SequenceNumbers {
		receipt, err := a.moveDeadLetter(ctx, path, before.Numbering, created, seq, req.To)
		if err != nil && (ctx.Err() != nil || model.Unanswered(err) || errors.Is(err, broker.ErrQueueInUse)) {
			return results, err
		}
		req.Progress.Add(1)
		results = append(results, convert.Resubmitted(seq, receipt, err))
	}
	return results, nil
}

// checkKeepsAll rejects a target from which a message can vanish after its send has succeeded, since its dead letter is deleted by then.
func (a *Admin) checkKeepsAll(ctx context.Context, target string) error {
	for hop, queue := 0, target; hop <= model.MaxHops && queue != ""; hop++ {
		q, err := a.broker.QueueSettings(ctx, queue)
		switch {
		case err != nil && hop > 0 && errors.Is(err, broker.ErrUnknownEntity): // the send is rejected, or becomes a dead letter
			return nil
		case err != nil:
			return err
		case q.Topic != nil && hop == 0:
			return broker.ErrInvalid.With("%q is a topic, which would drop the dead letters that no subscription takes: resubmit to a queue", target)
		case q.Subscription != nil && hop == 0:
			return broker.ErrSubscriptionSend.With("%s gets only what its topic gets: resubmit to a queue", target)
		case hop > 0 && (q.DetectDuplicates || q.Jobs.On()):
			return broker.ErrInvalid.With("%q forwards to %q, which would drop the dead letters whose ids it takes for duplicates: resubmit to that queue directly", target, queue)
		case q.Topic != nil:
			return a.checkTopicTakesAll(ctx, target, &q)
		}
		queue = q.ForwardTo
	}
	return nil
}

// checkTopicTakesAll accepts a topic that has a subscription for every message.
func (a *Admin) checkTopicTakesAll(ctx context.Context, target string, topic *broker.QueueSettings) error {
	defined, err := a.broker.Defined(ctx)
	takesAll := func(q broker.QueueSettings) bool {
		of, _, isSubscription := broker.SplitSubscription(q.Name)
		return isSubscription && of == topic.Name && q.ForwardTo == "" &&
			slices.ContainsFunc(q.Subscription.Rules, func(r broker.Rule) bool { return r.SQL == "" && len(r.Correlation) == 0 })
	}
	if err != nil || topic.Topic.Unrouted != "" || slices.ContainsFunc(defined.Queues, takesAll) {
		return err
	}
	return broker.ErrInvalid.With("%q forwards to the topic %q, which would drop the dead letters that no subscription takes: resubmit to another queue", target, topic.Name)
}

func (a *Admin) moveDeadLetter(ctx context.Context, path, numbering string, queueCreated, seq int64, to string) (model.Receipt, error) {
	found, err := a.client.Message(ctx, path, seq)
	if err != nil {
		return model.Receipt{}, err
	}
	letter := found.Stored
	m, owner, err := a.copyToMove(ctx, path, to, letter)
	if err = cmp.Or(model.CheckMessageID(ctx, path, seq, letter.MessageID), err); err != nil {
		return model.Receipt{}, err
	}
	key := fmt.Sprintf("resubmit/%s\n%d\n%d\n%s\n%s", path, queueCreated, seq, letter.MessageID, letter.StoredUID)
	opt := broker.SendOptions{IdempotencyKey: key, IdempotencyWindow: model.MaxIdempotencyWindow, AnyContent: true, JobOwner: owner}
	sent, err := a.broker.SendCopy(ctx, to, opt, origin.Of(letter), m)
	if err != nil {
		return model.Receipt{}, err
	}
	receipt := sent.Receipts[0]
	if receipt.Duplicate {
		return model.Receipt{}, broker.ErrInUse.With("dead letter %d of %s stays where it is, since %q takes its id %q for a duplicate; export it, and send it with another id",
			seq, path, to, letter.MessageID)
	}
	_, err = a.deleteMessage(broker.WithMessageIDs(ctx, map[int64]string{seq: letter.MessageID}), path, seq, numbering)
	switch {
	case errors.Is(err, broker.ErrUnknownMessage) && sent.Replayed: // the same move, in another process
		return receipt, nil
	case errors.Is(err, broker.ErrUnknownMessage):
		return receipt, broker.ErrResubmitted.With("dead letter %d of %s was sent to %q, and somebody else has taken it out meanwhile; check whether it ran twice", seq, path, to)
	case errors.Is(err, broker.ErrQueueInUse):
		return receipt, broker.ErrQueueInUse.With("dead letter %d of %s was not deleted, since Redis has restarted or failed over and may have lost its copy in %q, "+
			"or its queue was created again; repeat the resubmit, which stores nothing twice", seq, path, to)
	case err != nil:
		return receipt, fmt.Errorf("it was sent to %q but is still a dead letter, so repeat this: %w", to, err)
	}
	return receipt, nil
}

// copyToMove returns the message to send and the owner of its job, unless the dead letter makes sense only where it is.
func (a *Admin) copyToMove(ctx context.Context, path, to string, letter *broker.Message) (m api.Outgoing, owner string, err error) {
	stays := func(why string) (api.Outgoing, string, error) {
		return m, "", broker.ErrInvalid.With("dead letter %d of %s cannot move to another queue, since %s", letter.SequenceNumber, path, why)
	}
	switch dead := letter.Dead; {
	case dead == nil || dead.Raw != nil || letter.Properties[model.PropertyCorruptBody] != "":
		return stays("it is damaged; send what it should say as a new message")
	case dead.Reason == model.ReasonEdited:
		return stays("an edited message has replaced it")
	case letter.Conversation != "":
		return stays("it belongs to a dialog; resubmit it to its own queue")
	case isForJob(letter):
		return stays("it is a signal, a cancel or a message between a workflow and its child; resubmit it to its own queue")
	case letter.Status == broker.StatusLocked:
		return m, "", broker.ErrGroupLocked.With("dead letter %d of %s is held by a receiver: try again when it has settled it", letter.SequenceNumber, path)
	}
	if m, err = editedCopy(letter, &api.EditRequest{}); err != nil {
		return m, "", err
	}
	m.MessageID, m.TTL = letter.MessageID, letter.Dead.TTL
	if letter.JobUID == "" || broker.ParsePath(path).Sub != broker.SubDeadLetter {
		return m, "", nil
	}
	job, err := a.broker.Job(ctx, broker.ParsePath(path).Entity, letter.MessageID, letter.JobUID)
	switch {
	case err != nil:
		return m, "", err
	case journal.Exists(&job):
		return stays("its workflow has begun, and would repeat its steps; keep a plugin on its queue, and retry the job there")
	case job.ParentID != "":
		return stays("its parent awaits it on this queue; keep a handler for it here, and retry the job")
	}
	m.SessionID = "" // a job's session is only its id
	if target, _ := a.broker.QueueSettings(ctx, to); target.Jobs.On() {
		m.Priority = job.Priority
	}
	return m, job.Owner, nil
}

// isForJob reports whether a message addresses a job instead of starting one.
func isForJob(m *broker.Message) bool {
	return m.Properties["parley.signal"]+m.Properties["parley.cancel"]+m.Properties["parley.family"] != ""
}
