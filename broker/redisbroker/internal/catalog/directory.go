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
	"parley/internal/model/validate"
)

// Directory is a client's cache of its namespace's definitions: {ns}:entities, reloaded when {ns}:version changes. Lookups
// call Redis at most once per refreshEvery, except for unknown names. If a refresh fails, the cache is still used, so that
// one dead node does not stop the queues on the others.
type Directory struct {
	conn       *conn.Client
	migration  Migration
	content    atomic.Pointer[Known]
	refreshing atomic.Bool // one goroutine refreshes while the others use the cache
	foreign    context.Context
	refuse     context.CancelCauseFunc // cancels foreign

	unvalidated sync.Map // the pairs of queue and message type that ValidatePlain has warned of

	mu      sync.Mutex // guards the fields below, and the replacement of content
	checked time.Time
	failing bool // the last refresh failed, and that was logged
	// Reads are numbered when they begin, since their replies may arrive in any order.
	looks   uint64 // the latest read that began
	taken   uint64 // the read that content came from
	doubted uint64 // the latest read that began before a change notification
}

// NewDirectory returns a directory that was not read yet.
func NewDirectory(conn *conn.Client, migration Migration) *Directory {
	d := &Directory{conn: conn, migration: migration}
	d.foreign, d.refuse = context.WithCancelCause(context.Background())
	d.content.Store(&Known{})
	return d
}

const (
	refreshEvery = 5 * time.Second
	refreshAgain = time.Second // delay after a failed refresh
)

// Load reloads the directory if its version changed. Errors: broker.ErrFormat, and those of a Redis call.
func (d *Directory) Load(ctx context.Context) error {
	d.mu.Lock()
	d.looks++
	look := d.looks
	d.mu.Unlock()
	before := d.Now() // not newer than the version that is read next
	v, err := d.conn.Redis().Get(ctx, d.conn.Keys().Key("version")).Result()
	if err != nil && !server.IsNil(err) {
		return d.conn.Fault("read the directory", err)
	}
	if err := d.accept(v); err != nil {
		return err
	}
	if now := d.Now(); v != "" && now.Version == v && now.IsRead() { // the version is empty after a flush, and after Forget
		d.mu.Lock()
		defer d.mu.Unlock()
		d.confirm(look)
		return nil
	}
	if next := d.catchUp(ctx, before, v); next != nil {
		d.install(look, next)
		return nil
	}
	all, err := d.conn.Redis().HGetAll(ctx, d.conn.Keys().Key("entities")).Result()
	if err != nil {
		return d.conn.Fault("read the directory", err)
	}
	return d.fill(look, v, all)
}

// fill parses and installs the directory that was read.
func (d *Directory) fill(look uint64, version string, all map[string]string) error {
	fresh := newKnown(version)
	if fresh.AwaitsMigration {
		if err := d.migration.Catalog(all); err != nil {
			return err
		}
	}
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
	fresh.index()
	d.install(look, fresh)
	return nil
}

// install replaces the cache atomically, unless a later read has already been installed.
func (d *Directory) install(look uint64, fresh *Known) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if look > d.taken {
		d.taken = look
		d.content.Store(fresh)
		d.confirm(look)
	}
}

// confirm marks the cache as fresh, unless a change notification came since the read began. The caller holds d.mu.
func (d *Directory) confirm(look uint64) {
	if look > d.doubted {
		d.checked = time.Now()
	}
}

// Now returns the cached definitions as an immutable snapshot, without refreshing.
func (d *Directory) Now() *Known { return d.content.Load() }

// Fresh refreshes the cache if it is older than refreshEvery. It returns broker.ErrFormat, or the Redis error if the refresh failed and nothing is cached.
// Unlike Load, it rejects a namespace that awaits a migration.
func (d *Directory) Fresh(ctx context.Context) error {
	if err := d.refresh(ctx); err != nil {
		return err
	}
	return d.RequireMigrated(ctx)
}

func (d *Directory) refresh(ctx context.Context) error {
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

// refreshed records a refresh's result, and logs when refreshes start or stop failing.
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

// seek looks up a definition in the cache, and reloads from the server on a miss.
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

// seekIn is seek for a name in one of the maps of Known.
func seekIn[T any](ctx context.Context, d *Directory, name string, mapOf func(*Known) map[string]T) (T, bool, error) {
	return seek(ctx, d, func(k *Known) (T, bool) {
		x, ok := mapOf(k)[name]
		return x, ok
	})
}

// QueueEntry returns a queue's entry. Errors: broker.ErrUnknownEntity, and those of a Redis call.
func (d *Directory) QueueEntry(ctx context.Context, name string) (QueueEntry, error) {
	e, err := d.sharedEntry(ctx, name)
	return *e, err
}

// sharedEntry is QueueEntry without the copy. It never returns nil.
func (d *Directory) sharedEntry(ctx context.Context, name string) (*QueueEntry, error) {
	if err := d.Fresh(ctx); err != nil {
		return &noQueue, err
	}
	e, ok, err := seek(ctx, d, func(k *Known) (*QueueEntry, bool) { return k.sharedQueue(name) })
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
	return seekIn(ctx, d, name, func(k *Known) map[string]broker.Service { return k.services })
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
		return "", broker.ErrUnknownConversation.With("%q is no conversation handle, which is a UUID in lower case", handle).WithHint(": parley dialog list shows those there are")
	}
	q, ok, err := seekIn(ctx, d, handle[:8], func(k *Known) map[string]string { return k.byNumber })
	if err == nil && !ok {
		err = broker.ErrUnknownConversation.With("%s is not known in namespace %q", handle, d.conn.Namespace()).WithHint(": parley dialog list shows those there are")
	}
	return q, err
}

// Forget forces a full reload at the next lookup. A new connection may lead to a server with another history, whose version is not
// comparable with the cached one.
func (d *Directory) Forget() {
	d.mu.Lock()
	defer d.mu.Unlock()
	k := *d.Now()
	k.Version = ""
	d.content.Store(&k)
	d.checked, d.doubted = time.Time{}, d.looks
}

// Stale makes the next lookup check the version on the server.
func (d *Directory) Stale() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.checked, d.doubted = time.Time{}, d.looks
}
