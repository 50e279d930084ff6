package archive

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/dialogarchive"
)

const (
	maintainEvery = 2 * time.Second
	callsPerQueue = 100 // in one pass of maintenance, so that a large archive does not delay the others
)

// Archive has the archives of all queues. It is a maintain.NamespaceTask.
type Archive struct {
	conn     *conn.Client
	dir      *catalog.Directory
	nextPass atomic.Int64 // Unix milliseconds
}

// New returns an Archive whose maintenance is due.
func New(conn *conn.Client, dir *catalog.Directory) *Archive { return &Archive{conn: conn, dir: dir} }

func (a *Archive) key(queue, name string) string { return a.conn.Keys().Prefix(queue) + name }

// Queues returns the queues of the cached catalog that have an archive.
func (a *Archive) Queues() (queues []broker.QueueSettings) {
	known := a.dir.Now()
	for _, name := range known.QueueNames() {
		if e, _ := known.Queue(name); e.Settings.Archive {
			queues = append(queues, e.Settings)
		}
	}
	return queues
}

// Due implements maintain.NamespaceTask.
func (a *Archive) Due() bool { return time.Now().UnixMilli() >= a.nextPass.Load() }

// Run implements maintain.NamespaceTask. A queue that fails does not stop the others.
func (a *Archive) Run(ctx context.Context) (failed error) {
	a.nextPass.Store(time.Now().Add(maintainEvery).UnixMilli())
	for _, q := range a.Queues() {
		failed = cmp.Or(failed, a.maintain(ctx, q.Name))
	}
	return failed
}

func (a *Archive) maintain(ctx context.Context, queue string) error {
	for range callsPerQueue {
		if err := a.dir.Fresh(ctx); err != nil { // outdated settings could delete what is now to be kept
			return err
		}
		e, _ := a.dir.Now().Queue(queue)
		retention, database := e.Settings.ArchiveRetention.Milliseconds(), record.Escape(e.Settings.ArchiveDatabase)
		reply, err := a.conn.Repeat(ctx, "archive_due", a.key(queue, "meta"), a.conn.Now(), retention, database)
		if err != nil || reply != "MORE" {
			return a.conn.Fault("maintain the archive of "+queue, err)
		}
	}
	a.nextPass.Store(0)
	return nil
}

// MovePage saves the oldest conversations that are due in store, and then deletes them from Redis. host is any name that is unique to the caller.
func (a *Archive) MovePage(ctx context.Context, store dialogarchive.Store, q *broker.QueueSettings, host string) (hasMore bool, err error) {
	move := func(args ...any) ([]string, error) {
		return a.conn.RepeatStrings(ctx, "archive_move", a.key(q.Name, "meta"), append([]any{a.conn.Now(), q.ArchiveRetention.Milliseconds(), host}, args...)...)
	}
	listed, err := move()
	if err != nil || len(listed) == 1 {
		return err == nil && listed[0] == "MORE", err
	}
	var conversations []dialogarchive.Conversation
	var spans []span
	var members, entries []any
	for item := range slices.Chunk(listed[1:], 4) {
		_, handle, _ := strings.Cut(item[0], " ")
		c := parseEnding(handle, item[1], item[2])
		conversations, entries = append(conversations, c), append(entries, item[0])
		for member := range strings.FieldsFuncSeq(item[3], func(r rune) bool { return r == ',' }) {
			spans, members = append(spans, parseSpan(&c, member)), append(members, member)
		}
	}
	messages, err := a.readSpans(ctx, q.Name, spans...)
	if err == nil {
		err = store.Save(ctx, q.Name, conversations, messages)
	}
	if err != nil {
		return false, err
	}
	deleted, err := move(slices.Concat([]any{len(members)}, members, entries)...)
	return err == nil && (listed[0] == "MORE" || deleted[0] == "MORE"), err
}
