package transmit

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/define"
	"parley/broker/redisbroker/internal/dialog"
	"parley/broker/redisbroker/internal/promote"
	"parley/broker/redisbroker/internal/publish"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/turn"
	"parley/internal/model"
)

// Transmitter moves messages from the transmission streams of queues to their targets, in order and exactly once.
type Transmitter struct {
	conn     *conn.Client
	dir      *catalog.Directory
	replicas *catalog.Replicas
	dialogs  *dialog.Dialogs
	status   *define.Status
	receiver *turn.Receiver
	topics   *publish.Publisher
	passes   sync.Map // by stream: a channel that is closed when the running pass ends

	// Together is the batch size of a transmission. It is TransmitRun, unless a benchmark changes it.
	Together int
}

// New returns a Transmitter that resolves targets in dir.
func New(conn *conn.Client, dir *catalog.Directory, replicas *catalog.Replicas, dialogs *dialog.Dialogs, status *define.Status, receiver *turn.Receiver,
	topics *publish.Publisher,
) *Transmitter {
	return &Transmitter{conn: conn, dir: dir, replicas: replicas, dialogs: dialogs, status: status, receiver: receiver, topics: topics, Together: TransmitRun}
}

const (
	// TransmitLease is how long a transmission stream belongs to the client that moves it, from its last call on.
	TransmitLease = 5 * time.Second
	transmitBatch = 1000 // entries of one stream in one pass
)

// Targets returns a queue's non-empty transmission streams.
func (t *Transmitter) Targets(ctx context.Context, prefix string) ([]string, error) {
	all, err := t.conn.Redis().HGetAll(ctx, prefix+"txs").Result()
	return slices.Sorted(maps.Keys(all)), t.conn.Fault("transmit", err)
}

// Transmission is the head of a transmission stream, as txhead answers it.
type Transmission struct {
	ID, Digest, era string
	flags           string            // for arrive: "1" if it has been waiting since the target rejected an entry for a sequence gap, "w" if it may await room
	Fields          map[string]string // empty if it is obsolete, or follows an obsolete entry
	server          string            // that it was read from; "" if unknown

	// rereadFor is the target's reply if the entry must be read again. "behind": the target has already received a later entry that the source
	// lacks. "stale": it is at the source's address, but not on that server.
	rereadFor string
}

// TransmitStream moves one stream strictly in order until it is empty, rejected by the target, or leased by another transmitter.
func (t *Transmitter) TransmitStream(ctx context.Context, prefix, target string, rep *model.MaintenanceReport) (int64, error) {
	endPass, err := t.beginPass(ctx, prefix+target)
	if err != nil {
		return 0, t.conn.Fault("transmit", err)
	}
	defer endPass()
	var behind Transmission // the entry for which the target has just answered "behind"
	var run []Transmission
	var staleServer string
	for n := 0; n < transmitBatch; {
		a, err := t.conn.RepeatStrings(ctx, "txhead", prefix+"meta", t.conn.Now(), target, t.conn.Incarnation(), TransmitLease.Milliseconds(),
			behind.ID, behind.Digest, behind.era, rand.Text(), t.Together, len(run))
		if err != nil {
			return 0, err
		}
		switch a[0] {
		case "EMPTY":
			return 0, nil
		case "WAIT":
			return strconv.ParseInt(a[1], 10, 64)
		}
		run = ParseRun(a[1:])
		if run[0].server == staleServer { // it still has the source, so the target is elsewhere, as after a slot has moved
			run[0].server = ""
		}
		through, at, err := t.transmitSome(ctx, prefix, target, run)
		rep.Transmitted += through
		if err != nil || at != 0 {
			return at, err
		}
		behind = Transmission{}
		switch run[0].rereadFor {
		case "behind":
			behind = run[0]
		case "stale":
			staleServer = run[0].server
		}
		n += max(1, through)
	}
	return promote.AtOnce, nil
}

