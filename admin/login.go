package admin

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"slices"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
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
	secret = loginPrefix + base64.RawURLEncoding.EncodeToString([]byte(person.Name)) + "." + rand.Text()
	session := broker.AccessToken{Name: person.Name, SHA256: hashSecret(secret), Role: string(person.Role), Scopes: person.Scopes, WeakerRoles: person.WeakerRoles}
	return secret, a.broker.Logins().Begin(ctx, session, lifetime)
}

// AuthenticateLogin is Authenticate that also accepts a secret of BeginLogin.
func (a *Admin) AuthenticateLogin(ctx context.Context, secret string) (api.Principal, error) {
	name, isLogin := personIn(secret)
	if !isLogin {
		return a.Authenticate(ctx, secret)
	}
	sessions, err := a.broker.Logins().Of(ctx, name)
	if err != nil {
		return api.Principal{}, err
	}
	for _, s := range sessions {
		if s.SHA256 == hashSecret(secret) {
			return api.Principal{Name: s.Name, Role: api.Role(s.Role), Scopes: s.Scopes, WeakerRoles: s.WeakerRoles}, nil
		}
	}
	return api.Principal{}, broker.ErrUnauthenticated.With("the session has ended")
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
