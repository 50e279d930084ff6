package audit

import (
	"context"
	"fmt"
	"hash/fnv"
	"slices"
	"strings"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
	"parley/internal/model"
	"parley/internal/system/sleep"
)

// Auditor compares what is stored with the invariants, and repairs what can be repaired.
type Auditor struct {
	conn  *conn.Client
	dir   *catalog.Directory
	store *Store
}

// NewAuditor returns an Auditor that reads through store.
func NewAuditor(conn *conn.Client, dir *catalog.Directory, store *Store) *Auditor {
	return &Auditor{conn: conn, dir: dir, store: store}
}

const (
	// AuditLooks is how often audit reads a changing queue before it reports that the queue could not be compared.
	AuditLooks = 5
	// auditPause is how long audit waits before rereading a queue that changed; it doubles each time.
	auditPause = 20 * time.Millisecond
	// repairRounds bounds how often a queue is repaired and audited again: one repair may uncover the next.
	repairRounds = 20
)

// Audit is the part of redisbroker.Broker.Audit, and with repair of Broker.Repair, that is about messages. It reads a queue in bounded steps,
// and reports a difference only if it sees it twice while the queue's change counter stays the same.
func (au *Auditor) Audit(ctx context.Context, queues []string, repair bool) (broker.AuditReport, error) {
	a := &auditor{auditor: au, conversations: map[uint64]struct{}{}}
	prefix := au.conn.Keys().Queues()
	if len(queues) == 1 {
		prefix = au.conn.Keys().Prefix(queues[0])
	}
	if len(queues) == 0 {
		var err error
		if queues, err = au.dir.QueueNames(ctx); err != nil {
			return a.rep, err
		}
		if len(queues) == 0 {
			return a.rep, broker.ErrUnknownEntity.With("namespace %q has no entities: nothing can be compared", au.conn.Keys()).WithHint("; check --namespace, or apply a file first")
		}
	}
	for _, q := range queues {
		if _, err := au.dir.QueueEntry(ctx, q); err != nil {
			return a.rep, err
		}
	}
	var err error
	if a.names, err = au.store.scanNames(ctx, prefix); err != nil {
		return a.rep, err
	}
	for _, q := range queues {
		if err := a.queue(ctx, q, repair); err != nil {
			return a.rep, err
		}
	}
	a.rep.Conversations = int64(len(a.conversations))
	return a.rep, nil
}

// auditor is one audit of some queues.
type auditor struct {
	auditor       *Auditor
	names         map[string]*keyNames
	rep           broker.AuditReport
	conversations map[uint64]struct{} // hashes of what both sides of a conversation have in common
}

// queue audits a queue and its sub-queues.
func (a *auditor) queue(ctx context.Context, queue string, repair bool) error {
	a.rep.Queues++
	if err := a.auditor.eachPage(ctx, "counter_audit", queue, repair, a.report); err != nil { // first, since it decides which entries are messages
		return err
	}
	p := a.auditor.conn.Keys().Prefix(queue)
	for _, e := range []struct{ path, prefix string }{
		{queue, p},
		{broker.FormatDeadLetterPath(queue), p + "d:"},
		{broker.FormatTransferDeadLetterPath(queue), p + "t:"},
	} {
		rounds := 1
		if repair {
			rounds = repairRounds
		}
		if err := a.entity(ctx, e.path, e.prefix, rounds); err != nil {
			return err
		}
	}
	if err := a.auditor.eachPage(ctx, "expelled_audit", queue, repair, a.report); err != nil {
		return err
	}
	return a.jobs(ctx, queue, repair)
}

// entity audits one entity until it is known to be consistent, inconsistent or still changing. It repairs it in all rounds but the last.
func (a *auditor) entity(ctx context.Context, path, prefix string, rounds int) error {
	for round := 1; ; round++ {
		l, settled, err := a.settle(ctx, path, prefix)
		if err != nil {
			return err
		}

		n := 0
		if settled && round < rounds {
			if n, err = a.auditor.mend(ctx, prefix, l); err != nil {
				return err
			}
		}
		if n == 0 { // also if there is no finding, or none that can be fixed automatically
			a.count(path, l, settled)
			return nil
		}
		if n > 0 {
			for _, f := range l.found {
				a.rep.Repaired = append(a.rep.Repaired, f.Difference)
			}
		}
		a.names = nil // the repair changed the set of keys
	}
}

