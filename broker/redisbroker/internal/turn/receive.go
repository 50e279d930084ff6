package turn

import (
	"context"
	"errors"
	"strings"
	"time"
	"uuid"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/effect"
	"parley/broker/redisbroker/internal/promote"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
	"parley/broker/redisbroker/internal/wake"
	"parley/internal/model"
)

// Receiver delivers messages under lock tokens, and settles them.
type Receiver struct {
	hub      *wake.Hub
	conn     *conn.Client
	dir      *catalog.Directory
	replicas *catalog.Replicas
	promoter *promote.Promoter
	effects  *effect.Encoder
	readers  *Readers
	lines    waitLines
	backlogs backlogs
}

// NewReceiver returns a Receiver that waits for messages through hub's notifications.
func NewReceiver(hub *wake.Hub, conn *conn.Client, dir *catalog.Directory, replicas *catalog.Replicas, promoter *promote.Promoter, effects *effect.Encoder, readers *Readers) *Receiver {
	return &Receiver{hub: hub, conn: conn, dir: dir, replicas: replicas, promoter: promoter, effects: effects, readers: readers}
}

// maxTokens is how many messages one call of a script delivers or settles, so that none holds the server for long.
const maxTokens = 256

// Receive takes messages of path (a queue or a sub-queue), each under a token of its own, and waits up to opt.Wait for the
// first. An empty result is no error. Errors: ErrQueueDisabled (at once, also while waiting), ErrUnknownEntity,
// ErrUnknownGroup, ErrUnknownConversation, ErrUnreachable.
func (rc *Receiver) Receive(ctx context.Context, path string, opt model.ReceiveOptions) ([]model.Delivery, error) {
	return rc.receive(ctx, path, wanted{ReceiveOptions: opt})
}

// wanted is what one receive asks for.
type wanted struct {
	model.ReceiveOptions
	workflows     bool
	promotedUntil int64 // see ReceiveLayout
}

func (rc *Receiver) receive(ctx context.Context, path string, opt wanted) ([]model.Delivery, error) {
	prefix, queue := rc.conn.Keys().PathPrefix(path)
	entry := rc.dir.Readable
	if record.IsSubQueue(prefix) {
		entry = rc.dir.QueueEntry
	}
	e, err := entry(ctx, queue)
	if err != nil {
		return nil, err
	}
	if broker.ParsePath(path).Sub == broker.SubNone && len(opt.Numbers) == 0 { // deferred messages are not forwarded
		if err := forwards(queue, &e.Settings); err != nil {
			return nil, err
		}
	}
	if opt.Lock <= 0 {
		opt.Lock = e.Settings.LockDuration
	}
	if len(opt.Numbers) > 0 {
		return rc.recall(ctx, prefix, path, &opt.ReceiveOptions)
	}
	opt.Max, opt.Top = max(1, opt.Max), max(1, opt.Top)
	if err := wantSession(path, e.Settings.RequiresSession, &opt.ReceiveOptions); err != nil {
		return nil, err
	}
	if opt.NextSession && e.Settings.Fairness.Key == "" {
		opt.Max = max(1, opt.MaxSessions)
	}
	group, err := rc.receiveGroup(ctx, queue, prefix, &opt.ReceiveOptions)
	if err != nil {
		return nil, err
	}
	receive := func() ([]model.Delivery, error) { return rc.promoteAndReceive(ctx, prefix, path, group, opt) }
	if opt.Wait <= 0 {
		return receive()
	}
	oneGroup := group != "" && !opt.NextSession
	poll := longPoll{rc: rc, prefix: prefix, oneGroup: oneGroup, deadline: time.Now().Add(opt.Wait), receive: receive}
	poll.paced = e.Settings.RateLimit.Rate.Count > 0 || e.Settings.Fairness.Rate.Count > 0
	return poll.run(ctx, group+"|"+opt.Conversation)
}

