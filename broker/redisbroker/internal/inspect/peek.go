package inspect

import (
	"cmp"
	"context"
	"slices"
	"sort"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/promote"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
)

// Messages inspects messages wherever they are: waiting, locked or dead-lettered.
type Messages struct {
	conn      *conn.Client
	dir       *catalog.Directory
	endpoints *catalog.Endpoints
	promoter  *promote.Promoter
}

// NewMessages returns a Messages. Its only side effect is to promote due messages.
func NewMessages(conn *conn.Client, dir *catalog.Directory, endpoints *catalog.Endpoints, promoter *promote.Promoter) *Messages {
	return &Messages{conn: conn, dir: dir, endpoints: endpoints, promoter: promoter}
}

// Peek implements model.Peeker. Due messages are promoted first; then each lane is read by number, so a page costs the
// same wherever it starts.
func (ms *Messages) Peek(ctx context.Context, path string, from int64, limit int) ([]broker.Message, error) {
	bodies := compressedBodies{}
	msgs, err := ms.peekStored(ctx, path, from, limit, bodies)
	bodies.restoreAll(msgs)
	return msgs, err
}

// PeekEach passes the messages that Peek would return to visit, until it returns false. It decompresses one body at a time, so it needs
// far less memory than Peek for a page of large compressed messages.
func (ms *Messages) PeekEach(ctx context.Context, path string, from int64, limit int, visit func(*broker.Message) bool) error {
	bodies := compressedBodies{}
	msgs, err := ms.peekStored(ctx, path, from, limit, bodies)
	if err != nil {
		return err
	}

	for _, m := range msgs { // a copy, so that msgs keeps no decompressed body
		bodies[m.Ref].Restore(&m)
		if !visit(&m) {
			break
		}
	}
	return nil
}

// peekStored is Peek without decompression.
func (ms *Messages) peekStored(ctx context.Context, path string, from int64, limit int, bodies compressedBodies) ([]broker.Message, error) {
	prefix, queue := ms.conn.Keys().PathPrefix(path)
	e, err := ms.dir.QueueEntry(ctx, queue)
	if err != nil {
		return nil, err
	}
	if broker.ParsePath(path).Sub != broker.SubNone {
		return ms.listStored(ctx, path, from, limit, bodies)
	}
	if err := ms.promoter.Promote(ctx, prefix); err != nil {
		return nil, err
	}
	msgs, err := ms.peekLanes(ctx, prefix, from, limit, bodies)
	if err != nil {
		return nil, err
	}
	for i := range msgs {
		record.Expire(&msgs[i], e.Settings.DefaultTTL)
	}
	sched, err := ms.peekScheduled(ctx, prefix, from, limit, bodies)
	if err != nil {
		return nil, err
	}
	msgs = append(msgs, sched...)
	sort.Slice(msgs, func(i, j int) bool { return msgs[i].SequenceNumber < msgs[j].SequenceNumber })
	msgs = msgs[:min(len(msgs), limit)]
	return msgs, ms.fillPeeked(ctx, prefix, msgs)
}

// lanes lists a queue's lanes, and returns the Tops that identify entries written by other programs.
func (ms *Messages) lanes(ctx context.Context, prefix string) ([]string, record.Tops, error) {
	v, err := ms.conn.Redis().HMGet(ctx, prefix+"meta", "lanes", "parked", "seq", "tops").Result()
	if err != nil {
		return nil, record.Tops{}, ms.conn.Fault("peek", err)
	}
	f := conn.ToStrings(v)
	return record.Lanes(f[0], v[1] != nil), record.ParseTops(f[2], f[3]), nil
}

func (ms *Messages) peekLanes(ctx context.Context, prefix string, from int64, limit int, bodies compressedBodies) ([]broker.Message, error) {
	lanes, ours, err := ms.lanes(ctx, prefix)
	if err != nil {
		return nil, err
	}
	count, err := ms.pageOfLane(ctx, prefix, limit)
	if err != nil {
		return nil, err
	}
	var msgs []broker.Message
	for _, lane := range lanes {
		got := 0 // entries of ended conversations are skipped
		err := ms.eachPage(ctx, prefix+"s:"+lane, strconv.FormatInt(max(from, 0), 10), count, func(page []redis.XMessage) (bool, error) {
			live, err := ms.peekEntries(ctx, prefix, lane, page, &ours, bodies)
			msgs, got = append(msgs, live...), got+len(live)
			return got < limit, err
		})
		if err != nil {
			return nil, err
		}
	}
	return msgs, ms.markUnlisted(ctx, prefix, msgs)
}

