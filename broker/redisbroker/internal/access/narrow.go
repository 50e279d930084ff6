package access

import (
	"context"
	"encoding/json"
	"errors"
	"slices"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
)

// ForgetNames removes the names of deleted entities and plugins from all tokens, so that none reaches a successor. Patterns stay. A token
// with nothing left is revoked, since an empty list would cover everything.
func (ts *Tokens) ForgetNames(ctx context.Context, entities, plugins []string) error {
	stored, err := ts.conn.Redis().HGetAll(ctx, ts.conn.Keys().Key("tokens")).Result()
	if err != nil {
		return ts.conn.Fault("read tokens", err)
	}
	set, err := decode(stored)
	if err != nil {
		return err
	}
	for _, t := range set.Tokens {
		before := len(t.Scopes) + len(t.Plugins)
		t.Scopes = slices.DeleteFunc(t.Scopes, func(scope string) bool {
			topic, _, _ := broker.SplitSubscription(scope)
			return slices.Contains(entities, broker.EntityName(scope)) || slices.Contains(entities, topic)
		})
		t.Plugins = slices.DeleteFunc(t.Plugins, func(plugin string) bool { return slices.Contains(plugins, plugin) })
		switch len(t.Scopes) + len(t.Plugins) {
		case before:
			continue
		case 0:
			err = ts.RevokeAccessToken(ctx, t.Name)
		default:
			text, _ := json.Marshal(t) // it was JSON before
			err = ts.change(ctx, t.Name, string(text), t.Role, stored[record.Escape(t.Name)], "narrow")
		}
		if errors.Is(err, broker.ErrInUse) || errors.Is(err, broker.ErrUnknownToken) { // it has changed meanwhile
			return ts.ForgetNames(ctx, entities, plugins)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
