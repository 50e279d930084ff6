package deadletter

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/inspect"
	"parley/broker/redisbroker/internal/publish"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
	"parley/internal/text/english"
)

// DeadLetters sends dead letters back to their queue, and purges queues.
type DeadLetters struct {
	conn     *conn.Client
	dir      *catalog.Directory
	messages *inspect.Messages
	topics   *publish.Publisher
}

// New returns a DeadLetters for the queues in dir.
func New(conn *conn.Client, dir *catalog.Directory, messages *inspect.Messages, topics *publish.Publisher) *DeadLetters {
	return &DeadLetters{conn: conn, dir: dir, messages: messages, topics: topics}
}

// Resubmit puts the dead letter seq back at the tail of its queue, atomically and once, with counts reset and reason and description stripped. A dead letter that
// parks its group (on_dead_letter: park) returns to its old position, ahead of its conversation's waiting messages, and the group resumes unless another one parks
// it. Errors: ErrUnknownMessage, ErrQueueDisabled, ErrResubmitEnded, ErrResubmitted. The last comes with the sequence number from the earlier resubmit, which is
// remembered for the 10,000 highest-numbered dead letters.
func (d *DeadLetters) Resubmit(ctx context.Context, path string, seq int64) (model.Receipt, error) {
	var receipt model.Receipt
	var refused error
	err := d.ResubmitEach(ctx, path, []int64{seq}, func(_ int64, r model.Receipt, err error) { receipt, refused = r, err })
	if err != nil {
		return receipt, err
	}
	return receipt, refused
}

// ResubmitEach resubmits seqs in order, independently, and calls each with every outcome. If it returns an error, the dead letters
// not yet reported to each are unchanged, except possibly the first of them.
// The first successful resubmit emits the event.
func (d *DeadLetters) ResubmitEach(ctx context.Context, path string, seqs []int64, each func(seq int64, r model.Receipt, err error)) error {
	queue, err := d.target(ctx, path)
	if err != nil {
		return err
	}

	told := false
	for i, seq := range seqs {
		tell := strconv.Itoa(len(seqs) - i)
		if told {
			tell = ""
		}
		r, err := d.resubmit(ctx, deadPath(path), queue, seq, tell)
		if err != nil && (ctx.Err() != nil || model.Unanswered(err)) {
			return err
		}
		told = told || err == nil
		each(seq, r, err)
	}
	return nil
}

// target returns the queue that owns the dead letters at path.
func (d *DeadLetters) target(ctx context.Context, path string) (queue string, err error) {
	_, queue = d.conn.Keys().DeadPrefix(path)
	_, err = d.dir.QueueEntry(ctx, queue)
	return queue, err
}

// deadPath returns the path of the sub-queue that path selects. A caller may have named the queue itself, which selects its dead-letter queue.
func deadPath(path string) string {
	queue := broker.ParsePath(path).Entity
	if isTransfer(path) {
		return broker.FormatTransferDeadLetterPath(queue)
	}
	return broker.FormatDeadLetterPath(queue)
}

// resubmit sends the dead letter seq at where back to queue, or a transfer dead letter to the queue that rejected it. tell is the count that
// the event reports, or "" for no event.
func (d *DeadLetters) resubmit(ctx context.Context, where, queue string, seq int64, tell string) (model.Receipt, error) {
	m, err := d.find(ctx, where, seq)
	if err != nil {
		return model.Receipt{}, err
	}
	letter, stay, err := d.prepare(ctx, where, []*broker.Message{m})
	if err == nil {
		err = stay[0]
	}
	if err != nil {
		return model.Receipt{}, err
	}

	var a []string
	meta, actor := d.conn.Keys().Prefix(queue)+"meta", record.Escape(d.conn.Actor(ctx))
	if isTransfer(where) {
		a, err = d.conn.RepeatStrings(ctx, "resend", meta, d.conn.Now(), d.conn.Direct(), seq, tell, actor)
	} else if err = d.catchUp(ctx, queue, seq); err == nil {
		a, err = d.conn.RepeatStrings(ctx, "resubmit", meta, d.conn.Now(), letter[0], tell, actor)
	}
	if err != nil {
		return model.Receipt{}, err
	}
	return outcome(where, m, a)
}

// filedAtOnce is how many messages one call moves to backlogs, since Redis is blocked meanwhile.
const filedAtOnce = 2000