// count adds the last read of an entity to the report.
func (a *auditor) count(path string, l *look, settled bool) {
	if !settled {
		a.rep.Unsettled = append(a.rep.Unsettled, path)
		return
	}
	a.rep.Messages += l.messages
	for h := range l.r.cv {
		if len(h) < 16 {
			continue
		}
		f := fnv.New64a()
		_, _ = f.Write([]byte(h[9:14] + h[15:])) // the handle without its queue number and role digit, so both sides hash alike
		a.conversations[f.Sum64()] = struct{}{}
	}
	for _, f := range l.found {
		a.rep.Differences = append(a.rep.Differences, f.Difference)
	}
}

// settle rereads an entity until two reads agree, or one finds no difference.
func (a *auditor) settle(ctx context.Context, path, prefix string) (last *look, settled bool, err error) {
	var before []finding
	pause := auditPause
	for i := range AuditLooks {
		names := a.names
		if i > 0 || names == nil {
			if names, err = a.auditor.store.scanNames(ctx, prefix); err != nil {
				return nil, false, err
			}
		}
		l, err := a.auditor.look(ctx, path, prefix, names[prefix])
		if err != nil {
			return nil, false, err
		}
		switch {
		case l.moved:
			sleep.For(ctx, pause)
			pause *= 2
			continue
		case len(l.found) == 0:
			return l, true, nil
		}
		if same := sameFindings(before, l.found); len(same) > 0 {
			l.found = same
			return l, true, nil
		}
		before = l.found
	}
	return nil, false, ctx.Err()
}

func sameFindings(a, b []finding) []finding {
	return slices.DeleteFunc(slices.Clone(b), func(x finding) bool {
		return !slices.ContainsFunc(a, func(y finding) bool { return x.Difference == y.Difference })
	})
}

// look is the result of one read of an entity.
type look struct {
	r        *raw
	chg      string // the change counter during the read
	moved    bool   // the entity changed during the read, so the findings are void
	messages int64
	found    []finding
}

// look reads an entity once and checks it.
func (au *Auditor) look(ctx context.Context, path, prefix string, names *keyNames) (*look, error) {
	r, err := au.store.readRaw(ctx, prefix, names)
	if err != nil {
		return nil, err
	}
	l := &look{r: r, chg: r.meta["chg"]}
	c := newCheck(path, r)
	if len(r.meta) == 0 {
		l.found = c.nothing()
		return l, nil
	}
	p := au.store.newPlacer(r, func(m *model.StoredMessage, _ rowOrder) { c.rules.Row(m) })
	p.moved = func(chg string) bool {
		l.moved = l.moved || chg != l.chg
		return l.moved
	}
	if err := p.walk(ctx); err != nil {
		return nil, err
	}
	if err := au.lookAround(ctx, c); err != nil {
		return nil, err
	}
	chg, err := au.conn.Redis().HGet(ctx, prefix+"meta", "chg").Result()
	if err != nil && !server.IsNil(err) {
		return nil, au.conn.Fault("audit", err)
	}
	if l.moved = l.moved || chg != l.chg; !l.moved {
		l.messages = c.rules.Messages()
		l.found = c.end(p)
	}
	return l, nil
}

// mend fixes the findings of l and returns the number of fixes, or -1 if the entity has changed since.
func (au *Auditor) mend(ctx context.Context, prefix string, l *look) (int, error) {
	fixes := fixesOf(l.found)
	if len(fixes) == 0 {
		return 0, nil
	}
	args := []any{au.conn.Now(), l.chg, len(fixes)}
	for _, f := range fixes {
		args = append(args, f.kind, f.a, f.b)
	}
	a, err := au.conn.RepeatStrings(ctx, "repair", prefix+"meta", args...)
	if err != nil {
		return 0, err
	}
	switch {
	case len(a) == 1 && (a[0] == "MOVED" || a[0] == "NOENT"):
		return -1, nil
	case len(a) == 2 && a[0] == "REPAIRED":
		return int(record.Int(a[1])), nil
	}
	return 0, fmt.Errorf("repair of %s: unexpected answer %q", au.conn.Keys().QueueOf(prefix), strings.Join(a, " "))
}
