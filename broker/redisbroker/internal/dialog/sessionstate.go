package dialog

import (
	"context"
	"maps"
	"slices"

	"parley/broker"
	"parley/broker/redisbroker/internal/effect"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
	"parley/internal/model"
)

// SessionState returns the state of a session, key → value; it is empty when there is none.
func (ds *Dialogs) SessionState(ctx context.Context, queue, session string) (broker.GroupState, error) {
	if _, err := ds.dir.QueueEntry(ctx, queue); err != nil {
		return nil, err
	}
	return ds.GroupState(ctx, ds.conn.Keys().Prefix(queue), record.SessionGroup(session))
}

// SessionsWithState counts the sessions of a queue that have state. Unlike Sessions, it reads no messages.
func (ds *Dialogs) SessionsWithState(ctx context.Context, queue string) (int64, error) {
	prefix := ds.conn.Keys().Prefix(queue)
	meta, err := ds.conn.Redis().HMGet(ctx, prefix+"meta", "hasstate").Result()
	if err != nil || meta[0] != "1" {
		return 0, ds.conn.Fault("count the sessions of queue "+queue, err)
	}
	found := map[string]bool{} // a scan can repeat a key
	err = ds.conn.EachKey(ctx, prefix+"st:s:", func(keys []string) error {
		for _, key := range keys {
			found[key] = true
		}
		return nil
	})
	return int64(len(found)), err
}

// DialogState implements model.DialogInspector.
func (ds *Dialogs) DialogState(ctx context.Context, handle string) (broker.GroupState, error) {
	prefix, lock, err := ds.group(ctx, handle)
	if err != nil {
		return nil, err
	}
	return ds.GroupState(ctx, prefix, lock)
}

// group returns the lock name of the group that a conversation is in, and its queue's key prefix.
func (ds *Dialogs) group(ctx context.Context, handle string) (prefix, lock string, err error) {
	queue, err := ds.dir.QueueOfHandle(ctx, handle)
	if err != nil {
		return "", "", err
	}
	prefix = ds.conn.Keys().Prefix(queue)
	conv, err := ds.conn.Redis().HGet(ctx, prefix+"cv", handle).Result()
	if server.IsNil(err) {
		return "", "", broker.ErrUnknownConversation.With("%s is none of queue %q", handle, queue).WithHint(": parley dialog list shows those there are")
	}
	if err != nil {
		return "", "", ds.conn.Fault("look at conversation "+handle, err)
	}
	return prefix, record.LockOf(conv), nil
}

// GroupState reads the state of the group with the given lock name.
func (ds *Dialogs) GroupState(ctx context.Context, prefix, lock string) (broker.GroupState, error) {
	kept, err := ds.conn.Redis().HGetAll(ctx, prefix+"st:"+lock).Result()
	if err != nil {
		return nil, ds.conn.Fault("look at the state of the group "+lock, err)
	}
	state := make(broker.GroupState, len(kept))
	for k, v := range kept {
		state[record.Unescape(k)] = []byte(v)
	}
	return state, nil
}

// SetSessionState atomically updates keys of a session's state; a nil value deletes the key. It returns ErrGroupLocked if a reader holds the session,
// and ErrMessageSize if the keys and values together exceed the queue's message size limit.
func (ds *Dialogs) SetSessionState(ctx context.Context, queue, session string, change broker.GroupState) error {
	e, err := ds.dir.QueueEntry(ctx, queue)
	if err != nil {
		return err
	}
	if e.Settings.Jobs.On() {
		return broker.ErrNotForJobs.With("only its handler can write the state of a job of queue %q", queue)
	}
	if session == "" {
		return broker.ErrInvalid.With("the session id is empty: a message without a session has no state")
	}
	if err := model.CheckID("session id", session, model.MaxIDChars); err != nil {
		return err
	}
	size := 0
	var effects []model.Effect
	for _, key := range slices.Sorted(maps.Keys(change)) {
		eff := model.Effect{Kind: model.EffectPutState, Key: key, Value: change[key]}
		if eff.Value == nil {
			eff.Kind = model.EffectDeleteState
		}
		size += len(key) + len(eff.Value)
		effects = append(effects, eff)
	}
	if size > e.Settings.MaxMessageSize {
		return broker.ErrMessageSize.With("the state has %d bytes, and queue %q takes %d in a message (max_message_size)", size, queue, e.Settings.MaxMessageSize)
	}
	if len(effects) == 0 {
		return nil
	}

	unit := &model.Unit{Group: record.SessionGroup(session)}
	switch a, err := ds.run(ctx, "set the state of session "+session, queue, &effect.List{}, unit, effects, ""); {
	case err != nil:
		return err
	case a[0] == "ERR" && a[1] == broker.ErrGroupLocked.Reason:
		return broker.ErrGroupLocked.With("a reader has session %q, and with it its state: try again when it is done", session)
	case a[0] == "ERR":
		return effect.EffectError(a[1])
	}
	return nil
}