// wantSession validates a receive's session options, and limits a receive of a named session to one group.
func wantSession(path string, required bool, opt *model.ReceiveOptions) error {
	sub := broker.ParsePath(path).Sub != broker.SubNone
	switch wants := opt.Session != "" || opt.NextSession; {
	case wants && sub:
		return broker.ErrInvalid.With("%s has no sessions: receive from it without one, its messages keep their session ids", path)
	case wants && (opt.Group+opt.Conversation != "" || opt.Session != "" && opt.NextSession):
		return broker.ErrInvalid.With("a receive is for one session, for the next one, or for a conversation or its group: name one of these")
	case wants:
		opt.Max = 1
	case required && !sub && opt.Group+opt.Conversation == "":
		return broker.ErrNoSession.With("queue %q has requires_session: say which session, or that the next one will do", path).WithHint(" (receive --session or --next-session)")
	}
	return nil
}

// receiveGroup finds the lock name that a receive by conversation or group is for; unknown ones are errors (RC-5).
func (rc *Receiver) receiveGroup(ctx context.Context, queue, prefix string, opt *model.ReceiveOptions) (string, error) {
	if opt.Conversation != "" {
		q, err := rc.dir.QueueOfHandle(ctx, opt.Conversation)
		if err != nil {
			return "", err
		}
		v, err := rc.conn.Redis().HGet(ctx, prefix+"cv", opt.Conversation).Result()
		if q != queue || server.IsNil(err) {
			return "", broker.ErrUnknownConversation.With("%s is none of queue %q", opt.Conversation, queue).WithHint(": parley dialog list shows those there are")
		}
		if err != nil {
			return "", rc.conn.Fault("receive", err)
		}
		return record.LockOf(v), nil
	}
	if opt.Session != "" || opt.NextSession {
		return record.SessionGroup(opt.Session), nil // the lock name with an empty id means any session
	}
	if opt.Group == "" {
		return "", nil
	}
	g := record.DialogGroup(opt.Group)
	ok, err := rc.conn.Redis().HExists(ctx, prefix+"gr", g).Result()
	if err != nil {
		return "", rc.conn.Fault("receive", err)
	}
	if !ok {
		return "", broker.ErrUnknownGroup.With("%s on queue %q", opt.Group, queue)
	}
	return g, nil
}

// promoteAndReceive promotes due messages, and receives. It never reports a queue as empty without a promotion.
func (rc *Receiver) promoteAndReceive(ctx context.Context, prefix, path, group string, opt wanted) ([]model.Delivery, error) {
	if opt.promotedUntil = rc.backlogs.promotedUntil(prefix); opt.promotedUntil != 0 {
		if err := rc.promoter.PromoteTopic(ctx, prefix); err != nil {
			return nil, err
		}
		out, err := rc.receiveMany(ctx, prefix, path, group, opt)
		if failed := err != nil && !errors.Is(err, errDue); failed || len(out) > 0 {
			return out, err
		}
		opt.promotedUntil = 0
	}
	if err := rc.promoter.Promote(ctx, prefix); err != nil {
		return nil, err
	}
	return rc.receiveMany(ctx, prefix, path, group, opt)
}

// receiveMany receives the available messages in calls of bounded size. If a later call fails, it returns the messages so far
// without an error. Redis's memory does not limit what compressed bodies expand to, so it also stops at record.MaxExpandedBytes.
func (rc *Receiver) receiveMany(ctx context.Context, prefix, path, group string, opt wanted) ([]model.Delivery, error) {
	var out []model.Delivery
	groups, messages := opt.Max, max(opt.Max, opt.Top)
	expanded := 0
	measuring := func(m *broker.Message, ref, head string, body []byte) bool {
		ok := rc.dir.DecodeInto(m, ref, head, body)
		expanded += len(m.Body) - len(body)
		return ok
	}
	promoted := opt.promotedUntil == 0
	for groups > 0 && messages > 0 && expanded < record.MaxExpandedBytes {
		n := min(messages, maxTokens)
		d, reply, err := rc.receiveOnce(ctx, prefix, path, group, n, min(groups, n), measuring, opt)
		rc.backlogs.observe(prefix, reply, promoted)
		opt.promotedUntil = 0 // otherwise a timer that comes due makes the next call answer DUE, which ends the batch
		if err != nil && len(out) == 0 {
			return nil, err
		}
		out = append(out, d...)
		messages -= len(d)
		groups -= countGroups(d)
		// Waiting suspects can come back as fast as they are set aside, and the locks of out would expire meanwhile.
		keepsWorkerWaiting := len(d) == 0 && len(out) > 0 && opt.Process != ""
		if err != nil || keepsWorkerWaiting || !reply.Again && len(d) < n {
			break
		}
	}
	return out, nil
}

