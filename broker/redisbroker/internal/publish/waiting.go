package publish

import (
	"context"
	"math"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/record"
)

const (
	readAtOnce = 64 // maximum waiting messages read from a topic per call
	passPages  = 16 // reads of one pass. A sender awaits one pass, and then queues its own messages after the rest
)

// Waiting fans out the messages waiting at a topic: scheduled ones that are due, those that handlers sent, and those with very many copies. Any number of clients
// may call it at once; each copy is stored once. It returns how many messages it processed, which is 0 if the topic is disabled or a subscription is full.
func (p *Publisher) Waiting(ctx context.Context, name string) (int, error) {
	for n := 0; ; {
		done := p.awaitPass(ctx, name)
		n += done.stored
		if !done.hasMore {
			return n, done.err
		}
	}
}

// pass is one fan-out of what waits at a topic. A client runs one at a time for each topic, or each sender would publish all that waits.
type pass struct {
	ended   chan struct{}
	stored  int
	through int64 // no message up to this number is left to fan out
	hasMore bool  // it stopped after passPages
	err     error
}

// awaitPass returns the first pass that starts after the call. The pass outlives ctx, since other callers share it.
func (p *Publisher) awaitPass(ctx context.Context, name string) *pass {
	p.mu.Lock()
	next, isRunning := p.passes[name]
	if next == nil {
		next = &pass{ended: make(chan struct{})}
		p.passes[name] = next
	}
	p.mu.Unlock()
	if !isRunning {
		go p.runPasses(name)
	}
	select {
	case <-next.ended:
		return next
	case <-ctx.Done():
		return &pass{err: ctx.Err()}
	}
}

func (p *Publisher) runPasses(name string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for next := p.passes[name]; next != nil; next = p.passes[name] {
		p.passes[name] = nil
		p.mu.Unlock()
		next.err = p.fanOut(p.conn.Life(), name, next)
		close(next.ended)
		p.mu.Lock()
	}
	delete(p.passes, name)
}

// fanOut runs a pass. It reads on while it finds only entries that are left to maintenance, since the next pass starts with them again.
func (p *Publisher) fanOut(ctx context.Context, name string, done *pass) error {
	key, from, skipped := p.conn.Keys().Prefix(name), "-", "0"
	for page := 0; page < passPages || done.stored == 0; page++ {
		size, err := p.conn.EntrySize(ctx, key)
		if err != nil {
			return err
		}
		list, err := p.conn.Redis().XRangeN(ctx, key+"s:5", from, "+", int64(record.Fitting(record.BudgetBytes/2, size, readAtOnce))).Result()
		if err != nil {
			return p.conn.Fault("publish what waits at topic "+name, err)
		}
		if len(list) == 0 {
			done.through = math.MaxInt64
			return nil
		}
		msgs, err := p.waiting(ctx, name, list, &skipped)
		if err != nil {
			return err
		}
		stored, err := p.storeWaiting(ctx, name, msgs)
		done.stored += stored
		if stored > 0 {
			done.through = msgs[stored-1].number
		}
		if err != nil || stored < len(msgs) {
			return err
		}
		from = "(" + list[len(list)-1].ID
	}
	done.hasMore = true
	return nil
}

// storeWaiting stores the copies of msgs in order, and returns how many messages are done. A call is all or none, so when a subscription has no room
// for it the messages go one by one, up to the first that does not fit. The script records that one as the reason why fan-out is blocked.
func (p *Publisher) storeWaiting(ctx context.Context, name string, msgs []*Message) (int, error) {
	stored, most := 0, len(msgs)
	for stored < len(msgs) {
		batch := msgs[stored:min(stored+most, len(msgs))]
		answer, rest, err := p.some(ctx, name, batch)
		switch {
		case answer == "OK":
			stored += len(batch) - len(rest)
		case answer == "FULL" && len(batch) > 1:
			most = 1
		default:
			return stored, err
		}
	}
	return stored, nil
}

