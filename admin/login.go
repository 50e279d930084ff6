package admin

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"slices"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
)

// The secret of a login is this prefix, the person's name in base64, a dot and a random part.
const loginPrefix = "login_"

// BeginLogin starts a console session for a person whom the caller has identified, and returns its secret, which is no bearer token.
// The name begins with api.UserPrefix. Tokens lists the session, and RevokeToken ends all of that name.
func (a *Admin) BeginLogin(ctx context.Context, person api.Principal, lifetime time.Duration) (secret string, err error) {
	if err := mayGrantAccess(ctx); err != nil {
		return "", err
	}
	if !strings.HasPrefix(person.Name, api.UserPrefix) || !slices.Contains(api.Roles(), person.Role) || lifetime <= 0 {
		return "", broker.ErrInvalid.With("a login needs a name that begins with %q, a role and a lifetime", api.UserPrefix)
	}
	if person.Role == api.RoleDeploy {
		return "", broker.ErrInvalid.With("the role deploy is for tokens, and cannot use the console")
	}
	return a.beginLogin(ctx, model.AccessToken{Name: person.Name, Role: string(person.Role), Scopes: person.Scopes, WeakerRoles: person.WeakerRoles}, lifetime)
}

// AuthenticateAndLogIn starts a console session with the rights of a bearer token, and returns the session's own secret. It ends when that
// token's secret does, if not earlier.
func (a *Admin) AuthenticateAndLogIn(ctx context.Context, token string, lifetime time.Duration) (secret string, err error) {
	user, err := a.Authenticate(ctx, token)
	if err = cmp.Or(err, user.CheckRole(api.PermissionRead)); err != nil {
		return "", err
	}
	return a.beginLogin(broker.WithActor(ctx, user.Actor()), model.AccessToken{Name: user.Actor(), Role: string(user.Role), OfToken: hashSecret(token)}, lifetime)
}

func (a *Admin) beginLogin(ctx context.Context, session model.AccessToken, lifetime time.Duration) (secret string, err error) {
	secret = loginPrefix + base64.RawURLEncoding.EncodeToString([]byte(session.Name)) + "." + rand.Text()
	session.SHA256 = hashSecret(secret)
	return secret, a.broker.Logins().Begin(ctx, session, lifetime)
}

// AuthenticateLogin returns the principal of a console session, or broker.ErrUnauthenticated.
func (a *Admin) AuthenticateLogin(ctx context.Context, secret string) (api.Principal, error) {
	user, _, err := a.authenticateLogin(ctx, secret)
	return user, err
}

// authenticateLogin also returns the hash of the token that the session began with, if any.
func (a *Admin) authenticateLogin(ctx context.Context, secret string) (user api.Principal, tokenHash string, err error) {
	var sessions []model.AccessToken
	if name, isLogin := personIn(secret); isLogin {
		sessions, err = a.broker.Logins().Of(ctx, name)
	}
	i := slices.IndexFunc(sessions, func(s model.AccessToken) bool { return s.SHA256 == hashSecret(secret) })
	if i < 0 {
		return user, "", cmp.Or[error](err, broker.ErrUnauthenticated.With("the session has ended"))
	}
	s := &sessions[i]
	if s.OfToken != "" {
		user, err = a.authenticateHash(ctx, s.OfToken)
		return user, s.OfToken, err
	}
	return api.Principal{Name: s.Name, Role: api.Role(s.Role), Scopes: s.Scopes, WeakerRoles: s.WeakerRoles}, "", nil
}

// EndLogin ends the session with that secret, if there is one. The secret is all the authorization that it needs.
func (a *Admin) EndLogin(ctx context.Context, secret string) error {
	if name, isLogin := personIn(secret); isLogin {
		if err := a.broker.Logins().End(ctx, name, hashSecret(secret)); broker.KindOf(err) != broker.ErrorNotFound {
			return err
		}
	}
	return nil
}

func personIn(secret string) (name string, isLogin bool) {
	rest, isLogin := strings.CutPrefix(secret, loginPrefix)
	encoded, _, _ := strings.Cut(rest, ".")
	decoded, err := base64.RawURLEncoding.DecodeString(encoded)
	return string(decoded), isLogin && err == nil
}

// mayGrantAccess keeps a person from making a credential that outlasts their session.
func mayGrantAccess(ctx context.Context) error {
	if strings.HasPrefix(principal(ctx).Name, api.UserPrefix) {
		return broker.ErrForbidden.With("a single sign-on session cannot create tokens; use parley token create")
	}
	return mayManage(ctx, wholeNamespace)
}
