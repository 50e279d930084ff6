package send

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/effect"
	"parley/broker/redisbroker/internal/publish"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
	"parley/internal/model/origin"
)

// Senders keeps one sender per queue, which batches concurrent sends.
type Senders struct {
	conn     *conn.Client
	dir      *catalog.Directory
	replicas *catalog.Replicas
	effects  *effect.Encoder
	topics   *publish.Publisher

	sendMu sync.Mutex // guards senders
	queues map[string]*sender
	sends  sync.WaitGroup // the goroutines of senders
}

// New returns a Senders that creates its senders on demand.
func New(conn *conn.Client, dir *catalog.Directory, replicas *catalog.Replicas, effects *effect.Encoder, topics *publish.Publisher) *Senders {
	return &Senders{conn: conn, dir: dir, replicas: replicas, effects: effects, topics: topics, queues: map[string]*sender{}}
}

const (
	maxBatch      = 512     // messages in one append call
	maxBatchBytes = 4 << 20 // bytes in one append call
	sendTimeout   = 10 * time.Second
)

// Send implements model.Sender.
func (ss *Senders) Send(ctx context.Context, queue string, msgs ...broker.Outgoing) ([]model.Receipt, error) {
	if len(msgs) == 0 {
		return nil, nil
	}
	return ss.send(ctx, queue, &sendJob{}, msgs)
}

// SendWith implements model.OptionSender.
func (ss *Senders) SendWith(ctx context.Context, queue string, opt broker.SendOptions, msgs ...broker.Outgoing) (model.SendResult, error) {
	if opt.Signal != nil || opt.AsSignal != "" {
		return ss.sendSignal(ctx, queue, opt, msgs)
	}
	return ss.sendWith(ctx, queue, opt, nil, nil, msgs)
}

// SendCopy is SendWith for an operator's copy of a message, which keeps the properties that say where it came from.
func (ss *Senders) SendCopy(ctx context.Context, queue string, opt broker.SendOptions, from origin.Properties, m broker.Outgoing) (model.SendResult, error) {
	return ss.sendWith(ctx, queue, opt, nil, from, []broker.Outgoing{m})
}

func (ss *Senders) sendWith(ctx context.Context, queue string, opt broker.SendOptions, signal *broker.JobSignal, from origin.Properties, msgs []broker.Outgoing) (model.SendResult, error) {
	key, err := newIdempotency(&opt, msgs)
	if err != nil || len(msgs) == 0 {
		return model.SendResult{}, err
	}
	if key != nil && signal != nil && !opt.AnyContent {
		key.fingerprint = broker.DeriveUID(key.fingerprint, signal.Name)
	}
	job := &sendJob{key: key, whileOff: opt.StoreWhileOff, owner: opt.JobOwner, signal: signal, origin: from}
	receipts, err := ss.send(ctx, queue, job, msgs)
	if key != nil && (errors.Is(err, broker.ErrQueueDisabled) || errors.Is(err, broker.ErrQuota)) && job.joined {
		// The call was rejected as a whole. This job may be a repeat, which needs neither room nor an active queue.
		job = &sendJob{key: key, whileOff: opt.StoreWhileOff, owner: opt.JobOwner, alone: true, origin: job.origin}
		receipts, err = ss.send(ctx, queue, job, msgs)
	}
	switch {
	case key != nil && errors.Is(err, broker.ErrUnknownStored):
		unknown := broker.ErrUnknownStored.With("repeat the send to %q with the same idempotency key", queue)
		if ctx.Err() != nil {
			return model.SendResult{}, fmt.Errorf("%w: %w", unknown, ctx.Err())
		}
		return model.SendResult{}, unknown
	case err == nil && job.replay != "" && !key.isOfPart(job.replay):
		return key.replay(queue, job.replay, msgs)
	}
	return model.SendResult{Receipts: receipts}, err
}

