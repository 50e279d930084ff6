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
)

// DeadLetters sends dead letters back to their queue, and purges queues.
type DeadLetters struct {
	conn     *conn.Client
	dir      *catalog.Directory
	messages *inspect.Messages
	topics   *publish.Publisher
}

// New returns one for the queues that dir knows.
func New(conn *conn.Client, dir *catalog.Directory, messages *inspect.Messages, topics *publish.Publisher) *DeadLetters {
	return &DeadLetters{conn: conn, dir: dir, messages: messages, topics: topics}
}

// Resubmit implements broker.DeadLetters.
func (d *DeadLetters) Resubmit(ctx context.Context, path string, seq int64) (broker.Receipt, error) {
	var receipt broker.Receipt
	var refused error
	err := d.ResubmitEach(ctx, path, []int64{seq}, func(_ int64, r broker.Receipt, err error) { receipt, refused = r, err })
	if err != nil {
		return receipt, err
	}
	return receipt, refused
}

// ResubmitEach implements broker.DeadLetters. The first that comes back leaves the event.
func (d *DeadLetters) ResubmitEach(ctx context.Context, path string, seqs []int64, each func(seq int64, r broker.Receipt, err error)) error {
	queue, err := d.target(ctx, path)
	if err != nil {
		return err
	}
	again := d.resubmit
	if isTransfer(path) {
		again = d.resend
	}
	told := false
	for i, seq := range seqs {
		tell := strconv.Itoa(len(seqs) - i)
		if told {
			tell = ""
		}
		r, err := again(ctx, queue, seq, tell)
		if err != nil && (ctx.Err() != nil || broker.Unanswered(err)) {
			return err
		}
		told = told || err == nil
		each(seq, r, err)
	}
	return nil
}

// target is the queue whose dead letters path has.
func (d *DeadLetters) target(ctx context.Context, path string) (queue string, err error) {
	_, queue = d.conn.Keys().DeadPrefix(path)
	if _, err := d.dir.QueueEntry(ctx, queue); err != nil {
		return "", err
	}
	return queue, nil
}

func (d *DeadLetters) resubmit(ctx context.Context, queue string, seq int64, tell string) (broker.Receipt, error) {
	where := broker.FormatDeadLetterPath(queue)
	m, err := d.find(ctx, where, seq)
	if err != nil {
		return broker.Receipt{}, err
	}
	stay, err := d.stay(ctx, where, []*broker.Message{m})
	if err == nil {
		err = stay[0]
	}
	if err != nil {
		return broker.Receipt{}, err
	}
	if err := d.catchUp(ctx, queue, seq); err != nil {
		return broker.Receipt{}, err
	}
	a, err := d.conn.RepeatStrings(ctx, "resubmit", d.conn.Keys().Prefix(queue)+"meta", d.conn.Now(), seq, tell, record.Escape(d.conn.Actor(ctx)))
	if err != nil {
		return broker.Receipt{}, err
	}
	return outcome(where, m, a)
}

// filedAtOnce is how many messages one call files: Redis does nothing else meanwhile.
const filedAtOnce = 2000

// catchUp has the queue know the order of what came to it up to number last, before dead letters up to that come back to their old places.
func (d *DeadLetters) catchUp(ctx context.Context, queue string, last int64) error {
	for {
		a, err := d.conn.Repeat(ctx, "catchup", d.conn.Keys().Prefix(queue)+"meta", d.conn.Now(), last, filedAtOnce)
		if err != nil || a != "MORE" {
			return d.conn.Fault("resubmit to queue "+queue, err)
		}
	}
}

// find returns the dead letter seq of that path, or one that has nothing but the number.
func (d *DeadLetters) find(ctx context.Context, where string, seq int64) (*broker.Message, error) {
	list, err := d.messages.List(ctx, where, seq, 1)
	if err != nil {
		return nil, err
	}
	if len(list) > 0 && list[0].SequenceNumber == seq {
		return &list[0], nil
	}
	return &broker.Message{SequenceNumber: seq}, nil
}

// outcome is what became of the dead letter m of path, of what the script answered: an OK or none, and its new number; or why it stays, and the number that it got
// before, if that is why.
func outcome(path string, m *broker.Message, a []string) (broker.Receipt, error) {
	if _, err := strconv.ParseInt(a[0], 10, 64); err == nil {
		a = []string{"OK", a[0]}
	}
	a = append(a, "")
	if a[0] == "OK" {
		return broker.Receipt{SequenceNumber: record.Int(a[1]), MessageID: m.MessageID}, nil
	}
	refusal := refusal
	if isTransfer(path) {
		refusal = unsent
	}
	n, err := refusal(broker.ParsePath(path).Entity, m.SequenceNumber, m.Conversation, a)
	return broker.Receipt{SequenceNumber: n}, err
}

// refusal is why the dead letter seq of queue did not come back, of what the script answered, and the number that it got before, if that is why.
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

// stays is why the dead letter seq of that path stays, by an answer that dead letters of both kinds may get.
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

// off is the refusal of a queue with that status, which takes nothing.
func off(queue, status, so string) error {
	return broker.ErrQueueDisabled.With("%s, since queue %q is %s", so, queue, status).WithHint(": turn it on with parley queue enable %s", queue)
}

// noSession is the refusal of a queue with requires_session.
func noSession(where string, seq int64, queue string) error {
	return broker.ErrResubmitNoSession.With("dead letter %d of %s stays where it is, since queue %q requires a session id", seq, where, queue).WithHint(": give it one with parley deadletter edit --session")
}
