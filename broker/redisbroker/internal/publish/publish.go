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
	"parley/broker/redisbroker/internal/server"
)

// Publisher shares out messages of topics.
type Publisher struct {
	conn *conn.Client
	dir  *catalog.Directory

	mu     sync.Mutex // guards everything below
	known  *catalog.Known
	fresh  map[string]bool // topics that were compared with known
	topics map[string]*topic
}

// New returns one for the topics that dir knows.
func New(conn *conn.Client, dir *catalog.Directory) *Publisher {
	return &Publisher{conn: conn, dir: dir, topics: map[string]*topic{}}
}

// What one call of the script stores at most, so that it holds the server for less than 50 ms. What a send has more waits at the topic first, and is shared out
// in several calls.
const (
	MaxCopies     = 2000
	MaxCopyBytes  = 8 << 20
	rulesPatience = 5 * time.Second // how long a change of rules may take before a send is refused
)

// Batch is messages that are sent to a topic now, and what it costs to store them: how many copies, and how many bytes these have.
type Batch struct {
	Messages      []*Message
	Copies, Bytes int
	NeedsNumber   bool // a rule reads their sequence numbers, so they have to be stored at the topic first
}

// Accept judges messages that are sent to a topic at that time.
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

// Send stores messages in the subscriptions of a topic, all or none, and returns the number of the first. counter is that of the call, by which a repeat is
// recognised; maybe is as for conn.Known. Messages that wait at the topic are fanned out first; if they are many or blocked, these wait behind them.
func (p *Publisher) Send(ctx context.Context, maybe *bool, name string, counter int64, msgs []*Message) ([]string, error) {
	key := p.conn.Keys().Prefix(name) + "meta"
	send := func(caughtUp int64) ([]string, error) {
		return p.store(ctx, name, func(t *topic) ([]string, error) {
			c := t.newCall()
			c.parts = make([]any, 0, 3*len(msgs)+9) // enough when all are alike
			for _, m := range msgs {
				c.add(t.whole(m))
			}
			v, err := p.conn.Known(ctx, maybe, "publish", key, c.arguments(p.conn.Now(), p.conn.Producer(), counter, caughtUp))
			return conn.ToStrings(v), err
		})
	}
	a, err := send(0)
	if err != nil || a[0] != "BEHIND" {
		return a, err
	}
	if _, done, err := p.fanOut(ctx, name, a[1], catchUpPages); done && err == nil {
		return send(record.Int(a[1]))
	}
	v, err := p.conn.Known(ctx, maybe, "append", key, p.appendArguments(counter, msgs))
	return conn.ToStrings(v), err
}

// appendArguments have the script append store msgs at the topic itself. With times it counts their sizes itself.
func (p *Publisher) appendArguments(counter int64, msgs []*Message) []any {
	args := []any{p.conn.Now(), p.conn.Producer(), counter, len(msgs), 0, "t"}
	for _, m := range msgs {
		f := new(topic).form(m, &m.Outgoing, "")
		args = append(args, f.owner, f.rest, m.storedBytes(), f.ttl, "", "")
	}
	return args
}

// store repeats a call with the rules as they are now while the server answers that they have changed.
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
			continue // the error shows again
		}
		if left <= 0 {
			return nil, broker.ErrRulesChanging.With("the subscriptions or rules of topic %q are being changed since %v; nothing was stored. If nobody does so now, an apply was cut short: apply its file again", name, rulesPatience)
		}
		if server.PauseFor(ctx, pause); ctx.Err() != nil {
			return nil, fmt.Errorf("send to topic %q: nothing is stored: %w", name, ctx.Err())
		}
		left -= pause
		pause = min(2*pause, 200*time.Millisecond)
	}
}
