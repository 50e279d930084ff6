package turn

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/effect"
	"parley/broker/redisbroker/internal/promote"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
)

// Readers opens readers, and gives back what those held whose server did not answer.
type Readers struct {
	conn      *conn.Client
	dir       *catalog.Directory
	endpoints *catalog.Endpoints
	replicas  *catalog.Replicas
	promoter  *promote.Promoter
	effects   *effect.Encoder

	onPublished func(topic string)

	readerN atomic.Int64
	owed    owed

	largeState sync.Map // queues that warnOfLargeState has named
}

// NewReaders returns one without readers.
func NewReaders(conn *conn.Client, dir *catalog.Directory, endpoints *catalog.Endpoints, replicas *catalog.Replicas, promoter *promote.Promoter, effects *effect.Encoder) *Readers {
	return &Readers{conn: conn, dir: dir, endpoints: endpoints, replicas: replicas, promoter: promoter, effects: effects}
}

// Reader implements broker.Reader: one name, its units, and the repair of unknown outcomes.
type Reader struct {
	readers   *Readers
	Prefix    string
	key       string
	entity    string // the queue, also of a reader of dead letters
	dead      bool   // it reads dead letters
	slots     int
	limit     int // max_queue_readers
	lease     time.Duration
	withState bool
	decode    decode
	identity
	holdings
	sizes
	unreported error // ended the reader after a turn had settled some of its batches; the next turn returns it

	wantsEps bool  // the next turn's reply is to carry endpoints
	noGroup  error // why a group that was lost could not be made again yet
	Plain    bool  // the next turn may be one of plainTurn: the last answer said that only plain messages are in the queue
	ranged   bool  // the queue is in format 4, as the last answer said
	NoPlain  bool  // no turn may, any more: something was read that the script plain cannot count
	readSize int   // bytes of what was last read ahead; the next reply gets as much room at once
	hasTurn  bool  // the server has the script turn: a transaction cannot bring it

	nameSuffix string // of each name that it gets
}

// OpenReader implements broker.Readers.
func (rs *Readers) OpenReader(ctx context.Context, path string, opt broker.ReaderOptions) (broker.Reader, error) {
	e, err := rs.readable(ctx, path)
	if err != nil {
		return nil, err
	}
	if opt.Lease <= 0 {
		opt.Lease = broker.DefaultLease
	}
	limit := opt.Limit
	if limit <= 0 {
		limit = opt.Slots
	}
	prefix, _ := rs.conn.Keys().PathPrefix(path)
	r := rs.newReader(prefix, path, opt.Lease)
	r.autoEnd, r.limit = e.Settings.AutoEnd && !r.dead, limit
	if opt.Inbox {
		r.nameSuffix = record.InboxSuffix
		r.current += r.nameSuffix
	}
	r.withState = !opt.NoState
	for range server.MaxCallTries {
		v, err := rs.conn.Run(ctx, "register", r.key, rs.conn.Now(), r.current, opt.Lease.Milliseconds(), opt.Slots, limit, record.Flag(opt.Share))
		if server.Infrastructure(err) { // the orphan, if there is one, holds no messages, but slots
			_ = rs.giveBack(ctx, r.key, opt.Lease, r.current)
			r.current = r.newName()
			continue
		}
		if err != nil {
			return nil, rs.conn.Fault("open a reader on "+path, err)
		}
		switch s, _ := v.(string); s {
		case "NOENT":
			return nil, broker.ErrUnknownEntity.With("queue %q is gone from Redis", path)
		case "OFF":
			return nil, broker.ErrQueueDisabled.With("queue %q", path)
		case "EXISTS":
			r.current = r.newName()
		default:
			s, r.ranged = strings.CutSuffix(s, " ranged")
			s, r.Plain = strings.CutSuffix(s, " plain")
			r.slots, err = strconv.Atoi(s)
			if err != nil || r.slots == 0 {
				return nil, err
			}
			return r, nil
		}
	}
	return nil, broker.ErrUnreachable.With("no reader could be opened on queue %q", path)
}

func (rs *Readers) newReader(prefix, path string, lease time.Duration) *Reader {
	return rs.ReaderNamed(rs.nextName(), prefix, path, lease)
}

// ReaderNamed returns the reader of a name, as it is before its first turn.
func (rs *Readers) ReaderNamed(name, prefix, path string, lease time.Duration) *Reader {
	p := broker.ParsePath(path)
	r := &Reader{
		readers: rs, Prefix: prefix, key: prefix + "meta", entity: p.Entity, dead: p.Sub != broker.SubNone, lease: lease, wantsEps: true,
		identity: identity{queue: path, current: name}, holdings: holdings{held: map[uint64]*held{}, streaks: map[string]*streak{}},
	}
	r.decode = func(m *broker.Message, ref, head string, body []byte) bool {
		return rs.dir.DecodeOf(p.Entity, m, ref, head, body)
	}
	return r
}

