package broker

import (
	"context"
	"maps"
)

type actorKey struct{}

// WithActor returns a context whose calls are recorded under name: in events, deployments, resubmit jobs and as the holder of locks.
// Without an actor, the broker records the name of its connection.
func WithActor(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, actorKey{}, name)
}

// Actor returns the name given to WithActor, or "".
func Actor(ctx context.Context) string {
	name, _ := ctx.Value(actorKey{}).(string)
	return name
}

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
