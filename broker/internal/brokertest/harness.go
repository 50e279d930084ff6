package brokertest

import (
	"context"
	"testing"
	"time"

	"parley/internal/model"
)

// Broker is what the suite calls of one client of one namespace.
type Broker interface {
	model.Sender
	model.Readers
	model.Waker
	model.Maintainer
	model.Peeker
	model.Dialogs
	model.Retainer
	operations
	model.Deployments
	// Sweep returns those of queues that have deliverable work.
	Sweep(ctx context.Context, queues []string) ([]string, error)
	// Snapshot returns the complete stored state of queue. Nothing else runs meanwhile.
	Snapshot(ctx context.Context, queue string) (model.Snapshot, error)
}

// New makes an empty namespace and opens clients on it; they close when t ends. It may be called many times in one test.
type New func(t testing.TB) Harness

// Harness is one broker under test with the faults a test may inject. Its functions fail t rather than return errors.
// Funcs marked optional may be nil; then the tests that need them are left out, and the name of the run says so.
type Harness struct {
	// Broker is the client that the faults below act on.
	Broker Broker
	// Peer is a second client of the same namespace, as if in another host. No fault acts on it.
	Peer Broker

	// Advance moves the clock that every script reads by d, back when d is below 0. The clock stands still otherwise, and it
	// starts at a whole second.
	Advance func(d time.Duration)

	// LoseReply, LoseCall and HoldCall inject faults into Broker's calls of scripts that may write. Their argument skip is how many such
	// calls pass untouched first.

	// LoseReply lets n calls execute but drops their replies: the client sees a broken connection.
	LoseReply func(skip, n int)
	// LoseCall drops n calls before they reach the store.
	LoseCall func(skip, n int)
	// HoldCall intercepts one call: the client sees a broken connection at once. deliver then executes the call and waits
	// for it, or returns false if no call was intercepted.
	HoldCall func(skip int) (deliver func() bool)
	// Calm cancels the pending faults of the three above, and reports whether none of them had happened yet.
	Calm func() (untouched bool)

	// Hints with alone true limits Broker's maintenance to work that was notified as due, as between a host's full scans; with false, the
	// scans resume. It returns once the client has received all notifications.
	Hints func(alone bool)

	// LoseEntry deletes the stored record of the waiting or held message ref behind the broker's back, as a foreign XDEL
	// or a trimmed stream does.
	LoseEntry func(queue, ref string)
	// Acknowledge removes the message ref from the pending list behind the broker's back, as a foreign XACK does.
	Acknowledge func(queue, ref string)
	// Spoil adds a record to queue that Parley did not write.
	Spoil func(queue string, fields map[string]string)
	// Write adds an entry to a stream of queue as another program would; the names are those of docs/internals/redis.md.
	Write func(queue, stream, id string, fields ...string) error
	// SetCounter makes a counter of queue wrong.
	SetCounter func(queue, name string, n int)
	// LoseGroup destroys the consumer group of queue's lane 5, as XGROUP DESTROY does.
	LoseGroup func(queue string)
	// Real says that the store is a server of its own, which can do some things the embedded one cannot.
	Real bool
	// Flush deletes everything in the namespace's store, as FLUSHALL does.
	Flush func()
	// Usage is how many records of the namespace the store has and, if it can tell, how many bytes they take.
	Usage func() (records int, bytes int64)
	// Full makes the store reject writes for lack of memory until Full(false). Optional: the embedded store has no limit.
	Full func(full bool)
	// StarvePool opens a client whose connection pool has n connections only. Optional.
	StarvePool func(n int) Broker
}
