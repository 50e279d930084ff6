package postgres

import (
	"sync"

	"parley/internal/model/fence"
)

// scopes has the scope of each open Inbox.
type scopes struct {
	mu      sync.Mutex
	byInbox map[*Inbox]fence.Scope
	source  string // of the last connection
}

// ConfinedInbox is Inbox for a handler of one queue that sends only to targets, each a name or a prefix with *. After a restart of Redis,
// only that queue and the job queues that targets lead to wait for the database.
func (d *Database) ConfinedInbox(opt InboxOptions, queue string, targets []string) *Inbox {
	return d.openInbox(opt, fence.Scope{Queues: []string{queue}, Targets: targets})
}

func (s *scopes) add(in *Inbox, scope fence.Scope) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byInbox == nil {
		s.byInbox = map[*Inbox]fence.Scope{}
	}
	s.byInbox[in] = scope
}

func (s *scopes) remove(in *Inbox) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.byInbox, in)
}

func (s *scopes) setSource(source string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.source = source
}

// fenceRole describes d to the recovery fence. Without an inbox and an outbox it has no receipts, and holds no queue.
func (d *Database) fenceRole() *fence.Database {
	var all fence.Scope
	if d.opt.Outbox {
		if all.Targets = d.opt.OutboxQueues; len(all.Targets) == 0 {
			all.Targets = []string{"*"}
		}
	}
	d.scopes.mu.Lock()
	defer d.scopes.mu.Unlock()
	var queues, targets []string
	for _, scope := range d.scopes.byInbox {
		queues, targets = append(queues, scope.Queues...), append(targets, scope.Targets...)
	}
	return &fence.Database{Name: d.opt.Name, Source: d.scopes.source, Scope: all.Union(fence.Scope{Queues: queues, Targets: targets})}
}
