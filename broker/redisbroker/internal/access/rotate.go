package access

import (
	"cmp"
	"context"
	"encoding/json"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
	"parley/internal/model"
)

// maxEarlierSecrets bounds the record of a token that is rotated faster than its overlaps end.
const maxEarlierSecrets = 10

// Rotation gives a token a new secret.
type Rotation struct {
	Name, SHA256 string
	Overlap      time.Duration  // the longest that any earlier secret still works
	TTL          *time.Duration // nil: that of the secret before; 0: it never expires
}

// RotateAccessToken also renews a token that has expired, but not its earlier secrets.
func (ts *Tokens) RotateAccessToken(ctx context.Context, r Rotation) (t model.AccessToken, err error) {
	if err := model.CheckTypeName("token", r.Name); err != nil {
		return t, err
	}
	stored, err := ts.conn.Redis().HGet(ctx, ts.conn.Keys().Key("tokens"), record.Escape(r.Name)).Result()
	if server.IsNil(err) {
		return t, errUnknown(r.Name, ts.conn.Namespace())
	} else if err != nil {
		return t, ts.conn.Fault("read tokens", err)
	}
	if err := json.Unmarshal([]byte(stored), &t); err != nil {
		return t, broker.ErrCorrupt.With("token %q: %v", r.Name, err)
	}
	now, err := ts.now(ctx)
	if err != nil {
		return t, err
	}
	if t = r.applyTo(t, now.UTC().Truncate(time.Millisecond)); len(t.Earlier) > maxEarlierSecrets {
		return t, broker.ErrQuota.With("token %q already has %d earlier secrets that still work: wait until one ends, or rotate without an overlap", r.Name, maxEarlierSecrets)
	}
	text, err := json.Marshal(t)
	if err != nil {
		return t, broker.ErrInvalid.With("token %q: %v", t.Name, err)
	}
	if err = ts.change(ctx, t.Name, string(text), t.Role, stored); err == nil {
		ts.pruneUses(ctx)
	}
	return t, err
}

func (r *Rotation) applyTo(old model.AccessToken, now time.Time) model.AccessToken {
	t := old
	t.FirstID, t.SHA256, t.RotatedAt, t.ExpiresAt, t.Earlier = old.ID(), r.SHA256, now, time.Time{}, nil
	for _, secret := range append(old.Earlier, model.EarlierSecret{SHA256: old.SHA256, ExpiresAt: old.ExpiresAt}) {
		if end := now.Add(r.Overlap); secret.ExpiresAt.IsZero() || secret.ExpiresAt.After(end) {
			secret.ExpiresAt = end
		}
		if secret.ExpiresAt.After(now) {
			t.Earlier = append(t.Earlier, secret)
		}
	}
	switch {
	case r.TTL != nil && *r.TTL > 0:
		t.ExpiresAt = now.Add(*r.TTL)
	case r.TTL == nil && !old.ExpiresAt.IsZero():
		t.ExpiresAt = now.Add(old.ExpiresAt.Sub(cmp.Or(old.RotatedAt, old.CreatedAt)))
	}
	return t
}
