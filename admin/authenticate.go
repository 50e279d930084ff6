package admin

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
)

// A revocation takes effect within accessMaxAge for new requests, and recheckEvery later for open ones.
const (
	accessMaxAge = time.Second
	recheckEvery = 500 * time.Millisecond
)

// noteUseEvery is how often a process records the use of one secret.
const noteUseEvery = time.Minute

// tokenIndex is the namespace's tokens by the hash of their secret.
type tokenIndex struct {
	set    model.AccessTokenSet
	byHash map[string]*tokenSecret
}

// tokenSecret is the current secret of a token, or one that a rotation has replaced.
type tokenSecret struct {
	token     *model.AccessToken
	expiresAt time.Time // zero: never
	isEarlier bool
	notedAt   atomic.Int64 // Unix milliseconds
}

func (a *Admin) readTokens(ctx context.Context, known tokenIndex) (tokenIndex, error) {
	set, err := a.broker.AccessTokens(ctx, known.set)
	if err != nil || set.Revision == known.set.Revision {
		return tokenIndex{set, known.byHash}, err
	}
	index := tokenIndex{set, make(map[string]*tokenSecret, len(set.Tokens))}
	for i := range set.Tokens {
		t := &set.Tokens[i]
		index.byHash[t.SHA256] = &tokenSecret{token: t, expiresAt: t.ExpiresAt}
		for _, earlier := range t.Earlier {
			index.byHash[earlier.SHA256] = &tokenSecret{token: t, expiresAt: earlier.ExpiresAt, isEarlier: true}
		}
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
	return a.authenticateHash(ctx, hashSecret(secret))
}

func (a *Admin) authenticateHash(ctx context.Context, hash string) (api.Principal, error) {
	now := time.Now()
	index, err := a.tokens.get(ctx, now.Add(-accessMaxAge), a.readTokens)
	if err == nil && index.value.byHash[hash] == nil {
		index, err = a.tokens.get(ctx, now, a.readTokens)
	}
	if err != nil {
		return api.Principal{}, err
	}
	found, brokerNow := index.value.byHash[hash], index.value.set.Now.Add(time.Since(index.began))
	switch {
	case found == nil:
		return api.Principal{}, broker.ErrUnauthenticated.With("the token is unknown or was revoked")
	case !found.expiresAt.IsZero() && !brokerNow.Before(found.expiresAt):
		return api.Principal{}, errExpired(found)
	}
	if noted := found.notedAt.Load(); brokerNow.Sub(time.UnixMilli(noted)) >= noteUseEvery && found.notedAt.CompareAndSwap(noted, brokerNow.UnixMilli()) {
		a.noteUse(ctx, hash, brokerNow)
	}
	t := found.token
	return api.Principal{Name: t.Name, Role: api.Role(t.Role), Scopes: t.Scopes, Plugins: t.Plugins, ID: t.ID()}, nil
}

// noteUse fails no request, since tokens must work on a full Redis too.
func (a *Admin) noteUse(ctx context.Context, hash string, at time.Time) {
	ctx, cancel := context.WithTimeout(ctx, accessMaxAge)
	defer cancel()
	_ = a.broker.TokenUses().NoteUse(ctx, hash, at)
}

// ErrTokenNarrowed ends what a token had begun before a deletion took a name from it. The caller can repeat its request.
var ErrTokenNarrowed error = broker.ErrUnreachable.With("a deletion has changed the token's scope; repeat the request")

// WhileAuthenticated returns a context that ends within two seconds after the token or login is revoked or expires, with broker.ErrUnauthenticated as
// its cause, or ErrTokenNarrowed. Use it for streams, long polls and jobs, and call cancel when they end. Those of tokens share one read of Redis per second.
func (a *Admin) WhileAuthenticated(ctx context.Context, secret string) (_ context.Context, cancel context.CancelFunc) {
	ctx, end := context.WithCancelCause(ctx)
	authenticate := func() (user api.Principal, tokenHash string, err error) {
		if _, isLogin := personIn(secret); isLogin {
			return a.authenticateLogin(ctx, secret)
		}
		user, err = a.Authenticate(ctx, secret)
		return user, hashSecret(secret), err
	}
	before, tokenHash, _ := authenticate() // after a failure, it counts as narrowed
	var recheck func()
	recheck = func() {
		if ctx.Err() != nil {
			return
		}
		// An outage does not end the stream: no token can be revoked meanwhile.
		switch now, _, err := authenticate(); {
		case errors.Is(err, broker.ErrUnauthenticated):
			end(err)
		case err == nil && !(slices.Equal(now.Scopes, before.Scopes) && slices.Equal(now.Plugins, before.Plugins)):
			end(ErrTokenNarrowed)
		default:
			time.AfterFunc(recheckEvery, recheck)
		}
	}
	time.AfterFunc(recheckEvery, recheck)
	a.endAtExpiry(ctx, tokenHash, end)
	return ctx, func() { end(nil) }
}

// endAtExpiry needs no later read of the tokens, because their Cluster master can be down while the others serve.
func (a *Admin) endAtExpiry(ctx context.Context, tokenHash string, end context.CancelCauseFunc) {
	index, err := a.tokens.get(ctx, time.Now().Add(-accessMaxAge), a.readTokens)
	if err != nil {
		return
	}
	if t := index.value.byHash[tokenHash]; t != nil && !t.expiresAt.IsZero() {
		left := t.expiresAt.Sub(index.value.set.Now) - time.Since(index.began)
		timer := time.AfterFunc(left, func() { end(errExpired(t)) })
		context.AfterFunc(ctx, func() { timer.Stop() })
	}
}

func errExpired(s *tokenSecret) error {
	if s.isEarlier {
		return broker.ErrUnauthenticated.With("token %q was rotated, and this secret ended at %s: use the new one", s.token.Name, s.expiresAt.Format(time.RFC3339))
	}
	return broker.ErrUnauthenticated.With("token %q expired at %s", s.token.Name, s.expiresAt.Format(time.RFC3339))
}
