package remote

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model/caller"
	"parley/internal/model/consume"
)

// releaseTimeout bounds the release of messages whose receiver has gone.
const releaseTimeout = 10 * time.Second

// Receive passes the messages to a callback, so that it learns if they cannot be delivered. Then it releases them.
func (l local) Receive(ctx context.Context, req api.ReceiveRequest, deliver func([]api.Message) error) error {
	messages, err := l.Layer.Receive(ctx, req)
	if len(messages) == 0 {
		return err
	}
	if err = cmp.Or(err, ctx.Err()); err == nil {
		err = deliver(messages)
	}
	if err != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseTimeout)
		defer cancel()
		_, _ = l.SettleAll(ctx, req.Path, consume.LockTokens(messages), api.Settlement{Action: api.ActionRelease}) // or else their locks expire
	}
	return err
}

// SettleAll settles deliveries alike, and returns an error or nil for each.
func (l local) SettleAll(ctx context.Context, path string, lockTokens []string, s api.Settlement) ([]error, error) {
	if err := l.AuthorizeSettlement(ctx, path, s.Action); err != nil {
		return nil, err
	}
	requests := make([]api.SettleRequest, len(lockTokens))
	for i, token := range lockTokens {
		requests[i] = api.SettleRequest{Path: path, LockToken: token, Settlement: s}
	}
	_, failures := l.SettleMany(ctx, requests)
	return failures, nil
}

// EachSession streams its result, since a queue may have more sessions than one frame takes.
func (l local) EachSession(ctx context.Context, queue string, yield func(api.Session) bool) error {
	all, err := l.Sessions(ctx, queue)
	slices.Values(all)(yield)
	return err
}

// EachEndpoint yields the endpoints as they are read, unless the filter asks for an order.
func (l local) EachEndpoint(ctx context.Context, filter api.EndpointFilter, yield func(api.Endpoint) bool) error {
	if !filter.IsSearch() {
		return l.Layer.EachEndpoint(ctx, filter.Queue, filter.State, yield)
	}
	found, _, err := l.FindEndpoints(ctx, filter, "", math.MaxInt)
	slices.Values(found)(yield)
	return err
}

func (l local) ClearSessionState(ctx context.Context, queue, session string, keys []string) (api.SessionStateChanged, error) {
	return l.Layer.ClearSessionState(ctx, queue, session, keys...)
}

// maxDialogMessages bounds the pending messages of each side, as in the HTTP API.
const maxDialogMessages = 100

// Dialog leaves out the bodies, as the HTTP API does. With isScoped, a missing far side may be one that the caller must not see.
func (l local) Dialog(ctx context.Context, handle string, maxMessages int) (_ api.Dialog, isScoped bool, _ error) {
	dialog, err := l.Layer.Dialog(ctx, handle, min(max(maxMessages, 0), maxDialogMessages))
	for i := range dialog.Sides {
		for _, pending := range [][]broker.Message{dialog.Sides[i].Messages, dialog.Sides[i].Transit} {
			for k := range pending {
				pending[k].Body = nil
			}
		}
	}
	return dialog, !caller.Principal(ctx).Unscoped(), err
}
