package httpapi

import (
	"context"
	"errors"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"parley/admin"
	"parley/broker"
	"parley/internal/model/caller"
	"parley/internal/server/remote"
)

// commandRoutes serve parley --remote. They are private, so the OpenAPI document leaves them out. Each use case checks the principal itself.
func (h *Handler) commandRoutes() {
	noCache := func() string { return "" }
	for _, op := range remote.Local(h.admin, noCache).Handlers() {
		rt := &route{
			id: op.Name, method: http.MethodPost, path: op.Path(), scope: scopeToken, waits: true, uploader: op.Uploader,
			format: formatMessages, rawBody: map[string]*huma.Schema{remote.MediaType: binarySchema},
			parameters: []*huma.Param{{Name: remote.MessageIDsHeader, In: "header"}},
		}
		h.mount(rt.method+" "+rt.path, rt, func(c *call) { c.runCommand(&op) })
	}
}

func (c *call) runCommand(op *remote.Handler) {
	request := remote.Request{Handler: *op, Conceal: c.conceal}
	if err := request.Decode(c.body, int(c.h.options.Limits.MaxBody)); err != nil {
		c.fail(err)
		return
	}
	ctx, err := remote.WithMessageIDs(c.ctx, c.r.Header)
	if err != nil {
		c.fail(err)
		return
	}
	ctx, cancel := context.WithCancel(caller.WithTrace(ctx, traceOf(c.r.Header)))
	defer cancel()
	if op.Pauses || op.Follows {
		defer context.AfterFunc(c.h.draining, cancel)()
	}
	if op.Finishes {
		ctx = context.WithoutCancel(ctx)
	}
	c.setStreamHeaders()
	c.Header().Set("Content-Type", remote.MediaType)
	stream := &eventStream{call: c, end: cancel, keepAlive: remote.KeepAlive}
	defer stream.close()
	stream.write(remote.KeepAlive)
	request.Write = func(frame []byte) bool { return stream.write(string(frame)) }

	answer, err := request.Run(ctx)
	if isOwnJob := c.principal.JobOwner() != ""; err == nil && op.Recorded && !isOwnJob && !request.IsDryRun() {
		c.recordAs(request.Subject())
	}
	if wasDropped := op.Follows && ctx.Err() != nil; !wasDropped { // its caller reconnects, and then learns of a revoked token too
		answer()
	}
}

// conceal returns as much of an error as problem would show to this caller.
func (c *call) conceal(err error) error {
	if cause := context.Cause(c.ctx); errors.Is(cause, broker.ErrUnauthenticated) || cause == admin.ErrTokenNarrowed {
		return cause
	}
	if err == context.Canceled && c.h.draining.Err() != nil { // one that wraps it says more, such as how to resume
		return broker.ErrUnreachable.With("the host is shutting down; run the command again")
	}
	if c.isTrusted() {
		return err
	}
	shown := broker.Error{Reason: "Failed", Exit: broker.ExitFailed}
	if known, ok := errors.AsType[*broker.Error](err); ok {
		shown = *known
	}
	described := c.describe(err)
	if described.Hint != "" { // whoever may see the hint may see the whole error
		return err
	}
	shown.Text, shown.Hint = described.Detail, ""
	return &shown
}