// waiting decodes a topic's stream entries. It leaves foreign and expired entries to maintenance, and notes the last of them in skipped.
func (p *Publisher) waiting(ctx context.Context, name string, list []redis.XMessage, skipped *string) ([]*Message, error) {
	now, err := p.Now(ctx, name)
	if err != nil {
		return nil, err
	}
	t, err := p.topic(ctx, name)
	if err != nil {
		return nil, err
	}
	var msgs []*Message
	for _, x := range list {
		head, body := catalog.EntryFields(x.Values)
		var m broker.Message
		stored, ok := record.DecodeStored(&m, x.ID, head, body)
		if !ok || !m.ExpiresAt.IsZero() && !m.ExpiresAt.After(now) {
			*skipped = x.ID
			continue
		}
		out, omitted := outgoing(&m), 0
		if stored.IsCompressed() { // it is copied as it is, so a corrupt one is dead-lettered by the subscriptions and cannot block the topic
			stored = stored.CapDamagedSize(t.settings.MaxMessageSize)
			out.Body, omitted = nil, stored.Size()
		} else {
			stored = p.dir.Now().StoredBody(name, body)
		}
		if !m.ExpiresAt.IsZero() {
			out.TTL = max(m.ExpiresAt.Sub(now), time.Millisecond)
		}
		header, _ := record.ParseHeader(head)
		msgs = append(msgs, &Message{Outgoing: out, Stored: stored, omitted: omitted, at: m.EnqueuedAt, Unnamed: header.Again != "", UID: m.UID(name), number: m.SequenceNumber, ref: x.ID, header: head, after: *skipped})
		msgs[len(msgs)-1].Delivery = record.DeliveryIn(header.Properties)
	}
	return msgs, p.progress(ctx, name, msgs)
}

// progress reads the fan-out progress of messages whose copies take several calls.
func (p *Publisher) progress(ctx context.Context, name string, msgs []*Message) error {
	refs := make([]string, len(msgs))
	for i, m := range msgs {
		refs[i] = m.ref
	}
	done, err := p.conn.HashFields(ctx, p.conn.Keys().Prefix(name)+"pp", refs)
	if err != nil {
		return p.conn.Fault("publish what waits at topic "+name, err)
	}
	for i, m := range msgs {
		m.done, _ = done[i].(string)
	}
	return nil
}

// some fans out as many of msgs as fit in one call, or a part of the first. It returns the script's answer and what is left.
func (p *Publisher) some(ctx context.Context, name string, msgs []*Message) (answer string, rest []*Message, err error) {
	var last part
	a, err := p.store(ctx, name, func(t *topic) ([]string, error) {
		c := t.newCall()
		copies, bytes := 0, 0
		rest = msgs
		for len(rest) > 0 {
			m := rest[0]
			n := t.share(m).copies
			size := m.size() + 100
			if c.n > 0 && (copies+n > MaxCopies || bytes+n*size > MaxCopyBytes) {
				break
			}
			last = t.part(m, min(MaxCopies, max(1, MaxCopyBytes/size)))
			c.add(last)
			copies, bytes = copies+n, bytes+n*size
			if last.next != "" {
				break
			}
			rest = rest[1:]
		}
		return p.conn.RepeatStrings(ctx, "publish", p.conn.Keys().Prefix(name)+"meta", c.arguments(p.conn.Now(), "", 0, msgs[0].after)...)
	})
	if err != nil {
		return "", nil, err
	}
	if a[0] == "OK" && last.next != "" {
		last.Message.done = last.next
	}
	return a[0], rest, nil
}

// part returns the next part of m, with at most most copies.
func (t *topic) part(m *Message, most int) part {
	p := t.whole(m)
	if m.done != "" {
		done := record.Unescape(m.done)
		for p.from < len(t.subs) && t.subs[p.from].name <= done {
			p.from++
		}
	}
	s := t.share(m)
	if s.copies <= most {
		return p
	}
	copies := make([]int, len(t.subs))
	for _, f := range s.forms {
		for _, i := range f.to {
			copies[i]++
		}
	}
	n := 0
	for i := p.from; i < len(t.subs); i++ {
		if n += copies[i]; n > most && i > p.from {
			p.to, p.next = i, record.Escape(t.subs[i-1].name)
			break
		}
	}
	return p
}
