package access

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
	"parley/internal/model"
)

// revisionField is the field of the tokens hash that holds the id of the call that last changed it. No token has an empty name.
const revisionField = ""

// Tokens keeps the access tokens of a namespace. Each change is an event.
type Tokens struct{ conn *conn.Client }

// New returns the tokens of the namespace of conn.
func New(conn *conn.Client) *Tokens { return &Tokens{conn: conn} }

// CreateAccessToken stores t and returns it with its creator and times. A ttl of 0 never expires. Errors: ErrTokenExists, ErrQuota, ErrName.
func (ts *Tokens) CreateAccessToken(ctx context.Context, t model.AccessToken, ttl time.Duration) (model.AccessToken, error) {
	if err := model.CheckTypeName("token", t.Name); err != nil {
		return t, err
	}
	text, err := ts.stamp(ctx, &t, ttl)
	if err != nil {
		return t, err
	}
	return t, ts.change(ctx, t.Name, text, t.Role)
}

// stamp sets the creator and times of t, and returns it as JSON.
func (ts *Tokens) stamp(ctx context.Context, t *model.AccessToken, ttl time.Duration) (string, error) {
	now, err := ts.now(ctx)
	if err != nil {
		return "", err
	}
	t.CreatedAt, t.CreatedBy, t.ExpiresAt = now.UTC().Truncate(time.Millisecond), ts.conn.Actor(ctx), time.Time{}
	if ttl > 0 {
		t.ExpiresAt = t.CreatedAt.Add(ttl)
	}
	text, err := json.Marshal(t)
	if err != nil {
		return "", broker.ErrInvalid.With("token %q: %v", t.Name, err)
	}
	return string(text), nil
}

// RevokeAccessToken deletes a token, or returns ErrUnknownToken.
func (ts *Tokens) RevokeAccessToken(ctx context.Context, name string) error {
	if err := model.CheckTypeName("token", name); err != nil {
		return err
	}
	err := ts.change(ctx, name, "", "")
	if err == nil {
		ts.pruneUses(ctx)
	}
	return err
}

func errUnknown(name, namespace string) error {
	return broker.ErrUnknownToken.With("there is no token %q in namespace %q", name, namespace).WithHint("; parley token list shows the tokens")
}

// change runs the script token. To change a token, replaced has the record that was read, and "narrow" unless it is a rotation.
func (ts *Tokens) change(ctx context.Context, name, text, role string, replaced ...any) error {
	args := []any{ts.conn.Now(), ts.conn.CallNumber(), record.Escape(name), text, record.Escape(role), record.Escape(ts.conn.Actor(ctx)), model.MaxAccessTokens}
	a, err := ts.conn.RepeatStrings(ctx, "token", ts.conn.Keys().Key("version"), append(args, replaced...)...)
	if err != nil {
		return err
	}
	switch a[0] {
	case "EXISTS":
		return broker.ErrTokenExists.With("a token named %q exists: choose another name, or revoke it first", name).
			WithHint("; parley token rotate gives it a new secret and keeps its jobs")
	case "NOENT":
		return errUnknown(name, ts.conn.Namespace())
	case "CHANGED":
		return broker.ErrInUse.With("token %q was changed or revoked meanwhile, so this rotation changed nothing", name)
	case "FULL":
		return broker.ErrQuota.With("a namespace has at most %d tokens: revoke expired or unused ones", model.MaxAccessTokens)
	}
	return nil
}

// AccessTokens returns all tokens. If they have not changed since known (an earlier result, or the zero value), the call costs one
// small read.
func (ts *Tokens) AccessTokens(ctx context.Context, known model.AccessTokenSet) (model.AccessTokenSet, error) {
	key := ts.conn.Keys().Key("tokens")
	revision, err := ts.conn.Redis().HGet(ctx, key, revisionField).Result()
	if err != nil && !server.IsNil(err) {
		return model.AccessTokenSet{}, ts.conn.Fault("read tokens", err)
	}
	if revision != known.Revision {
		stored, err := ts.conn.Redis().HGetAll(ctx, key).Result()
		if err != nil {
			return model.AccessTokenSet{}, ts.conn.Fault("read tokens", err)
		}
		if known, err = decode(stored); err != nil {
			return model.AccessTokenSet{}, err
		}
	}
	known.Now, err = ts.now(ctx)
	return known, err
}

func (ts *Tokens) now(ctx context.Context) (time.Time, error) {
	return ts.conn.TimeWithin(ctx, ts.conn.Keys().Key(""), conn.FreshClock)
}

func decode(stored map[string]string) (model.AccessTokenSet, error) {
	set := model.AccessTokenSet{Revision: stored[revisionField]}
	for name, text := range stored {
		if name == revisionField {
			continue
		}
		var t model.AccessToken
		if err := json.Unmarshal([]byte(text), &t); err != nil {
			return set, broker.ErrCorrupt.With("token %q: %v", record.Unescape(name), err)
		}
		set.Tokens = append(set.Tokens, t)
	}
	slices.SortFunc(set.Tokens, func(a, b model.AccessToken) int { return strings.Compare(a.Name, b.Name) })
	return set, nil
}

// RecordChange emits the event api_change. It goes to the namespace's stream, which outlives the queue.
func (ts *Tokens) RecordChange(ctx context.Context, queue, operation, path string) error {
	return ts.conn.Fault("record a change", ts.conn.NamespaceEvent(ctx, "type", "api_change", "queue", record.Escape(queue),
		"operation", record.Escape(operation), "path", record.Escape(model.Truncate(path)), "client", record.Escape(ts.conn.Actor(ctx))))
}