// countGroups counts the distinct groups and the plain messages in d.
func countGroups(d []model.Delivery) int {
	n, seen := 0, map[string]bool{}
	for i := range d {
		if g := d[i].Unit.Group; g == "" || !seen[g] {
			n++
			seen[g] = true
		}
	}
	return n
}

// receiveOnce receives up to n messages from up to groups groups, and reports whether more may be waiting. If the reply is lost or cannot be
// decoded, everything is released uncounted.
func (rc *Receiver) receiveOnce(ctx context.Context, prefix, path, group string, n, groups int, messages decode, opt wanted) ([]model.Delivery, model.TurnReply, error) {
	q := &Request{
		Now: rc.conn.Now(), Direct: !rc.conn.Clustered(), Lease: opt.Lock.Milliseconds(), Most: groups, Top: opt.Top, Group: group, Conversation: opt.Conversation,
		Client: record.Escape(rc.conn.Actor(ctx)), Workflows: opt.workflows, PromotedUntil: opt.promotedUntil,
		ScreensSuspects: opt.Process != "", IsPrefetch: opt.IsPrefetch,
	}
	tokens := q.tokens(n)
	v, err := rc.conn.Run(ctx, "receive", prefix+"meta", q.Args(&ReceiveLayout)...)
	return rc.deliveries(ctx, prefix, path, opt.Process, opt.Lock, q, tokens, messages, v, err)
}

// tokens offers n new lock tokens for messages, and returns them.
func (q *Request) tokens(n int) []string {
	tokens, now := make([]string, n), time.Now()
	for i := range tokens {
		tokens[i] = record.NewLockToken(now, uuid.NewV4().String())
		q.Free = append(q.Free, record.TokenReader(tokens[i]))
	}
	return tokens
}

// deliveries parses v, a script's reply to q, into the deliveries under tokens and the rest of the reply.
func (rc *Receiver) deliveries(ctx context.Context, prefix, path, process string, lock time.Duration, q *Request, tokens []string, messages decode, v any, err error) ([]model.Delivery, model.TurnReply, error) {
	if server.Infrastructure(err) {
		if err := rc.giveBackTokens(ctx, prefix, lock, tokens); err != nil {
			return nil, model.TurnReply{}, rc.conn.Fault("receive from "+path, err)
		}
		return nil, model.TurnReply{Again: true}, ctx.Err()
	}
	if err != nil {
		return nil, model.TurnReply{}, rc.conn.Fault("receive from "+path, err)
	}
	t, ok := readTurn(v, messages, true)
	if err := nothingFrom(path, t.refusal); err != nil {
		return nil, model.TurnReply{}, err
	}
	r := rc.readers.newReader(prefix, path, lock)
	var rep model.TurnReply
	if err = corruptTurn(path); ok && t.refusal == "" {
		rep, err = r.received(ctx, q, t)
	}
	if err != nil { // the caller never saw these deliveries
		_ = rc.giveBackTokens(ctx, prefix, lock, tokens) // if this fails too, the locks expire
		return nil, model.TurnReply{}, err
	}
	r.process = process
	r.screenSuspects(ctx, t, &rep, func(u *model.Unit) string { return record.TokenReader(tokens[u.Slot]) })
	if len(r.aside) > 0 {
		if err := rc.settleAside(ctx, prefix, tokens, r.aside); err != nil {
			_ = rc.giveBackTokens(ctx, prefix, lock, tokens) // as above
			return nil, model.TurnReply{}, rc.conn.Fault("receive from "+path, err)
		}
	}
	out, now := make([]model.Delivery, len(rep.Units)), time.Now()
	for i, u := range rep.Units {
		out[i] = model.Delivery{Token: tokens[u.Slot], LockedUntil: rep.Now.Add(lock), Unit: u, ReceivedAt: now}
	}
	return out, rep, nil
}