// catchUp moves unread messages up to number last into their groups' backlogs, so that their order is known before dead letters are
// restored to their old positions.
func (d *DeadLetters) catchUp(ctx context.Context, queue string, last int64) error {
	for {
		a, err := d.conn.Repeat(ctx, "catchup", d.conn.Keys().Prefix(queue)+"meta", d.conn.Now(), last, filedAtOnce)
		if err != nil || a != "MORE" {
			return d.conn.Fault("resubmit to queue "+queue, err)
		}
	}
}

// find returns the dead letter seq at where, or a stub with only that number.
func (d *DeadLetters) find(ctx context.Context, where string, seq int64) (*broker.Message, error) {
	list, err := d.messages.List(ctx, where, seq, 1)
	if err != nil {
		return nil, err
	}
	if len(list) > 0 && list[0].SequenceNumber == seq {
		return &list[0], model.CheckMessageID(ctx, where, seq, list[0].MessageID)
	}
	return &broker.Message{SequenceNumber: seq}, nil
}

// outcome converts the script's reply a for the dead letter m into a receipt with its new number, or into an error. For an earlier resubmit, the receipt has the
// number assigned then.
func outcome(path string, m *broker.Message, a []string) (model.Receipt, error) {
	if _, err := strconv.ParseInt(a[0], 10, 64); err == nil {
		a = []string{"OK", a[0]}
	}
	a = append(a, "")
	if a[0] == "OK" {
		return model.Receipt{SequenceNumber: record.Int(a[1]), MessageID: m.MessageID}, nil
	}
	refusal := refusal
	if isTransfer(path) {
		refusal = unsent
	}
	n, err := refusal(broker.ParsePath(path).Entity, m.SequenceNumber, m.Conversation, a)
	return model.Receipt{SequenceNumber: n}, err
}

// refusal converts the script's reply a into the error for a dead letter that was not resubmitted. If it was resubmitted before, it also returns
// the number assigned then.
func refusal(queue string, seq int64, conversation string, a []string) (int64, error) {
	where := broker.FormatDeadLetterPath(queue)
	switch a[0] {
	case "DONE":
		return record.Int(a[1]), broker.ErrResubmitted.With("dead letter %d of %s was resubmitted already: it became message %s", seq, where, a[1])
	case "OFF":
		return 0, off(queue, a[1], fmt.Sprintf("dead letter %d stays where it is", seq))
	case "SESSION":
		return 0, noSession(where, seq, queue)
	case "ENDED":
		return 0, broker.ErrResubmitEnded.With("dead letter %d of %s cannot go back, since its conversation %s has ended: send what it says in a new one", seq, where, conversation)
	}
	return 0, stays(where, seq, a)
}

// stays converts the rejections that ordinary and transfer dead letters share into an error.
func stays(where string, seq int64, a []string) error {
	why := record.Unescape(strings.TrimSuffix(strings.Join(a[1:], ":"), ":")) // a name may have a colon
	switch a[0] {
	case "REFUSED":
		return broker.ErrQueueDisabled.With("dead letter %d of %s stays where it is: %s", seq, where, why)
	case "JOB_STATUS":
		return broker.ErrJobStatus.With("dead letter %d of %s stays where it is: %s", seq, where, why)
	case "FULL":
		return broker.ErrQuota.With("dead letter %d of %s stays where it is: %s", seq, where, why)
	case "MALFORMED":
		return broker.ErrResubmitMalformed.With("dead letter %d of %s; send what it should say as a new message, then purge it", seq, where)
	case "ENDED":
		return broker.ErrResubmitEnded.With("dead letter %d of %s cannot be sent, since its conversation has ended or has not arrived again: try later, or send what it says in a new one", seq, where)
	case "LOCKED":
		return broker.ErrGroupLocked.With("dead letter %d of %s is held by a receiver: try again when it has settled it", seq, where)
	}
	return broker.ErrUnknownMessage.With("%s has no message %d", where, seq).WithHint(": parley deadletter list shows those it has")
}

// off returns the error for a queue whose status rejects all messages.
func off(queue, status, so string) error {
	return broker.ErrQueueDisabled.With("%s, since queue %q is %s", so, queue, status).WithHint(": turn it on with %s", english.Command("queue enable %s", queue))
}

// noSession returns the error for resubmitting a message without a session to a queue with requires_session.
func noSession(where string, seq int64, queue string) error {
	return broker.ErrResubmitNoSession.With("dead letter %d of %s stays where it is, since queue %q requires a session id", seq, where, queue).WithHint(": give it one with parley deadletter edit --session")
}
