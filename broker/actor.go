package broker

import "context"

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
