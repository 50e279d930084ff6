package publish

import (
	"context"
	"fmt"
	"sync"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/system/sleep"
)

// Publisher fans out the messages of topics.
type Publisher struct {
	conn *conn.Client
	dir  *catalog.Directory

	mu     sync.Mutex // guards everything below
	known  *catalog.Known
	fresh  map[string]bool // topics that were compared with known
	topics map[string]*topic
	passes map[string]*pass // has a topic while a pass of it runs: the next one, or nil if no caller awaits one
}

// New returns a Publisher for the topics in dir.
func New(conn *conn.Client, dir *catalog.Directory) *Publisher {
	return &Publisher{conn: conn, dir: dir, topics: map[string]*topic{}, passes: map[string]*pass{}}
}

// Limits on one call of the script, so that it blocks the server for less than 50 ms. A larger send waits at the topic first, and is fanned out in several
// calls.
const (
	MaxCopies     = 2000
	MaxCopyBytes  = 8 << 20
	rulesPatience = 5 * time.Second // how long a change of rules may take before a send is rejected
)

// Batch is the messages of one send to a topic, with the cost of storing them in copies and bytes.
type Batch struct {
	Messages      []*Message
	Copies, Bytes int
	NeedsNumber   bool // a rule reads their sequence numbers, so they have to be stored at the topic first
}

// Accept evaluates a topic's rules on messages sent at the time at.
func (p *Publisher) Accept(ctx context.Context, name string, at time.Time, msgs []Message) (b Batch, err error) {
	t, err := p.topic(ctx, name)
	if err != nil {
		return b, err
	}
	b.NeedsNumber = t.needsNumber
	b.Messages = make([]*Message, len(msgs))
	for i := range msgs {
		m := &msgs[i]
		m.at = at
		n := t.share(m).copies
		b.Messages[i], b.Copies, b.Bytes = m, b.Copies+n, b.Bytes+n*(m.size()+100)
	}
	return b, nil
}

// Now is the clock of the server that has a topic, as far as it is known.
func (p *Publisher) Now(ctx context.Context, name string) (time.Time, error) {
	return p.conn.Time(ctx, p.conn.Keys().Prefix(name))
}

// Send stores messages in the subscriptions of a topic, all or none, and returns the script's answer. counter identifies the call, so that a retry is
// deduplicated; maybe is as for conn.Known, and keys are the script's idempotency keys. Messages that wait at the topic are fanned out first; if they
// are many or blocked, the answer is BEHIND.
func (p *Publisher) Send(ctx context.Context, maybe *bool, name string, counter int64, msgs []*Message, keys []any) ([]string, error) {
	key := p.conn.Keys().Prefix(name) + "meta"
	send := func(caughtUp string) ([]string, error) {
		return p.store(ctx, name, func(t *topic) ([]string, error) {
			c := t.newCall()
			c.keys, c.parts = keys, make([]any, 0, 3*len(msgs)+9) // enough when all are alike
			for _, m := range msgs {
				c.add(t.whole(m))
			}
			v, err := p.conn.Known(ctx, maybe, "publish", key, c.arguments(p.conn.Now(), p.conn.Producer(), counter, caughtUp))
			return conn.ToStrings(v), err
		})
	}
	a, err := send("0")
	if err != nil || a[0] != "BEHIND" {
		return a, err
	}
	if done := p.awaitPass(ctx, name); done.through >= record.Int(a[1]) {
		return send(a[1])
	}
	return a, nil
}

// store runs call, and retries it with reloaded rules as long as the server replies that they have changed.
func (p *Publisher) store(ctx context.Context, name string, call func(*topic) ([]string, error)) ([]string, error) {
	pause, left := 2*time.Millisecond, rulesPatience
	for {
		t, err := p.topic(ctx, name)
		if err != nil {
			return nil, err
		}
		a, err := call(t)
		if err != nil || len(a) == 0 || a[0] != "STALE" {
			return a, err
		}
		if err := p.dir.Load(ctx); err != nil {
			return nil, err
		}
		if now, err := p.topic(ctx, name); err != nil || now.version != t.version {
			continue // the next iteration returns the error
		}
		if left <= 0 {
			return nil, broker.ErrRulesChanging.With("the subscriptions or rules of topic %q are being changed since %v; nothing was stored. If nobody does so now, an apply was cut short: apply its file again", name, rulesPatience)
		}
		if !sleep.For(ctx, pause) {
			return nil, fmt.Errorf("send to topic %q: nothing is stored: %w", name, ctx.Err())
		}
		left -= pause
		pause = min(2*pause, 200*time.Millisecond)
	}
}
