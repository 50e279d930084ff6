// Package dialogarchive has what the Redis broker and PostgreSQL share about the archive of ended conversations: its rows and queries.
package dialogarchive

import (
	"context"
	"time"
)

// Conversation is one side of an ended conversation.
type Conversation struct {
	Handle   string
	Ended    time.Time
	Outcome  string
	Service  []byte
	Endpoint []byte // only the Redis broker can decode it
	Error    []byte // the body of the Error that it sent or received
}

// Summary is a decoded Conversation.
type Summary struct {
	Handle, ID, Outcome           string
	Service, FarService, Contract string
	Created, Ended                time.Time
	ErrorCode                     int
	ErrorDescription              string
}

// Message is a retained message, as Redis stores it.
type Message struct {
	Handle       string
	Key          [16]byte // the same if its conversation ends again after a failover
	Position     string   // orders the messages of a conversation
	Status       int
	Header, Body []byte
}

// Query selects conversations of one queue, newest first. A zero condition selects all.
type Query struct {
	Queue, Service string
	Since, Until   time.Time
	UntilHandle    string // also selects those that ended at Until, and have a smaller handle
	Limit          int
}

// PageBytes ends a page of messages with the one that reaches it.
const PageBytes = 4 << 20

// Store is the archive in one database.
type Store interface {
	// Check returns broker.ErrDatabaseSchema if the database lacks the tables.
	Check(ctx context.Context) error
	// Save commits all or nothing. It skips the messages that it already has.
	Save(ctx context.Context, queue string, conversations []Conversation, messages []Message) error
	// Confirm reports whether it still has everything from an earlier Save. If not, it may have saved some of the messages again.
	Confirm(ctx context.Context, queue string, conversations []Conversation, messages []Message) (bool, error)
	// Find returns nil if the conversation is not there.
	Find(ctx context.Context, queue, handle string) (*Conversation, error)
	// Scan returns the conversations that q selects.
	Scan(ctx context.Context, q Query) ([]Conversation, error)
	// Forget erases a conversation, whether it was saved or not. No later Save brings it back, and Confirm takes it for stored.
	Forget(ctx context.Context, queue, handle string) error
	// Messages returns the page that follows a position.
	Messages(ctx context.Context, queue, handle, after string, limit int) ([]Message, error)
}
