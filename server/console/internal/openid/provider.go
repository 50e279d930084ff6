// Package openid runs OpenID Connect's authorization code flow against one provider.
package openid

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"parley/internal/config/sso"
)

const (
	requestTimeout   = 8 * time.Second
	maxResponseBytes = 4 << 20
	maxRequests      = 64              // at once, so that a provider that hangs ties up little of the host
	discoveryMaxAge  = 5 * time.Minute // also how long a withdrawn key is trusted; a new one is fetched at once
)

// ErrProvider marks a failed request to the provider. The rest of such an error may name internal addresses.
var ErrProvider = errors.New("the identity provider is unreachable or misconfigured")

// Provider is contacted only during a login. It is safe for concurrent use.
type Provider struct {
	opt    sso.Options
	client *http.Client
	known  atomic.Pointer[discovery]
}

type discovery struct {
	provider *oidc.Provider
	fetched  time.Time

	Issuer      string   `json:"issuer"`
	KeysURL     string   `json:"jwks_uri"`
	Scopes      []string `json:"scopes_supported"`
	AuthMethods []string `json:"token_endpoint_auth_methods_supported"`
}

// New takes options that have passed their Check.
func New(opt sso.Options) *Provider {
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: &tls.Config{RootCAs: opt.RootCAs}, DisableKeepAlives: true}
	return &Provider{opt: opt, client: &http.Client{Transport: &boundedTransport{next: transport}, Timeout: requestTimeout}}
}

type boundedTransport struct {
	next http.RoundTripper
	open atomic.Int32
}

// RoundTrip implements http.RoundTripper.
func (t *boundedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	defer t.open.Add(-1)
	if t.open.Add(1) > maxRequests {
		return nil, fmt.Errorf("%d earlier requests are unanswered", maxRequests)
	}
	response, err := t.next.RoundTrip(r)
	if err == nil {
		response.Body = http.MaxBytesReader(nil, response.Body, maxResponseBytes)
	}
	return response, err
}

func (p *Provider) discover(ctx context.Context) (*discovery, error) {
	if d := p.known.Load(); d != nil && time.Since(d.fetched) < discoveryMaxAge {
		return d, nil
	}
	ctx = oidc.ClientContext(ctx, p.client)
	provider, err := oidc.NewProvider(ctx, p.opt.Issuer)
	mismatch, isMismatch := errors.AsType[*oidc.IssuerMismatchError](err)
	if isMismatch && strings.TrimSuffix(mismatch.Discovered, "/") == strings.TrimSuffix(p.opt.Issuer, "/") { // both have the same document
		provider, err = oidc.NewProvider(ctx, mismatch.Discovered)
	}
	d := &discovery{provider: provider, fetched: time.Now()}
	if err == nil {
		err = provider.Claims(d)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: discovery failed, so check issuer and ca in host.console.oidc: %w", ErrProvider, err)
	}
	p.known.Store(d)
	return d, nil
}

func (p *Provider) clientConfig(d *discovery) *oauth2.Config {
	c := &oauth2.Config{ClientID: p.opt.ClientID, RedirectURL: p.opt.RedirectURL, Endpoint: d.provider.Endpoint(), Scopes: p.scopes(d)}
	hasBasic, hasPost := slices.Contains(d.AuthMethods, "client_secret_basic"), slices.Contains(d.AuthMethods, "client_secret_post")
	switch { // otherwise both are tried, since a client may be registered for only one
	case p.opt.ClientSecret == nil, hasPost && !hasBasic:
		c.Endpoint.AuthStyle = oauth2.AuthStyleInParams
	case hasBasic && !hasPost:
		c.Endpoint.AuthStyle = oauth2.AuthStyleInHeader
	}
	return c
}

func (p *Provider) scopes(d *discovery) []string {
	scopes := p.opt.Scopes
	if len(scopes) == 0 {
		scopes = []string{oidc.ScopeEmail, oidc.ScopeProfile}
		if p.opt.UsesGroups() && slices.Contains(d.Scopes, "groups") { // Dex and Okta need it, and Google rejects it
			scopes = append(scopes, "groups")
		}
	}
	if slices.Contains(scopes, oidc.ScopeOpenID) {
		return scopes
	}
	return append([]string{oidc.ScopeOpenID}, scopes...)
}
