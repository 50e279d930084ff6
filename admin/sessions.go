package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"parley/api"
	"parley/broker"
	"parley/internal/model/convert"
)

// Sessions returns the sessions of a queue that have messages or state. For a job queue it returns broker.ErrNotForJobs.
func (a *Admin) Sessions(ctx context.Context, queue string) ([]api.Session, error) {
	if err := mayRead(ctx, queue); err != nil {
		return nil, err
	}
	// Each job is stored as a session, which is of no use to anybody else. Any error shows again below.
	if q, err := a.broker.Queue(ctx, queue); err == nil && q.Jobs.On() {
		return nil, broker.ErrNotForJobs.With("queue %q has jobs instead of sessions", queue).WithHint(": list them with parley job list")
	}
	infos, err := a.broker.Sessions(ctx, queue)
	sessions := make([]api.Session, len(infos))
	for i, s := range infos {
		sessions[i] = api.Session{Session: s.ID, Ready: s.Ready, Locked: s.Locked, Retrying: s.Retrying, Deferred: s.Deferred, Oldest: api.Time(s.Oldest), StateKeys: s.StateKeys}
	}
	return sessions, err
}

// SessionState returns the state of a session, sorted by key.
func (a *Admin) SessionState(ctx context.Context, queue, session string) ([]api.SessionState, error) {
	if err := mayRead(ctx, queue); err != nil {
		return nil, err
	}
	state, err := a.broker.SessionState(ctx, queue, session)
	return convert.State(state), err
}

// SetSessionState sets one state value of an unlocked session.
func (a *Admin) SetSessionState(ctx context.Context, queue, session, key string, value []byte) (api.SessionStateChanged, error) {
	if err := mayManage(ctx, queue); err != nil {
		return api.SessionStateChanged{}, err
	}
	change := broker.GroupState{key: append([]byte{}, value...)} // nil would delete the key
	return api.SessionStateChanged{Queue: queue, Session: session, Outcome: "set"}, a.broker.SetSessionState(ctx, queue, session, change)
}

// ClearSessionState deletes the given keys of an unlocked session, or all of its state if there are none.
func (a *Admin) ClearSessionState(ctx context.Context, queue, session string, keys ...string) (api.SessionStateChanged, error) {
	if err := mayManage(ctx, queue); err != nil {
		return api.SessionStateChanged{}, err
	}
	state, err := a.broker.SessionState(ctx, queue, session)
	if err != nil {
		return api.SessionStateChanged{}, err
	}
	cleared, change := api.SessionStateChanged{Queue: queue, Session: session, Outcome: "cleared"}, broker.GroupState{}
	if len(keys) == 0 {
		keys = slices.Collect(maps.Keys(state))
	}
	if len(keys) == 0 {
		cleared.Advice = fmt.Sprintf("session %q has no state, so nothing was cleared; check its id", session)
	}
	var missing []string
	for _, key := range keys {
		if _, exists := state[key]; !exists { // no error, so that a repeat succeeds
			missing = append(missing, strconv.Quote(key))
		}
		change[key] = nil
	}
	if len(missing) > 0 {
		cleared.Advice = fmt.Sprintf("session %q has no state %s, so that was not cleared; check the spelling", session, strings.Join(missing, " or "))
	}
	return cleared, a.broker.SetSessionState(ctx, queue, session, change)
}
