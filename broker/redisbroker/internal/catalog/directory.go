package catalog

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
	"parley/broker/validate"
)

// Directory is what a client knows of its namespace: {ns}:entities, read again when {ns}:version moved. Looking never blocks
// on Redis more often than once in refreshEvery, except for a name that is not known. What is known is used when it cannot be
// refreshed: a node that is down is no reason to stop the queues of the others.
type Directory struct {
	conn       *conn.Client
	content    atomic.Pointer[Known]
	refreshing atomic.Bool // one looks, the others use what is known
	foreign    context.Context
	refuse     context.CancelCauseFunc // ends foreign

	unvalidated sync.Map // the pairs of queue and message type that ValidatePlain has warned of

	mu      sync.Mutex // guards everything below, and that content is replaced
	checked time.Time
	failing bool // the last refresh failed, and it was said
	// Looks are numbered as they begin, since their answers come in any order.
	looks   uint64 // the last that began
	taken   uint64 // the one that content is from
	doubted uint64 // the last that began before a change was heard of
}

// NewDirectory returns a directory that was not read yet.
func NewDirectory(conn *conn.Client) *Directory {
	d := &Directory{conn: conn}
	d.foreign, d.refuse = context.WithCancelCause(context.Background())
	d.content.Store(&Known{})
	return d
}

const (
	refreshEvery = 5 * time.Second
	refreshAgain = time.Second // after one that failed
)

// Load reads the directory when its version moved. Errors: broker.ErrFormat, those of a look at the server.
func (d *Directory) Load(ctx context.Context) error {
	d.mu.Lock()
	d.looks++
	look := d.looks
	d.mu.Unlock()
	v, err := d.conn.Redis().Get(ctx, d.conn.Keys().Key("version")).Result()
	if err != nil && !server.IsNil(err) {
		return d.conn.Fault("read the directory", err)
	}
	if err := d.accept(v); err != nil {
		return err
	}
	if now := d.Now(); v != "" && now.Version == v && now.IsRead() { // after a flush there is none, as after forget
		d.mu.Lock()
		defer d.mu.Unlock()
		d.confirm(look)
		return nil
	}
	all, err := d.conn.Redis().HGetAll(ctx, d.conn.Keys().Key("entities")).Result()
	if err != nil {
		return d.conn.Fault("read the directory", err)
	}
	return d.fill(look, v, all)
}

