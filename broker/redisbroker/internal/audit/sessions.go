package audit

import (
	"context"
	"maps"
	"slices"

	"github.com/redis/go-redis/v9"

	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// Sessions returns all sessions of queue that have messages or state, sorted by id (SS-9). It scans the whole queue, in short steps that do not
// block other clients.
// Its memory use grows with the number of sessions.
func (st *Store) Sessions(ctx context.Context, queue string) ([]model.SessionInfo, error) {
	r, names, err := st.readQueue(ctx, queue)
	if err != nil {
		return nil, err
	}
	all := map[string]*model.SessionInfo{}
	session := func(id string) *model.SessionInfo {
		if all[id] == nil {
			all[id] = &model.SessionInfo{ID: id}
		}
		return all[id]
	}
	p := st.newPlacer(r, func(m *model.StoredMessage, _ rowOrder) {
		if m.SessionID != "" {
			countIn(session(m.SessionID), m)
		}
	})
	if err := p.walk(ctx); err != nil {
		return nil, err
	}
	if names != nil {
		err = st.countStates(ctx, r.prefix, names.states, session)
	}
	out := make([]model.SessionInfo, 0, len(all))
	for _, id := range slices.Sorted(maps.Keys(all)) {
		out = append(out, *all[id])
	}
	return out, err
}

// countIn counts one message of a session.
func countIn(s *model.SessionInfo, m *model.StoredMessage) {
	switch m.Place {
	case model.PlaceUnread, model.PlaceBacklog:
		s.Ready++
	case model.PlaceHeld:
		s.Locked++
	case model.PlaceRetry:
		s.Retrying++
	case model.PlaceDeferred:
		s.Deferred++
	default:
		return
	}
	if s.Oldest.IsZero() || m.EnqueuedAt.Before(s.Oldest) {
		s.Oldest = m.EnqueuedAt
	}
}

// countStates counts the state keys of each session. groups also includes conversation groups, which it skips.
func (st *Store) countStates(ctx context.Context, p string, groups []string, session func(id string) *model.SessionInfo) error {
	groups = slices.DeleteFunc(groups, record.IsDialogGroup)
	keys, err := st.lookUp(ctx, "look at the states of sessions", groups, func(pipe redis.Pipeliner, g string) *redis.IntCmd {
		return pipe.HLen(ctx, p+"st:"+g)
	})
	for i, count := range keys {
		id, _ := record.SplitGroup(groups[i])
		session(id).StateKeys = int(count.Val())
	}
	return err
}
