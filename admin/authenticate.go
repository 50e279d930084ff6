package admin

import (
	"context"
	"errors"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
)

// A revocation takes effect within accessMaxAge for new requests, and recheckEvery later for open ones.
const (
	accessMaxAge = time.Second
	recheckEvery = 500 * time.Millisecond
)

// tokenIDChars is how much of a secret's hash identifies its token in the jobs that it starts.
const tokenIDChars = 16

// tokenIndex is the namespace's tokens by the hash of their secret.
type tokenIndex struct {
	set    broker.AccessTokenSet
	byHash map[string]*broker.AccessToken
}

func (a *Admin) readTokens(ctx context.Context, known tokenIndex) (tokenIndex, error) {
	set, err := a.broker.AccessTokens(ctx, known.set)
	if err != nil || set.Revision == known.set.Revision {
		return tokenIndex{set, known.byHash}, err
	}
	index := tokenIndex{set, make(map[string]*broker.AccessToken, len(set.Tokens))}
	for i := range set.Tokens {
		index.byHash[set.Tokens[i].SHA256] = &set.Tokens[i]
	}
	return index, nil
}

// Authenticate returns the principal of a bearer token, or broker.ErrUnauthenticated. Tokens are cached for a second, so most calls do not
// reach Redis, but a new token works at once. While Redis is unreachable it returns that error and accepts nobody.
// The caller must not change the principal's scopes.
func (a *Admin) Authenticate(ctx context.Context, secret string) (api.Principal, error) {
	if !strings.HasPrefix(secret, secretPrefix) {
		return api.Principal{}, broker.ErrUnauthenticated.With("the token is malformed: it must start with %s", secretPrefix)
	}
	hash, now := hashSecret(secret), time.Now()
	index, err := a.tokens.get(ctx, now.Add(-accessMaxAge), a.readTokens)
	if err == nil && index.value.byHash[hash] == nil {
		index, err = a.tokens.get(ctx, now, a.readTokens)
	}
	if err != nil {
		return api.Principal{}, err
	}
	switch t := index.value.byHash[hash]; {
	case t == nil:
		return api.Principal{}, broker.ErrUnauthenticated.With("the token is unknown or was revoked")
	case t.Expired(index.value.set.Now.Add(time.Since(index.began))):
		return api.Principal{}, errExpired(t)
	default:
		return api.Principal{Name: t.Name, Role: api.Role(t.Role), Scopes: t.Scopes, Plugins: t.Plugins, ID: hash[:tokenIDChars]}, nil
	}
}

// WhileAuthenticated returns a context that ends within two seconds after the token or login is revoked or expires, with broker.ErrUnauthenticated as
// its cause. Use it for streams, long polls and jobs, and call cancel when they end. All such contexts share one read of Redis per second.
func (a *Admin) WhileAuthenticated(ctx context.Context, secret string) (_ context.Context, cancel context.CancelFunc) {
	ctx, end := context.WithCancelCause(ctx)
	var recheck func()
	recheck = func() {
		if ctx.Err() != nil {
			return
		}
		// An outage does not end the stream: no token can be revoked meanwhile.
		if _, err := a.AuthenticateLogin(ctx, secret); errors.Is(err, broker.ErrUnauthenticated) {
			end(err)
			return
		}
		time.AfterFunc(recheckEvery, recheck)
	}
	time.AfterFunc(recheckEvery, recheck)
	a.endAtExpiry(ctx, secret, end)
	return ctx, func() { end(nil) }
}

// endAtExpiry needs no later read of the tokens, because their Cluster master can be down while the others serve.
func (a *Admin) endAtExpiry(ctx context.Context, secret string, end context.CancelCauseFunc) {
	index, err := a.tokens.get(ctx, time.Now().Add(-accessMaxAge), a.readTokens)
	if err != nil {
		return
	}
	if t := index.value.byHash[hashSecret(secret)]; t != nil && !t.ExpiresAt.IsZero() {
		left := t.ExpiresAt.Sub(index.value.set.Now) - time.Since(index.began)
		timer := time.AfterFunc(left, func() { end(errExpired(t)) })
		context.AfterFunc(ctx, func() { timer.Stop() })
	}
}

func errExpired(t *broker.AccessToken) error {
	return broker.ErrUnauthenticated.With("token %q expired at %s", t.Name, t.ExpiresAt.Format(time.RFC3339))
}