// peekEntries decodes entries and derives each one's status from its consumer name. It omits those of ended conversations and those
// that other programs wrote.
func (ms *Messages) peekEntries(ctx context.Context, prefix, lane string, x []redis.XMessage, ours *record.Tops, bodies compressedBodies) ([]broker.Message, error) {
	where := make([]*redis.XPendingExtCmd, len(x))
	cvs := make([]*redis.StringCmd, len(x))
	msgs := make([]broker.Message, len(x))
	_, err := ms.conn.Redis().Pipelined(ctx, func(pipe redis.Pipeliner) error {
		for i := range x {
			id := x[i].ID
			where[i] = pipe.XPendingExt(ctx, &redis.XPendingExtArgs{Stream: prefix + "s:" + lane, Group: record.ConsumerGroup, Start: id, End: id, Count: 1})
			head, body := catalog.EntryFields(x[i].Values)
			var stored record.Body
			msgs[i], stored = ms.dir.DecodeIn(lane, id, head, body)
			bodies.add(&msgs[i], stored)
			if h := msgs[i].Conversation; h != "" {
				cvs[i] = pipe.HGet(ctx, prefix+"cv", h)
			}
		}
		return nil
	})
	if err != nil && !server.IsNil(err) && !server.HasCode(err, "NOGROUP") {
		return nil, ms.conn.Fault("peek", err)
	}
	out := msgs[:0]
	for i := range msgs {
		if ours.Foreign(lane, x[i].ID, len(where[i].Val()) == 0) {
			continue
		}
		if cvs[i] != nil {
			v, err := cvs[i].Result()
			if server.IsNil(err) {
				continue
			}
			_, msgs[i].Group = record.SplitGroup(record.LockOf(v))
		}
		msgs[i].Status = broker.StatusReady
		if p := where[i].Val(); len(p) > 0 {
			msgs[i].Status = record.StatusOf(p[0].Consumer)
		}
		if msgs[i].Status == broker.StatusLocked { // fillHolders resolves this to a name and a time
			msgs[i].Holder = &broker.Holder{Name: where[i].Val()[0].Consumer, Messages: 1, Since: time.UnixMilli(0).Add(where[i].Val()[0].Idle)}
		}
		out = append(out, msgs[i])
	}
	return out, nil
}

// ScheduledHeads returns the first limit scheduled messages, without their bodies.
func (ms *Messages) ScheduledHeads(ctx context.Context, prefix string, limit int) ([]broker.Message, error) {
	msgs, err := ms.peekScheduled(ctx, prefix, 0, limit, compressedBodies{})
	for i := range msgs {
		msgs[i].Body = nil
	}
	return msgs, err
}

// peekScheduled reads messages whose enqueue time has not come, by their numbers.
func (ms *Messages) peekScheduled(ctx context.Context, prefix string, from int64, limit int, bodies compressedBodies) ([]broker.Message, error) {
	ids, err := ms.scheduledFrom(ctx, prefix, from, limit)
	if err != nil || len(ids) == 0 {
		return nil, err
	}
	stored, due := make([]*redis.StringCmd, len(ids)), make([]*redis.FloatCmd, len(ids))
	_, err = ms.conn.Redis().Pipelined(ctx, func(pipe redis.Pipeliner) error {
		for i, id := range ids {
			stored[i], due[i] = pipe.HGet(ctx, prefix+"schm", id), pipe.ZScore(ctx, prefix+"sch", id)
		}
		return nil
	})
	if err != nil && !server.IsNil(err) {
		return nil, ms.conn.Fault("peek", err)
	}
	out := make([]broker.Message, 0, len(ids))
	for i, id := range ids {
		if stored[i].Err() != nil || due[i].Err() != nil { // it has become due meanwhile
			continue
		}
		m, body, ok := record.DecodeScheduled(id, stored[i].Val(), record.ScoreTime(due[i].Val()))
		if !ok {
			return nil, broker.ErrCorrupt.With("scheduled message %s", id)
		}
		m.Validation = ms.dir.Letter(&m)
		bodies.add(&m, body)
		out = append(out, m)
	}
	return out, nil
}

