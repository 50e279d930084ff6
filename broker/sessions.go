package broker

import (
	"context"
	"time"
)

// Sessions gives access to the sessions of a queue and to the state that handlers keep for them (SS-8).
type Sessions interface {
	// Sessions returns all sessions of queue that have messages or state, sorted by id (SS-9). It scans the whole queue, in short steps that do not
	// block other clients.
	Sessions(ctx context.Context, queue string) ([]SessionInfo, error)
	// SessionState returns the state of a session, key → value; it is empty when there is none.
	SessionState(ctx context.Context, queue, session string) (GroupState, error)
	// SetSessionState atomically updates keys of a session's state; a nil value deletes the key. It returns ErrGroupLocked if a reader holds the session,
	// and ErrMessageSize if the keys and values together exceed the queue's message size limit.
	SetSessionState(ctx context.Context, queue, session string, change GroupState) error
}

// SessionInfo is one session of a queue.
type SessionInfo struct {
	ID        string
	Ready     int64     // messages that wait
	Locked    int64     // in units of work
	Retrying  int64     // in backoff
	Deferred  int64     // deferred
	Oldest    time.Time // when the oldest of these was enqueued; zero: there are none
	StateKeys int       // number of keys in its state
}
