// Package caller carries in a context who makes a request, and in which trace.
package caller

import (
	"context"

	"parley/api"
)

type principalKey struct{}

// WithPrincipal returns a context whose use cases are limited to p.
func WithPrincipal(ctx context.Context, p api.Principal) context.Context {
	return context.WithValue(ctx, principalKey{}, p)
}

// Principal returns the principal of ctx. A context without one has full access, because its program holds the Redis credentials.
func Principal(ctx context.Context) api.Principal {
	if p, ok := ctx.Value(principalKey{}).(api.Principal); ok {
		return p
	}
	return api.Principal{Role: api.RoleManage}
}
