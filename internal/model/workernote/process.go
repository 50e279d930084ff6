package workernote

import (
	"context"
	"crypto/rand"
)

type processKey struct{}

var thisProcess = rand.Text()

// ForProcess marks the receives under ctx, and the readers opened under it, as those of a worker process. The broker gives a process
// only a few suspects of a crash at a time. An empty name marks nothing.
func ForProcess(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, processKey{}, name)
}

// ForThisProcess is ForProcess for handlers that run in the calling program.
func ForThisProcess(ctx context.Context) context.Context { return ForProcess(ctx, thisProcess) }

// Process returns the name that ForProcess was given, or "".
func Process(ctx context.Context) string {
	name, _ := ctx.Value(processKey{}).(string)
	return name
}
