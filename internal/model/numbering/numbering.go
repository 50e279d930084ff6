// Package numbering lets a use case delete a message only if Redis has lost none of the caller's earlier writes.
package numbering

import "context"

type key struct{}

// Require makes the removal of a message under ctx fail with broker.ErrQueueInUse, unless its queue still has this broker.PurgePlan.Numbering.
func Require(ctx context.Context, numbering string) context.Context {
	return context.WithValue(ctx, key{}, numbering)
}

// Required returns what Require was given, or "".
func Required(ctx context.Context) string {
	numbering, _ := ctx.Value(key{}).(string)
	return numbering
}