// fill takes over a directory that was read, all or nothing of it; nothing when a later look was quicker.
func (d *Directory) fill(look uint64, version string, all map[string]string) error {
	fresh := newKnown(version)
	for k, v := range all {
		err := fresh.add(k, []byte(v))
		if err == nil {
			continue
		}
		_, name, _ := strings.Cut(k, "/")
		if errors.Is(err, validate.ErrNoXMLSchema) {
			return broker.ErrNotAvailable.With("message type %q is valid_xml: %v; use the released build", name, err)
		}
		return broker.ErrCorrupt.With("the directory entry %q: %v", k, err)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if look > d.taken {
		d.taken = look
		d.content.Store(fresh)
		d.confirm(look)
	}
	return nil
}

// confirm notes that what is known is fresh, unless a change was heard of since the look began; d.mu is held.
func (d *Directory) confirm(look uint64) {
	if look > d.doubted {
		d.checked = time.Now()
	}
}

// Now returns what is known, whatever comes next.
func (d *Directory) Now() *Known { return d.content.Load() }

// Fresh makes sure that what is known is not older than refreshEvery, or cannot be refreshed. Errors: broker.ErrFormat; those of a look at the server when
// nothing is known.
func (d *Directory) Fresh(ctx context.Context) error {
	if err := context.Cause(d.foreign); err != nil {
		return err
	}
	d.mu.Lock()
	old := time.Since(d.checked) > refreshEvery
	d.mu.Unlock()
	switch {
	case !old:
		return nil
	case !d.Now().IsRead():
		return d.Load(ctx)
	case !d.refreshing.CompareAndSwap(false, true):
		return nil
	}
	defer d.refreshing.Store(false)
	bounded, cancel := context.WithTimeout(ctx, server.LookTimeout)
	defer cancel()
	err := d.Load(bounded)
	if errors.Is(err, broker.ErrFormat) {
		return err
	}
	// The caller may have given up. A socket can time out at its deadline just before its context ends.
	if deadline, ok := ctx.Deadline(); ctx.Err() == nil && (!ok || time.Now().Before(deadline)) {
		d.refreshed(err)
	}
	return nil
}

// refreshed notes how a refresh ended, and says when that changed.
func (d *Directory) refreshed(err error) {
	d.mu.Lock()
	was := d.failing
	if d.failing = err != nil; err != nil {
		d.checked = time.Now().Add(refreshAgain - refreshEvery)
	}
	d.mu.Unlock()
	switch {
	case err != nil && !was:
		d.conn.Log("the definitions of the namespace cannot be refreshed; those that are known are used", "error", err)
	case err == nil && was:
		d.conn.Log("the definitions of the namespace can be refreshed again")
	}
}

// seek finds what is known under a name; one that is not known is looked for on the server.
func seek[T any](ctx context.Context, d *Directory, find func(*Known) (T, bool)) (x T, ok bool, err error) {
	for try := 0; ; try++ {
		if x, ok = find(d.Now()); ok || try == 1 {
			return x, ok, nil
		}
		if err := d.Load(ctx); err != nil {
			return x, false, err
		}
	}
}

// QueueEntry returns a queue's entry. Errors: broker.ErrUnknownEntity, those of a look at the server.
func (d *Directory) QueueEntry(ctx context.Context, name string) (QueueEntry, error) {
	if err := d.Fresh(ctx); err != nil {
		return QueueEntry{}, err
	}
	e, ok, err := seek(ctx, d, func(k *Known) (QueueEntry, bool) { return k.Queue(name) })
	if err == nil && !ok {
		err = d.NotFound(broker.ErrUnknownEntity, broker.KindQueue, name)
	}
	return e, err
}

// Service returns a service.
func (d *Directory) Service(ctx context.Context, name string) (broker.Service, bool, error) {
	if err := d.Fresh(ctx); err != nil {
		return broker.Service{}, false, err
	}
	return seek(ctx, d, func(k *Known) (broker.Service, bool) { return k.service(name) })
}

// QueueNames reads the names of all queues, sorted.
func (d *Directory) QueueNames(ctx context.Context) ([]string, error) {
	if err := d.Load(ctx); err != nil {
		return nil, err
	}
	return d.Now().QueueNames(), nil
}

// QueueOfHandle returns the queue a conversation handle belongs to: its first 8 digits are the queue's number.
func (d *Directory) QueueOfHandle(ctx context.Context, handle string) (string, error) {
	if handle == "" {
		return "", broker.ErrHandleMissing
	}
	if !record.IsHandle(handle) {
		return "", broker.ErrUnknownConversation.With("%q is no conversation handle, which is a UUID", handle).WithHint(": parley dialog list shows those there are")
	}
	q, ok, err := seek(ctx, d, func(k *Known) (string, bool) { return k.queueNumbered(handle[:8]) })
	if err == nil && !ok {
		err = broker.ErrUnknownConversation.With("%s is not known in namespace %q", handle, d.conn.Namespace()).WithHint(": parley dialog list shows those there are")
	}
	return q, err
}

// Forget makes the next look read all of it again: behind a new connection there may be a server with another history, whose version
// says nothing about what is known here.
func (d *Directory) Forget() {
	d.mu.Lock()
	defer d.mu.Unlock()
	k := *d.Now()
	k.Version = ""
	d.content.Store(&k)
	d.checked, d.doubted = time.Time{}, d.looks
}

// Stale makes the next look ask the server.
func (d *Directory) Stale() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.checked, d.doubted = time.Time{}, d.looks
}
