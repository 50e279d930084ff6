package deadletter

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// The actions of the takeout script on a message that it removes from its queue.
const (
	nothing    = "X"
	deadLetter = "D"
)

// DeadLetterMessage dead-letters a message, keeping its counts and last error. on_dead_letter decides what happens to its session or conversation.
// reason and description may be empty and are truncated to MaxReasonChars. It returns ErrDeadLetterAgain if path is a dead-letter queue, and
// ErrInSequence if an earlier message of its conversation is waiting.
func (d *DeadLetters) DeadLetterMessage(ctx context.Context, path string, seq int64, s *model.Settlement) error {
	if broker.ParsePath(path).Sub != broker.SubNone {
		return broker.ErrDeadLetterAgain.With("%s keeps message %d until it is resubmitted, settled or deleted", path, seq)
	}
	return d.takeOut(ctx, path, seq, "", deadLetter, s)
}

// DeleteMessage permanently deletes a message from a queue or dead-letter queue, whatever the queue's status. ErrUnknownMessage means that
// it does not exist; ErrMessageHeld names the lock holder and the lock's expiry. It returns ErrInSequence if that would leave a
// gap in a conversation.
func (d *DeadLetters) DeleteMessage(ctx context.Context, path string, seq int64) error {
	return d.DeleteIfNumbered(ctx, path, seq, "")
}

// DeleteIfNumbered is DeleteMessage, but returns ErrQueueInUse unless the queue still has this broker.PurgePlan.Numbering. So the message
// stays if Redis has lost the caller's earlier writes. An empty numbering is not checked.
func (d *DeadLetters) DeleteIfNumbered(ctx context.Context, path string, seq int64, numbering string) error {
	return d.takeOut(ctx, path, seq, numbering, nothing, &model.Settlement{})
}

// maxCancel is how many messages one call cancels, so that it does not hold the server for long.
const maxCancel = 1000

// CancelWith deletes scheduled messages by the sequence numbers in their receipts. It deletes all of them, or none with ErrUnknownMessage, which lists those that
// are already due or never existed (SC-4).
func (d *DeadLetters) CancelWith(ctx context.Context, queue string, opt broker.CancelOptions, seqs ...int64) error {
	if broker.ParsePath(queue).Sub != broker.SubNone {
		return broker.ErrInvalid.With("%s has no scheduled messages: they are those of its queue", queue)
	}
	if _, err := d.dir.QueueEntry(ctx, queue); err != nil {
		return err
	}
	seqs = slices.Compact(slices.Sorted(slices.Values(seqs)))
	if len(seqs) > maxCancel {
		return broker.ErrInvalid.With("%d numbers to cancel: %d at most, since all are cancelled or none", len(seqs), maxCancel)
	}
	args := []any{d.conn.Now(), d.conn.CallNumber()}
	if opt.IdempotencyKey != "" {
		args[1] = broker.DeriveUID(opt.IdempotencyKey, fmt.Sprintf("%q %d", opt.Owner, seqs))
	}
	for _, seq := range seqs {
		args = append(args, numberWithID(ctx, seq))
	}
	byWhom := ""
	if opt.Owner != "" {
		args, byWhom = append(args, "by "+record.Escape(opt.Owner)), " by this token"
	}
	a, err := d.conn.RepeatStrings(ctx, "cancel", d.conn.Keys().Prefix(queue)+"meta", args...)
	if err != nil || a[0] == "OK" {
		return err
	}
	if a[0] == "OTHER" {
		return model.CheckMessageID(ctx, queue, record.Int(a[1]), otherID)
	}
	if a[0] == "NOENT" {
		return broker.ErrUnknownEntity.With("queue %q is gone from Redis", queue)
	}
	return broker.ErrUnknownMessage.With("nothing was cancelled, since these are not scheduled on %s%s (any more): %s", queue, byWhom, strings.Join(a[1:], ", ")).WithHint("; parley peek shows what is")
}

// otherID stands for the id that a script has found in place of the expected one, which is never empty.
const otherID = ""

func numberWithID(ctx context.Context, seq int64) string {
	return record.ProvenNumber(seq, record.Escape(broker.MessageIDs(ctx)[seq]))
}

// takeOut calls the takeout script. After a lost reply it repeats the call, which then returns the earlier result.
func (d *DeadLetters) takeOut(ctx context.Context, path string, seq int64, numbering, becomes string, s *model.Settlement) error {
	prefix, queue := d.conn.Keys().PathPrefix(path)
	if _, err := d.dir.QueueEntry(ctx, queue); err != nil {
		return err
	}
	a, err := d.conn.RepeatStrings(ctx, "takeout", prefix+"meta", d.conn.Now(), d.conn.Direct(), d.conn.CallNumber(), numberWithID(ctx, seq), becomes,
		record.EscapeReason(s.Reason), record.EscapeReason(s.Description), record.Escape(path), record.Escape(d.conn.Actor(ctx)),
		record.Changes(&broker.Outgoing{Properties: s.Properties, PropertyTypes: s.PropertyTypes}, s.Removed), model.MaxHeaderSize, numbering)
	if err != nil {
		return err
	}
	switch a[0] {
	case "OK":
		return d.forgetForwarded(ctx, a[1:])
	case "OTHER":
		return model.CheckMessageID(ctx, path, seq, otherID)
	case record.Renumbered:
		return record.RenumberedError(path)
	case "LARGE":
		return broker.ErrHeaderSize.With("with these changes, message %d of %s would have more than %d bytes of them", seq, path, model.MaxHeaderSize)
	case "HELD":
		return heldError(path, seq, a[1:])
	case "SEQUENCE":
		return broker.ErrInSequence.With(
			"message %d of %s cannot be deleted, since conversation %s would miss it",
			seq, path, a[1]).WithHint(": make a dead letter of it (parley message dead-letter), or end the conversation (parley dialog end)")
	case "EARLIER":
		return broker.ErrInSequence.With(
			"message %d of %s is number %s of conversation %s, of which number %s comes next",
			seq, path, a[2], a[1], a[3]).WithHint(": deal with what is before it first (parley dialog show tells what waits), or end the conversation")
	}
	return broker.ErrUnknownMessage.With("%s has no message %d that waits", path, seq).WithHint(": parley peek shows those it has")
}

// heldError returns the error that says who has locked a message or its group, and until when. reader holds the reader's
// name, lease expiry and record.
func heldError(path string, seq int64, reader []string) error {
	who := "host " + record.ClientOf(reader[0])
	if record.IsToken(reader[0]) {
		who = "receiver " + record.ParseToken(reader[2]).Client
	}
	end, _, _ := strings.Cut(reader[1], ".")
	return broker.ErrMessageHeld.With("%s has message %d of %s, or its session or conversation group, until %s at least: try again when it has settled",
		who, seq, path, record.Time(end).UTC().Format("2006-01-02 15:04:05 MST"))
}
