package broker

import (
	"context"
	"maps"
)

type messageIDsKey struct{}

// WithMessageIDs gives the ids of the messages that calls under ctx name by these sequence numbers. A call that finds another message at such a number
// fails with ErrUnknownMessage and leaves it alone. Numbers are reused after Redis has lost its last writes, and after a queue is deleted and
// created again. An empty id is not checked.
func WithMessageIDs(ctx context.Context, ids map[int64]string) context.Context {
	return context.WithValue(ctx, messageIDsKey{}, maps.Clone(ids))
}

// MessageIDs returns what WithMessageIDs was given, or nil. The caller must not change it.
func MessageIDs(ctx context.Context) map[int64]string {
	ids, _ := ctx.Value(messageIDsKey{}).(map[int64]string)
	return ids
}

// CheckMessageID returns an error if ctx expects another id at that sequence number of path.
func CheckMessageID(ctx context.Context, path string, seq int64, id string) error {
	expected := MessageIDs(ctx)[seq]
	if expected == "" || expected == id {
		return nil
	}
	return ErrUnknownMessage.With("number %d of %s belongs to another message than %q, and that was left alone; "+
		"numbers are reused after Redis loses writes or a queue is created again", seq, path, expected).WithHint(": find yours with parley trace")
}