// send encodes msgs into job, which has only its options yet, and stores them.
func (ss *Senders) send(ctx context.Context, queue string, job *sendJob, msgs []broker.Outgoing) ([]model.Receipt, error) {
	if p := broker.ParsePath(queue); p.Sub != broker.SubNone {
		return nil, broker.ErrDeadLetterSend.With("%s takes only what could not be processed: send to %s", queue, broker.ParsePath(queue).Entity)
	}
	e, err := ss.dir.Sendable(ctx, queue)
	if err != nil {
		return nil, err
	}
	if job.key != nil {
		job.key.derive(e, time.Now())
	}
	job.done, job.args, job.ids, job.n = make(chan struct{}), make([]any, 0, 6*len(msgs)), make([]string, 0, len(msgs)), len(msgs)
	out := make([]model.Receipt, len(msgs))
	for i := range msgs {
		if job.signal != nil && i == len(msgs)-1 {
			job.encodeSignal(&msgs[i], &out[i])
			break
		}
		if err := ss.encodeOutgoing(job, &msgs[i], &e.Settings, &out[i]); err != nil {
			return nil, err
		}
		if err := ss.dir.ValidatePlain(ctx, &e.Settings, &msgs[i]); err != nil {
			return nil, err
		}
	}
	if e.Settings.Topic != nil {
		return ss.sendToTopic(ctx, e.Settings.Name, job, msgs, out)
	}
	out, err = ss.store(ctx, queue, job, out)
	if topic := ss.dir.Now().Topics.Reached(e.Settings.ForwardTo); err == nil && topic != "" {
		// Only a fan-out finds a subscription full, so the topic's bound must not wait for maintenance. That finishes it after an error.
		_, _ = ss.topics.Waiting(ctx, topic)
	}
	return out, err
}

// store submits a job to its queue's sender and waits for the outcome.
func (ss *Senders) store(ctx context.Context, queue string, job *sendJob, out []model.Receipt) ([]model.Receipt, error) {
	snd := ss.Sender(queue)
	rest, err := snd.recall(ctx, job, out)
	if err != nil {
		return nil, err
	}
	if job.n > 0 {
		snd.submit(job)
		if err := snd.await(ctx, job); err != nil {
			return nil, err
		}
	}
	job.number(out, rest)
	if rest != nil {
		snd.forget(out)
	}
	return out, nil
}

func (ss *Senders) encodeOutgoing(job *sendJob, m *broker.Outgoing, q *broker.QueueSettings, r *model.Receipt) error {
	if err := effect.CheckPlain(m, q); err != nil {
		return err
	}
	switch {
	case m.MessageID != "":
		r.MessageID = m.MessageID
	case job.key != nil:
		r.MessageID = generatedID(job.key.firstID, len(job.ids))
	default:
		r.MessageID = ss.effects.NewMessageID()
	}
	rest := record.RestOf(job.origin.AddTo(m), r.MessageID)
	if q.Jobs.On() {
		rest = record.WithJobOptions(rest, m, job.owner)
	} else if isScheduled := m.Delay > 0 || !m.At.IsZero(); isScheduled && job.owner != "" {
		rest = record.WithSender(rest, job.owner)
	}
	if job.key != nil {
		rest = record.WithUID(record.WithDelivery(rest, job.key.delivery), job.key.uid(len(job.ids)))
	} else {
		rest = record.WithUID(rest, record.NewUID())
	}
	if m.MessageID == "" && record.MarksUnnamed(q) {
		rest = record.Unnamed(rest)
	}
	job.ids = append(job.ids, r.MessageID)

	due := ""
	if !m.At.IsZero() {
		due = strconv.FormatInt(m.At.UnixMilli(), 10)
	}
	body := ss.dir.Now().StoredBody(q.Name, m.Body)
	if q.Topic != nil && q.Compression != "" {
		job.bodies = append(job.bodies, body)
	}
	job.args = append(job.args, record.OwnerOf(m.SessionID), body.Mark(rest), body.Bytes, record.Duration(m.TTL), record.Duration(m.Delay), due)
	job.timed = job.timed || m.TTL > 0 || m.Delay > 0 || due != "" || body.IsCompressed()
	size := m.Size()
	job.props += size - len(m.Body)
	job.bytes += size + 100
	return nil
}

// AwaitCalls waits for the goroutines that make calls.
func (ss *Senders) AwaitCalls() { ss.sends.Wait() }
