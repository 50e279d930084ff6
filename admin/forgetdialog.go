package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"parley/api"
	"parley/broker"
	"parley/internal/text/english"
)

// ForgetDialog erases both sides of an ended conversation from the archives in Redis and PostgreSQL. handle is that of either side, or the
// conversation id. It needs the role manage, and WithHistory for a queue with archive_database. If it can erase only one side, Left says why.
func (a *Admin) ForgetDialog(ctx context.Context, handle string) (api.ForgottenDialog, error) {
	p := principal(ctx)
	if err := p.CheckRole(api.PermissionManage); err != nil {
		return api.ForgottenDialog{}, err
	}
	erased, obstacles, err := a.eraseConversation(ctx, handle, nil)
	switch {
	case err != nil && (p.Unscoped() || !errors.Is(err, broker.ErrUnknownConversation)):
		return api.ForgottenDialog{}, err
	case len(erased) > 0:
	case !p.Unscoped() && (len(obstacles) == 0 || errors.Is(obstacles[0], broker.ErrForbidden)):
		return api.ForgottenDialog{}, foreignConversation(p, handle)
	case len(obstacles) > 0:
		return api.ForgottenDialog{}, obstacles[0]
	default:
		return api.ForgottenDialog{}, broker.ErrUnknownConversation.With("no archive has the conversation %s, so there is nothing to forget", handle)
	}
	return api.ForgottenDialog{Handles: erased, Left: describeObstacles(handle, obstacles)}, nil
}

func describeObstacles(handle string, obstacles []error) (left []string) {
	for _, obstacle := range obstacles {
		left = append(left, fmt.Sprintf("%s; then run %s", sharedText(obstacle), english.Command("dialog forget %s", handle)))
	}
	return slices.Compact(left)
}

// eraseConversation returns the handles of the sides that it has erased, and why others may remain. A database that this process cannot
// reach is an obstacle only for the likely queues, or for all if that is nil.
func (a *Admin) eraseConversation(ctx context.Context, handle string, likely []string) (erased []string, obstacles []error, err error) {
	archive := a.broker.DialogArchive()
	sides, err := archive.Sides(ctx, handle)
	if err != nil {
		return nil, nil, err
	}
	for _, side := range sides {
		isAllowed, isArchived := mayManage(ctx, side.Queue) == nil, side.IsInRedis
		store, storeErr := a.archiveIn(side.Queue, side.Database)
		if store != nil && !isArchived && !side.IsOpen {
			row, err := store.Find(ctx, side.Queue, side.Handle)
			isArchived, storeErr = row != nil, err
		}
		isUnknown := storeErr != nil && (likely == nil || slices.Contains(likely, side.Queue))
		switch {
		case !isArchived && !side.IsOpen && !isUnknown:
		case !isAllowed:
			obstacles = append(obstacles, broker.ErrForbidden.With("a side of the conversation may be on a queue outside the token's scope: take a token that covers it"))
		case side.IsOpen:
			obstacles = append(obstacles, broker.ErrConversationState.With("the side %s on queue %q has not ended: wait for it, or use parley dialog end", side.Handle, side.Queue))
		default:
			if store != nil && storeErr == nil { // the database goes first, since it then rejects a copy that is under way
				storeErr = store.Forget(ctx, side.Queue, side.Handle)
			}
			if storeErr != nil {
				obstacles = append(obstacles, storeErr)
			} else if err := archive.Forget(ctx, side); err != nil {
				return nil, nil, err
			} else {
				erased = append(erased, side.Handle)
			}
		}
	}
	return erased, obstacles, ctx.Err()
}

// eraseConversationsOf erases the dialogs of a queue's workflows. With mustSucceed, one that remains is an error.
func (a *Admin) eraseConversationsOf(ctx context.Context, queue string, conversations []api.JobConversation, mustSucceed bool) (erased, left []string, err error) {
	for _, c := range conversations {
		var likely []string
		serviceQueue, _, _, statusErr := a.broker.ServiceStatus(ctx, c.Service)
		if serviceQueue != "" {
			likely = []string{queue, serviceQueue}
		}
		handles, obstacles, err := a.eraseConversation(ctx, c.ConversationID, likely)
		if err = cmp.Or(statusErr, err); err != nil {
			return nil, nil, err
		}
		if mustSucceed && len(obstacles) > 0 { // as a new error, since a database's outage or a denial must not stop the other jobs
			return nil, nil, broker.ErrInUse.With("it stays, because its dialog could not be erased: %s", sharedText(obstacles[0]))
		}
		erased, left = append(erased, handles...), append(left, describeObstacles(c.ConversationID, obstacles)...)
	}
	return erased, left, nil
}