// beginPass waits until this client has no other pass over a stream. Maintenance and Drain hold the lease under one name, so after a failover
// one could renew it, and txdone would then let the other remove entries whose arrival was lost.
func (t *Transmitter) beginPass(ctx context.Context, stream string) (end func(), err error) {
	ended := make(chan struct{})
	for {
		other, isBusy := t.passes.LoadOrStore(stream, ended)
		if !isBusy {
			return func() {
				t.passes.Delete(stream)
				close(ended)
			}, nil
		}
		select {
		case <-other.(chan struct{}):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// arrived updates the source according to the target's reply to the first entry. It returns when to try again, 0 for at once.
func (t *Transmitter) arrived(ctx context.Context, prefix, target, queue string, e *Transmission, a []string) (int64, error) {
	what, code, text := "", "", ""
	switch a[0] {
	case "refused":
		return t.transmitFail(ctx, prefix, target, a[1], "")
	case "full":
		return t.transmitFail(ctx, prefix, target, a[1], "full")
	case "fenced":
		return t.retryAfterFence(ctx, prefix)
	case "gap":
		return t.transmitFail(ctx, prefix, target, a[1], "1")
	case "NOENT":
		return t.transmitFail(ctx, prefix, target, "", "")
	case "anew": // this client's directory is stale, and another transmitter may own the entry by now
		known, _ := t.dir.Now().Queue(queue)
		if err := t.dir.Load(ctx); err != nil {
			return 0, err
		}
		if now, _ := t.dir.Now().Queue(queue); now.Number == known.Number {
			return t.transmitFail(ctx, prefix, target, "the queue "+record.Escape(queue)+" is being made anew", "")
		}
		return 0, nil
	case "behind", "stale":
		e.rereadFor = a[0]
		return 0, nil
	case "bounce":
		what, code, text = "bounce", e.Fields["code"], e.Fields["text"]
		if len(a) == 3 {
			code, text = a[1], a[2]
		}
	case "lost":
		what, code, text = "lost", a[1], a[2]
	}
	return 0, t.TransmitDone(ctx, prefix, target, what, code, text, *e)
}

// isDeletedWorkflow reports whether a target that has no queue stands for the workflows of a deleted one.
func (t *Transmitter) isDeletedWorkflow(target string) bool {
	queue, isWorkflow := strings.CutPrefix(record.Unescape(target), record.WorkflowService)
	return isWorkflow && t.dir.Now().Mark(broker.Ref{Kind: broker.KindQueue, Name: queue}).Removed != 0
}

// transmitTo resolves a target to its current queue; "" with a status text when there is none.
func (t *Transmitter) transmitTo(ctx context.Context, target string) (queue, why string, err error) {
	if q, ok := strings.CutPrefix(target, record.WorkflowService); ok {
		target = "queue:" + q
	}
	if q, ok := strings.CutPrefix(target, "queue:"); ok {
		_, err := t.dir.QueueEntry(ctx, record.Unescape(q))
		if broker.ExitCode(err) == broker.ExitNotFound {
			return "", "there is no queue " + q, nil
		}
		return record.Unescape(q), "", err
	}
	s, ok, err := t.dir.Service(ctx, record.Unescape(target))
	if err != nil {
		return "", "", err
	}
	if !ok {
		return "", "no queue serves " + target, nil
	}
	return s.Queue, "", nil
}

// Arrive stores a run at the target. It returns how many leading entries were accepted, or else the reply to the first. Entries that a durable
// target's replicas do not confirm count as rejected, so that the source keeps them.
func (t *Transmitter) Arrive(ctx context.Context, source, queue string, run []Transmission) (through int, answer []string, err error) {
	ctx, sure := t.replicas.Confirming(ctx, queue)
	a, err := t.conn.RepeatStrings(ctx, "arrive", t.conn.Keys().Prefix(queue)+"meta", t.arriveArgs(ctx, source, queue, run)...)
	if errors.Is(err, broker.ErrQuota) {
		answer = []string{"refused", "the Redis node of queue " + queue + " has reached maxmemory"}
		if strings.Contains(run[0].flags, "w") {
			answer[0] = "full"
		}
		return 0, answer, nil
	}
	if err != nil {
		return 0, nil, err
	}
	switch a[1] {
	case "stored", "known", "dropped", "skipped":
		if !sure.Met() {
			return 0, []string{"refused", "the replicas did not confirm it in time"}, nil
		}
		return int(record.Int(a[0])), a[1:], nil
	}
	return 0, a[1:], nil
}

// TransmitDone removes entries from the source; what is their outcome. code and text are those of the Error or the dead letter, escaped.
func (t *Transmitter) TransmitDone(ctx context.Context, prefix, target, what, code, text string, run ...Transmission) error {
	args := []any{t.conn.Now(), target, t.conn.Incarnation(), what, code, text}
	for i := range run {
		args = append(args, run[i].ID, run[i].Digest)
	}
	_, err := t.conn.Repeat(ctx, "txdone", prefix+"meta", args...)
	return t.conn.Fault("transmit", err)
}

// transmitFail puts the stream into backoff. cause is "1" if an earlier entry is missing, "full" if the entry awaits room, else "".
func (t *Transmitter) transmitFail(ctx context.Context, prefix, target, why, cause string) (int64, error) {
	a, err := t.conn.RepeatStrings(ctx, "txfail", prefix+"meta", t.conn.Now(), target, t.conn.Incarnation(), record.Escape(why), cause)
	if err != nil || a[0] == "LOST" {
		return 0, err
	}
	return strconv.ParseInt(a[0], 10, 64)
}

// command runs an operation that a committed handler requested on another queue. It may run twice if a host crashes, so
// repeating it is not an error, and turning a queue ON is guarded by its epoch.
func (t *Transmitter) command(ctx context.Context, queue string, m map[string]string) error {
	switch m["what"] {
	case "end":
		err := t.dialogs.End(ctx, m["handle"], model.Ending{Code: int(record.Int(m["code"])), Text: m["text"]}, 0)
		if errors.Is(err, broker.ErrUnknownConversation) || errors.Is(err, broker.ErrConversationState) {
			return nil
		}
		return err
	case "enable":
		if _, err := t.dir.QueueEntry(ctx, queue); err != nil {
			return nil //nolint:nilerr // the queue is gone: nothing to turn on
		}
		return t.status.Enable(ctx, queue, broker.QueueActive, m["epoch"])
	}
	return nil
}

// Pool names the pool of a transmission by what it may have to wait for: the target's node, or that node's replicas.
func (t *Transmitter) Pool(ctx context.Context, prefix, target string) string {
	q := t.dir.Now().QueueBehind(target)
	if q == "" {
		return "transmissions to " + t.conn.HomeOf(ctx, prefix)
	}
	if e, _ := t.dir.Now().Queue(q); e.Settings.Durable > 0 {
		return "transmissions to replicas of " + t.conn.HomeOf(ctx, t.conn.Keys().Prefix(q))
	}
	return "transmissions to " + t.conn.HomeOf(ctx, t.conn.Keys().Prefix(q))
}