// nothingFrom converts a receive's one-word reply to an error, or returns nil for a regular reply.
func nothingFrom(path, word string) error {
	word, numbers, _ := strings.Cut(word, " ")
	switch word {
	case "MISSING":
		return broker.ErrUnknownMessage.With(
			"nothing was received, since these are not deferred on %s, or somebody has them: %s", path, strings.ReplaceAll(numbers, " ", ", ")).WithHint("; parley peek shows what is")
	case "DUE":
		return errDue
	case "NOENT":
		return broker.ErrUnknownEntity.With("%q is gone from Redis", path)
	case "WORKFLOWS":
		return broker.ErrNotForJobs.With("%q has unfinished workflows, which only a host or a client's workflow worker can run; give other consumers a queue of their own", path)
	case "DATABASE":
		return broker.ErrNotForJobs.With("the workflows of %q commit in a database, which only a host can check; give the worker a queue of its own", path)
	case "OFF":
		return broker.ErrQueueDisabled.With("nothing can be received from %q", path).WithHint(": parley queue show tells why, parley queue enable turns it on")
	}
	return nil
}

// received processes the receive script's reply, or returns why its messages cannot be delivered.
func (r *Reader) received(ctx context.Context, q *Request, t *turnReply) (model.TurnReply, error) {
	for _, h := range t.units {
		if h.unit.Slot < 0 || h.unit.Slot >= len(q.Free) {
			return model.TurnReply{}, broker.ErrCorrupt.With("the reply of a receive from %q", r.queue)
		}
	}
	rep, err := r.accept(q, t)
	if err != nil {
		return rep, err
	}
	unseen := r.complete(ctx, t, rep.Units)
	if err := r.mend(ctx); err != nil {
		return rep, err
	}
	return rep, unseen
}

// giveBackTokens releases, uncounted, the messages of tokens that no caller got, even if the receiver's context has ended. If the
// server does not answer, it retries in the background.
func (rc *Receiver) giveBackTokens(ctx context.Context, prefix string, lock time.Duration, tokens []string) error {
	start := time.Now()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), server.CallTimeout)
	defer cancel()
	all, names := make([]model.TokenSettlement, len(tokens)), make([]string, len(tokens))
	for i := range all {
		all[i] = model.TokenSettlement{Token: tokens[i], Settlement: model.Settlement{Verdict: model.VerdictRelease}}
		names[i] = record.TokenReader(tokens[i])
	}
	_, err := rc.settleTokens(ctx, anyServer, prefix, "", all)
	if server.Infrastructure(err) {
		rc.readers.owe(prefix+"meta", lock-time.Since(start), names)
	}
	return err
}

// Renew sets the lock of token to now plus the queue's lock duration and returns when it ends. ErrLockLost is as for Settle. With ErrJobCancelled
// the lock is renewed too, but not beyond MaxCancelledLock after the cancellation.
func (rc *Receiver) Renew(ctx context.Context, path, token string) (time.Time, error) {
	prefix, queue := rc.conn.Keys().PathPrefix(path)
	e, err := rc.dir.QueueEntry(ctx, queue)
	if err != nil {
		return time.Time{}, err
	}
	v, err := rc.conn.Repeat(ctx, "renew", prefix+"meta", rc.conn.Now(), record.TokenReader(token), e.Settings.LockDuration.Milliseconds(), "",
		model.MaxCancelledLock.Milliseconds())
	if err != nil {
		return time.Time{}, rc.conn.Fault("renew", err)
	}
	s, _ := v.(string)
	switch s {
	case "FENCED":
		return time.Time{}, broker.ErrLockLost.With(catalog.LostToken, token)
	case "CANCELLED":
		return time.Time{}, broker.ErrJobCancelled
	}
	return record.Time(s), nil
}
