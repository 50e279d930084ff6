package dialog

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/effect"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// CommitDead atomically removes the dead letter m and applies effects, which a handler staged when it ran on m and on state, its group's state, outside
// any reader. Effects on single messages are rejected. It returns ErrUnknownMessage and ErrMessageHeld as DeleteMessage does, ErrGroupLocked if a reader
// holds the group or has changed its state, or an effect's error.
func (ds *Dialogs) CommitDead(ctx context.Context, path string, m *broker.Message, state broker.GroupState, effects []model.Effect) error {
	queue := broker.ParsePath(path).Entity
	if _, err := ds.dir.QueueEntry(ctx, queue); err != nil {
		return err
	}
	lock, err := ds.lockOf(ctx, m)
	if err != nil {
		return err
	}
	c := &effect.List{Neffects: 1}
	c.Effects = []any{1, "R", m.SequenceNumber, lock, stateText(state), record.Escape(ds.conn.Actor(ctx))}
	switch a, err := ds.run(ctx, "commit a dead letter of "+path, queue, c, &model.Unit{Group: lock}, effects, ""); {
	case err != nil:
		return err
	case a[0] != "ERR":
		return nil
	case a[1] == broker.ErrUnknownMessage.Reason:
		return broker.ErrUnknownMessage.With("%s has no dead letter %d any more", path, m.SequenceNumber)
	case a[1] == broker.ErrMessageHeld.Reason:
		return broker.ErrMessageHeld.With("a receiver has the dead letter %d of %s: try again when it has settled it", m.SequenceNumber, path)
	case a[1] == broker.ErrGroupLocked.Reason:
		return broker.ErrGroupLocked.With("a reader has the session or conversation of dead letter %d, or has changed its state meanwhile: try again", m.SequenceNumber)
	default:
		return effect.EffectError(a[1])
	}
}

// lockOf is the lock name of the group that a dead letter belongs to now; "" without one, and when its conversation has ended.
func (ds *Dialogs) lockOf(ctx context.Context, m *broker.Message) (string, error) {
	if m.Conversation == "" {
		return record.OwnerOf(m.SessionID), nil
	}

	_, lock, err := ds.group(ctx, m.Conversation)
	if errors.Is(err, broker.ErrUnknownConversation) {
		return "", nil
	}
	return lock, err
}

// stateText encodes a group's state as one string, in the format of scripts/lazy/effects.lua.
func stateText(state broker.GroupState) string {
	kept := make(map[string]string, len(state))
	for k, v := range state {
		kept[record.Escape(k)] = string(v)
	}
	var parts []string
	for _, k := range slices.Sorted(maps.Keys(kept)) {
		parts = append(parts, k+" "+strconv.Itoa(len(kept[k]))+" "+kept[k])
	}
	return strings.Join(parts, " ")
}