func (rs *Readers) nextName() string {
	return record.ReaderName(rs.conn.Incarnation(), rs.readerN.Add(1))
}

func (r *Reader) newName() string { return r.readers.nextName() + r.nameSuffix }

// Slots implements broker.Reader.
func (r *Reader) Slots() int { return r.slots }

// Turn implements broker.Reader. What it settles on a queue with durable counts as settled though the replicas do not confirm it.
func (r *Reader) Turn(ctx context.Context, req broker.TurnRequest) (broker.TurnReply, error) {
	if len(req.Settle) == 0 {
		return r.turn(ctx, req)
	}
	if slices.ContainsFunc(req.Settle, func(s broker.Settlement) bool {
		return s.Verdict == broker.VerdictDefer || len(s.Properties)+len(s.Removed) > 0
	}) {
		return broker.TurnReply{}, broker.ErrInvalid.With("VerdictDefer and changed properties are for lock tokens; a reader defers messages by EffectDefer")
	}
	sctx, sure := r.readers.replicas.Confirming(ctx, r.entity)
	asked := req.Settle
	if r.dead {
		req.Settle = withoutBurials(asked)
	}
	rep, err := r.turnInBatches(sctx, req)
	if err == nil {
		r.readers.replicas.Settled(ctx, r.entity, sure)
		r.readers.published(asked, rep.Results)
	}
	if r.dead {
		refuseBurials(asked, rep.Results)
	}
	return rep, err
}

// turn is a Turn, repeated until its outcome is known.
func (r *Reader) turn(ctx context.Context, req broker.TurnRequest) (broker.TurnReply, error) {
	if r.isGone() {
		return broker.TurnReply{}, cmp.Or(r.unreported, error(broker.ErrReaderClosed))
	}
	if err := r.mend(ctx); err != nil {
		return broker.TurnReply{}, r.failed(err)
	}
	var final map[uint64]broker.SettleResult // what a lost reply had settled
	var wait server.Patience
	alone := false // it only settles
	pending := r.withReturns(req.Settle)
	for {
		q := r.request(&req, pending)
		rep, err := r.once(ctx, q)
		if err == nil {
			return mergeResults(req.Settle, final, rep), nil
		}
		if server.PassesBy(err) && wait.More(ctx, r.lease) {
			continue
		}
		if !server.MaybeDone(err) || ctx.Err() != nil && len(pending) == 0 {
			return broker.TurnReply{}, r.failed(err)
		}
		r.call = q.Number
		still, codes, err := r.resume(ctx, pending)
		if err != nil {
			return broker.TurnReply{}, r.failed(err)
		}
		if final == nil {
			final = make(map[uint64]broker.SettleResult, len(req.Settle))
		}
		pending = r.sortOut(pending, still, codes, final)
		if ctx.Err() == nil {
			continue
		}
		// Nobody waits for new units any more. What has finished is settled all the same, for as long as the lease lets it.
		switch {
		case len(pending) == 0:
			return mergeResults(req.Settle, final, broker.TurnReply{}), nil
		case alone:
			return broker.TurnReply{}, r.failed(ctx.Err())
		}
		alone, req.Free, req.Empty = true, nil, 0
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), r.lease)
		defer cancel()
	}
}

func mergeResults(settle []broker.Settlement, final map[uint64]broker.SettleResult, rep broker.TurnReply) broker.TurnReply {
	if len(final) == 0 {
		rep.Results = rep.Results[:len(settle)] // not those of what the reader gave back by itself
		return rep
	}
	for _, x := range rep.Results {
		if x.Unit == nil { // the reply could not be read
			continue
		}
		if _, told := final[x.Unit.ID]; !told {
			final[x.Unit.ID] = x
		}
	}
	rep.Results = rep.Results[:0]
	for _, s := range settle {
		rep.Results = append(rep.Results, final[s.Unit.ID])
	}
	return rep
}

// failed ends the reader's life on this side: whatever it held is lost to it.
func (r *Reader) failed(err error) error {
	r.fail()
	return r.readers.conn.Fault("turn on queue "+r.queue, err)
}

// request is the call that settles settle and offers what req offers.
func (r *Reader) request(req *broker.TurnRequest, settle []broker.Settlement) *Request {
	q := &Request{
		Reader: r.current, Now: r.readers.conn.Now(), Lease: r.lease.Milliseconds(), Top: max(1, req.Top),
		Direct: !r.readers.conn.Clustered(), WithState: r.withState, WithEndpoints: r.wantsEps,
		Namespace: record.Escape(r.readers.conn.Namespace()), Last: r.lastNumber(), settle: settle,
	}
	q.offer(req, r.describe(q, r.streakClock()))
	r.askForRuns(q, req)
	return q
}

