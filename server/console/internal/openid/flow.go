package openid

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"parley/api"
	"parley/broker"
	"parley/internal/config/sso"
)

// clockSkew is how long after its expiry an ID token is accepted. The library allows for a token from the future.
const clockSkew = time.Minute

// Attempt has the secrets of one login. The browser keeps them, so that any host can finish it.
type Attempt struct{ State, Nonce, Verifier string }

// Begin returns a new attempt, and the provider's page for it. With askAgain the provider does not reuse its own session.
func (p *Provider) Begin(ctx context.Context, askAgain bool) (Attempt, string, error) {
	d, err := p.discover(ctx)
	if err != nil {
		return Attempt{}, "", err
	}
	a := Attempt{State: rand.Text(), Nonce: rand.Text(), Verifier: oauth2.GenerateVerifier()}
	options := []oauth2.AuthCodeOption{oidc.Nonce(a.Nonce), oauth2.S256ChallengeOption(a.Verifier)}
	if askAgain {
		prompt := "login"
		if d.Issuer == "https://accounts.google.com" { // it has no such prompt
			prompt = "select_account"
		}
		options = append(options, oauth2.SetAuthURLParam("prompt", prompt))
	}
	return a, p.clientConfig(d).AuthCodeURL(a.State, options...), nil
}

// Finish takes the query of the callback that has the attempt's state, and returns who has logged in.
func (p *Provider) Finish(ctx context.Context, a Attempt, query url.Values) (api.Principal, error) {
	if query.Get("error") == "invalid_scope" { // Keycloak lists the scope groups of any client, and rejects it for the others
		const remedy = "give the client that scope, or list only those that it has in host.console.oidc.scopes, such as [email, profile]"
		return api.Principal{}, rejected("the provider rejected a scope: %.500s; %s", query.Get("error_description"), remedy)
	}
	if query.Has("error") || query.Get("code") == "" {
		return api.Principal{}, rejected("the provider ended the login: %.100s %.500s", query.Get("error"), query.Get("error_description"))
	}
	d, err := p.discover(ctx)
	if err != nil {
		return api.Principal{}, err
	}
	if query.Has("iss") && query.Get("iss") != d.Issuer {
		return api.Principal{}, rejected("the response is from a different provider, %.200q", query.Get("iss"))
	}
	ctx = oidc.ClientContext(ctx, p.client)
	tokens, err := p.exchange(ctx, d, a, query.Get("code"))
	if err != nil {
		return api.Principal{}, err
	}
	claims, err := p.verify(ctx, d, a, tokens)
	if err != nil {
		return api.Principal{}, err
	}
	return p.opt.Admit(claims, func() (sso.Claims, error) { return p.userInfo(ctx, d, tokens, claims) })
}

func rejected(format string, args ...any) error {
	return broker.ErrUnauthenticated.With(format, args...)
}

func (p *Provider) exchange(ctx context.Context, d *discovery, a Attempt, code string) (_ *oauth2.Token, err error) {
	config := p.clientConfig(d)
	if p.opt.ClientSecret != nil {
		if config.ClientSecret, err = p.opt.ClientSecret(); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrProvider, err)
		}
	}
	tokens, err := config.Exchange(ctx, code, oauth2.VerifierOption(a.Verifier))
	answer, isAnswer := errors.AsType[*oauth2.RetrieveError](err)
	switch {
	case isAnswer && answer.ErrorCode == "invalid_grant":
		return nil, rejected("the provider no longer accepts this login's code: log in again")
	case isAnswer && answer.Response.StatusCode < http.StatusInternalServerError:
		return nil, fmt.Errorf("%w: it rejected the client, so check client_id and client_secret in host.console.oidc: %w", ErrProvider, err)
	case err != nil:
		return nil, fmt.Errorf("%w: %w", ErrProvider, err)
	}
	return tokens, nil
}

func (p *Provider) verify(ctx context.Context, d *discovery, a Attempt, tokens *oauth2.Token) (claims sso.Claims, err error) {
	signed, _ := tokens.Extra("id_token").(string)
	if signed == "" {
		return nil, rejected("the provider sent no ID token: allow the client the scope openid")
	}
	config := &oidc.Config{ClientID: p.opt.ClientID, Now: func() time.Time { return time.Now().Add(-clockSkew) }}
	token, err := d.provider.Verifier(config).Verify(ctx, signed)
	if err == nil {
		err = token.Claims(&claims)
	}
	_, hasExpired := errors.AsType[*oidc.TokenExpiredError](err)
	switch {
	case hasExpired:
		return nil, rejected("the ID token has expired: check the clocks of this host and the provider")
	case err != nil:
		return nil, rejected("the ID token is not valid: %.500s", err.Error())
	case a.Nonce == "" || token.Nonce != a.Nonce:
		return nil, rejected("the ID token has the nonce of another login")
	case claims["azp"] != nil && claims["azp"] != p.opt.ClientID:
		return nil, rejected("the ID token was issued to another client")
	case claims["azp"] == nil && slices.ContainsFunc(token.Audience, func(audience string) bool { return audience != p.opt.ClientID }):
		return nil, rejected("the ID token has another audience, and no azp that names this client: remove that audience at the provider")
	case token.Subject == "":
		return nil, rejected("the ID token has no subject")
	}
	return claims, nil
}
