// Package authorized is the one layer of use cases that the HTTP API, the console and the command line call.
//
// It is package admin, which checks its caller, plus the use cases of package client, which does not. Every method takes the principal and
// the trace from its context, so a front end needs no check of its own.
package authorized

import (
	"context"

	"parley/admin"
	"parley/api"
	"parley/client"
	"parley/internal/model/caller"
)

// Layer operates one namespace. It is safe for concurrent use.
type Layer struct {
	*admin.Admin
	client *client.Client
}

// New returns the use cases of a and of its client.
func New(a *admin.Admin) *Layer { return &Layer{a, a.Client()} }

func check(ctx context.Context, need api.Permission, path string) error {
	return caller.Principal(ctx).Check(need, path)
}