// scheduledFrom returns up to limit numbers of scheduled messages starting at from, ascending. It must read all of them while any remain from an earlier
// version, which did not list them by number.
func (ms *Messages) scheduledFrom(ctx context.Context, prefix string, from int64, limit int) ([]string, error) {
	pipe := ms.conn.Redis().Pipeline()
	page := pipe.ZRangeByScore(ctx, prefix+"schn", &redis.ZRangeBy{Min: strconv.FormatInt(from, 10), Max: "+inf", Count: int64(limit)})
	listed, all := pipe.ZCard(ctx, prefix+"schn"), pipe.ZCard(ctx, prefix+"sch")
	if _, err := pipe.Exec(ctx); err != nil || listed.Val() == all.Val() {
		return page.Val(), ms.conn.Fault("peek", err)
	}
	ids, err := ms.conn.Redis().ZRange(ctx, prefix+"sch", 0, -1).Result()
	if err != nil {
		return nil, ms.conn.Fault("peek", err)
	}
	ids = slices.DeleteFunc(ids, func(id string) bool { return record.SeqOf(id) < from })
	slices.SortFunc(ids, func(a, b string) int { return cmp.Compare(record.SeqOf(a), record.SeqOf(b)) })
	return ids[:min(len(ids), limit)], nil
}

// fillPeeked adds stored counts and what the entries of dialog messages do not carry.
func (ms *Messages) fillPeeked(ctx context.Context, prefix string, msgs []broker.Message) error {
	if len(msgs) == 0 {
		return nil
	}

	fields := make([]string, 0, 2*len(msgs))
	for i := range msgs {
		fields = append(fields, msgs[i].Ref, record.LastErrorField(msgs[i].Ref))
	}
	atts, err := ms.conn.HashFields(ctx, prefix+"att", fields)
	if err != nil {
		return ms.conn.Fault("peek", err)
	}
	epoch, err := ms.conn.Redis().HGet(ctx, prefix+"meta", "epoch").Result()
	if err != nil && !server.IsNil(err) {
		return ms.conn.Fault("peek", err)
	}
	if err := cmp.Or(ms.fillResting(ctx, prefix, msgs), ms.fillHolders(ctx, prefix, msgs)); err != nil {
		return err
	}

	for i := range msgs {
		if s, ok := atts[2*i].(string); ok {
			record.FillAttempts(&msgs[i], s, epoch)
		}
		if s, ok := atts[2*i+1].(string); ok {
			msgs[i].LastError, msgs[i].Attempts = record.ParseErrors(s)
		}
	}
	return ms.fillDialogs(ctx, prefix, msgs)
}

// fillDialogs adds the services, contract and priority of dialog messages whose endpoints still exist.
func (ms *Messages) fillDialogs(ctx context.Context, prefix string, msgs []broker.Message) error {
	var handles []string
	for i := range msgs {
		if handle := msgs[i].Conversation; handle != "" {
			handles = append(handles, handle)
		}
	}

	info, err := ms.endpoints.EndpointInfo(ctx, prefix, handles, server.CallTimeout)
	for i := range msgs {
		if e := info[msgs[i].Conversation]; e != nil {
			e.Describe(&msgs[i])
		}
	}
	return err
}

// fillResting fills in when the backoff of each retrying message ends.
func (ms *Messages) fillResting(ctx context.Context, prefix string, msgs []broker.Message) error {
	until := map[int]*redis.FloatCmd{}
	_, err := ms.conn.Redis().Pipelined(ctx, func(pipe redis.Pipeliner) error {
		for i := range msgs {
			if msgs[i].Status == broker.StatusRetrying {
				until[i] = pipe.ZScore(ctx, prefix+"retry", record.RestingName(&msgs[i]))
			}
		}
		return nil
	})
	if err != nil && !server.IsNil(err) {
		return ms.conn.Fault("peek", err)
	}
	for i, at := range until {
		if at.Err() == nil { // otherwise it was delivered meanwhile
			msgs[i].ScheduledAt = time.UnixMilli(int64(at.Val()))
		}
	}
	return nil
}
