package access

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
	"parley/internal/model"
)

// sessionsPerToken is more than a person has, since a team may share a token.
const sessionsPerToken = 100

// Logins stores the console sessions of users. They are kept separate from the tokens, so that the API accepts none.
type Logins struct{ tokens *Tokens }

// Logins returns the sessions of the same namespace.
func (ts *Tokens) Logins() Logins { return Logins{ts} }

// Begin stores a session of the person t.Name.
func (l Logins) Begin(ctx context.Context, t model.AccessToken, ttl time.Duration) error {
	text, err := l.tokens.stamp(ctx, &t, ttl)
	if err != nil {
		return err
	}
	session := []any{t.SHA256, t.ExpiresAt.UnixMilli(), text, record.Escape(t.Role)}
	if t.OfToken != "" {
		session = append(session, sessionsPerToken)
	}
	return l.change(ctx, t.Name, session...)
}

// End deletes the session of a person that has the hash, or all for "".
func (l Logins) End(ctx context.Context, person, hash string) error {
	return l.change(ctx, person, hash)
}

func (l Logins) change(ctx context.Context, person string, session ...any) error {
	c := l.tokens.conn
	args := append([]any{c.Now(), record.Escape(person), record.Escape(c.Actor(ctx))}, session...)
	reply, err := c.RepeatStrings(ctx, "login", c.Keys().Key("version"), args...)
	if err == nil && reply[0] == "NOENT" {
		return broker.ErrUnknownToken.With("%q is not logged in", person).WithHint("; parley token list shows who is")
	}
	return err
}

// Of returns the unexpired sessions of a person.
func (l Logins) Of(ctx context.Context, person string) ([]model.AccessToken, error) {
	c := l.tokens.conn
	stored, err := c.Redis().HGet(ctx, c.Keys().Key("logins"), record.Escape(person)).Result()
	if err != nil && !server.IsNil(err) {
		return nil, c.Fault("read logins", err)
	}
	return l.unexpired(ctx, stored)
}

// All returns the unexpired sessions of everybody.
func (l Logins) All(ctx context.Context) ([]model.AccessToken, error) {
	c := l.tokens.conn
	byPerson, err := c.ScanHash(ctx, c.Keys().Key("logins"), "", 100)
	if err != nil {
		return nil, c.Fault("read logins", err)
	}
	return l.unexpired(ctx, strings.Join(slices.Collect(maps.Values(byPerson)), "\n"))
}

func (l Logins) unexpired(ctx context.Context, lines string) (sessions []model.AccessToken, err error) {
	now, err := l.tokens.now(ctx)
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(lines) {
		var t model.AccessToken
		parts := strings.SplitN(line, " ", 3)
		if err := json.Unmarshal([]byte(parts[len(parts)-1]), &t); err != nil {
			return nil, broker.ErrCorrupt.With("a stored login: %v", err)
		}
		if !t.Expired(now) {
			sessions = append(sessions, t)
		}
	}
	return sessions, nil
}
