package admin

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"regexp"
	"slices"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/model"
	"parley/internal/model/convert"
)

// secretPrefix lets people and secret scanners recognize a token.
const secretPrefix = "parley_"

// maxScopes is how many entity or plugin patterns one token may have.
const maxScopes = 32

var tokenName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._@-]{0,63}$`)

// CreateToken creates an access token and returns its secret. Only the secret's SHA-256 is stored.
func (a *Admin) CreateToken(ctx context.Context, req api.CreateTokenRequest) (api.CreatedToken, error) {
	if err := mayGrantAccess(ctx); err != nil {
		return api.CreatedToken{}, err
	}
	if err := checkTokenRequest(&req); err != nil {
		return api.CreatedToken{}, err
	}
	secret := newSecret()
	stored := model.AccessToken{Name: req.Name, SHA256: hashSecret(secret), Role: string(req.Role), Scopes: req.Scopes, Plugins: req.Plugins}
	t, err := a.broker.CreateAccessToken(ctx, stored, req.TTL)
	if err != nil {
		return api.CreatedToken{}, err
	}
	return api.CreatedToken{Secret: secret, Token: convert.Token(&t, t.CreatedAt)}, nil
}

// RotateToken gives a token a new secret, also after it has expired. The token keeps its role, its scope and its jobs.
func (a *Admin) RotateToken(ctx context.Context, req api.RotateTokenRequest) (api.CreatedToken, error) {
	if err := mayGrantAccess(ctx); err != nil {
		return api.CreatedToken{}, err
	}
	if req.Overlap < 0 || req.TTL != nil && *req.TTL < 0 {
		return api.CreatedToken{}, broker.ErrInvalid.With("the overlap and the time to live must not be negative")
	}
	secret := newSecret()
	t, err := a.broker.RotateAccessToken(ctx, redisbroker.TokenRotation{Name: req.Name, SHA256: hashSecret(secret), Overlap: req.Overlap, TTL: req.TTL})
	if err != nil {
		return api.CreatedToken{}, err
	}
	uses, _ := a.broker.TokenUses().LastUses(ctx) // the secret must not be lost for this
	return api.CreatedToken{Secret: secret, Token: tokenWithUses(&t, t.RotatedAt, uses)}, nil
}

func newSecret() string { return secretPrefix + strings.ToLower(rand.Text()) }

func tokenWithUses(t *model.AccessToken, now time.Time, uses map[string]time.Time) api.Token {
	token := convert.Token(t, now)
	last, lastOfOld := uses[t.SHA256], time.Time{}
	for _, earlier := range t.Earlier {
		if used := uses[earlier.SHA256]; used.After(lastOfOld) {
			lastOfOld = used
		}
	}
	if lastOfOld.After(last) {
		last = lastOfOld
	}
	token.LastUsedTime, token.OldSecretLastUsedTime = api.Time(last), api.Time(lastOfOld)
	return token
}

// hashSecret needs neither salt nor stretching, because a secret has 128 random bits.
func hashSecret(secret string) string {
	sum := sha256.Sum256([]byte(secret))
	return hex.EncodeToString(sum[:])
}

func checkTokenRequest(req *api.CreateTokenRequest) error {
	switch {
	case !tokenName.MatchString(req.Name):
		return broker.ErrName.With("the token name %.80q must have 1 to 64 letters, digits or . _ @ - and start with a letter or digit", req.Name)
	case !slices.Contains(api.Roles(), req.Role):
		return broker.ErrInvalid.With("the role must be send, listen, read, operate, deploy or manage, got %q", req.Role)
	case req.TTL < 0:
		return broker.ErrInvalid.With("the token's time to live is negative")
	case len(req.Scopes) > maxScopes:
		return broker.ErrInvalid.With("a token has at most %d entities: use * to match several", maxScopes)
	case len(req.Plugins) > maxScopes:
		return broker.ErrInvalid.With("a token has at most %d plugins: use * to match several", maxScopes)
	case req.Role == api.RoleDeploy && len(req.Scopes) > 0:
		return broker.ErrInvalid.With("the role deploy is limited by plugins, not by entities").WithHint(": use --plugin")
	case req.Role != api.RoleDeploy && len(req.Plugins) > 0:
		return broker.ErrInvalid.With("only the role deploy can be limited to plugins, not the role %s", req.Role).WithHint(": use --role deploy, or --entity")
	}
	for _, plugin := range req.Plugins {
		if err := model.CheckTypeName("plugin", plugin); err != nil {
			return err
		}
	}
	for _, scope := range req.Scopes {
		if path := broker.ParsePath(scope); path.Sub != broker.SubNone {
			return broker.ErrName.With("the entity %q is a dead-letter queue: name %q, which includes it", scope, path.Entity)
		}
		if model.CheckEntityName(strings.ReplaceAll(scope, "*", "x")) != nil {
			return broker.ErrName.With("the entity %.300q cannot match a queue, topic or subscription: use a name, with * as the only wildcard", scope)
		}
	}
	return nil
}

// Tokens returns all access tokens and the sessions of BeginLogin, sorted by name.
func (a *Admin) Tokens(ctx context.Context) ([]api.Token, error) {
	if err := mayManage(ctx, wholeNamespace); err != nil {
		return nil, err
	}
	set, err := a.broker.AccessTokens(ctx, model.AccessTokenSet{})
	if err != nil {
		return nil, err
	}
	uses, err := a.broker.TokenUses().LastUses(ctx)
	if err != nil {
		return nil, err
	}
	sessions, err := a.broker.Logins().All(ctx)
	set.Tokens = append(set.Tokens, slices.DeleteFunc(sessions, func(s model.AccessToken) bool { return s.OfToken != "" })...)
	slices.SortStableFunc(set.Tokens, func(a, b model.AccessToken) int { return strings.Compare(a.Name, b.Name) })
	return convert.All(set.Tokens, func(t *model.AccessToken) api.Token { return tokenWithUses(t, set.Now, uses) }), err
}

// RevokeToken deletes an access token, or all sessions of a person. Every host rejects them within two seconds.
func (a *Admin) RevokeToken(ctx context.Context, name string) error {
	if err := mayManage(ctx, wholeNamespace); err != nil {
		return err
	}
	if strings.HasPrefix(name, api.UserPrefix) {
		return a.endLoginsOf(ctx, name)
	}
	return a.broker.RevokeAccessToken(ctx, name)
}

// endLoginsOf ignores case, as a login does with an address.
func (a *Admin) endLoginsOf(ctx context.Context, name string) error {
	sessions, err := a.broker.Logins().All(ctx)
	if err != nil {
		return err
	}
	spellings := map[string]bool{}
	for _, s := range sessions {
		if strings.EqualFold(s.Name, name) {
			spellings[s.Name] = true
		}
	}
	if len(spellings) == 0 {
		return a.broker.Logins().End(ctx, name, "") // which says that the person is not logged in
	}
	for spelling := range spellings {
		if err := a.broker.Logins().End(ctx, spelling, ""); err != nil {
			return err
		}
	}
	return nil
}