// once makes one turn call. Once that has answered, nothing can fail what it says was done: units that cannot be completed are
// released by the next turn.
func (r *Reader) once(ctx context.Context, q *Request) (rep broker.TurnReply, err error) {
	var t *turnReply
	if readsPlain(ctx, r) {
		r.Plain = r.limitRead(q)
	}
	if readsPlain(ctx, r) && r.allPlain(q.settle) {
		t, err = r.plainTurn(ctx, q)
	}
	if t == nil && err == nil {
		t, err = r.scriptTurn(ctx, q)
	}
	if err == nil {
		rep, err = r.accept(q, t)
	}
	if err == nil && r.complete(ctx, t, rep.Units) != nil {
		r.returns, rep.Units, rep.Again = append(r.returns, rep.Units...), nil, true
	}
	return rep, err
}

// scriptTurn makes a turn by the script turn, which leaves reading to another where it can.
func (r *Reader) scriptTurn(ctx context.Context, q *Request) (*turnReply, error) {
	q.Number = ""
	var err error
	eachUnit(q.settle, func(n, i int) {
		if err == nil {
			err = q.addEffects(ctx, r.readers.effects, n, r.entity, &q.settle[i])
		}
	})
	if err != nil {
		return nil, err
	}
	q.shorten()
	q.Number, q.ByRange = r.callNumber(), r.ranged && readsPlain(ctx, r)
	if maySettleAndRead(ctx, r, q) {
		if t, err := r.settleAndRead(ctx, q); t != nil || err != nil {
			return t, err
		}
	}
	v, err := r.run(ctx, "turn", r.key, q.Args(&TurnLayout)...)
	if err != nil {
		return nil, err
	}
	r.hasTurn = true
	t, err := understand(r, v)
	if err != nil {
		return nil, err
	}
	return t, r.addRange(ctx, q, t)
}

// understand reads what the script turn answered.
func understand(r *Reader, v any) (*turnReply, error) {
	t, ok := readTurn(v, r.decode, r.wantsEps)
	if err := r.refusal(t.refusal); err != nil {
		return nil, err
	}
	if !ok || t.refusal != "" {
		return nil, corruptTurn(r.queue)
	}
	return t, nil
}

// accept takes on what the server said of a call, and returns it as the host is told.
func (r *Reader) accept(q *Request, t *turnReply) (broker.TurnReply, error) {
	if t.endpoints {
		if r.wantsEps = r.readEndpoints(&t.rest); t.rest.Bad {
			return broker.TurnReply{}, corruptTurn(r.queue)
		}
	}
	r.Plain, r.ranged = t.plain, t.ranged
	if q.Runs {
		t.units = splitRuns(t.units)
	}
	r.observe(t)
	if len(q.settle)+len(t.units) > 0 {
		r.answered()
	}
	rep := t.answer()
	rep.Results = t.outcomes(q.settle)
	rep.Units = r.exchange(q.settle, t, r.streakClock())
	if t.state {
		r.warnOfLargeState(rep.Units)
	}
	return rep, nil
}

// complete does what a reply leaves to do: a lost group is made again, now or before the next turn, and what the entries of units do
// not carry is looked up. Its error says why nobody can see the units.
func (r *Reader) complete(ctx context.Context, t *turnReply, units []*broker.Unit) error {
	if t.status == "NOGROUP" {
		r.makeGroup(ctx)
	}
	return r.fillDialogs(ctx, units)
}

func corruptTurn(queue string) error {
	return broker.ErrCorrupt.With("a turn's reply on queue %q", queue)
}

// Renew implements broker.Reader.
func (r *Reader) Renew(ctx context.Context) error {
	r.mu.Lock()
	name, gone, last := r.current, r.gone, r.lastNumber()
	r.mu.Unlock()
	if gone {
		return broker.ErrReaderClosed
	}
	var v any
	err := server.Patiently(ctx, r.lease/2, server.Infrastructure, func(ctx context.Context) (err error) {
		v, err = r.run(ctx, "renew", r.key, r.readers.conn.Now(), name, r.lease.Milliseconds(), last)
		return err
	})
	if err != nil {
		return r.readers.conn.Fault("renew the lease on "+r.queue, err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	// A resume that has no answer yet may have been done: then the old name is gone, which says nothing.
	if v == "FENCED" && r.current == name && r.next == "" {
		return broker.ErrLockLost.With("reader %s of queue %q: its lease has ended, or the server lost its last writes", name, r.queue)
	}
	return nil
}
