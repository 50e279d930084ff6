package console

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"sync"
	"testing"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/coreos/go-oidc/v3/oidc/oidctest"
	"golang.org/x/oauth2"

	"parley/api"
)

type claims = map[string]any

// provider is an OpenID provider with a private CA, which signs whatever a test tells it to.
type provider struct {
	*httptest.Server
	site *site

	mu       sync.Mutex
	key      *ecdsa.PrivateKey
	idTokens map[string]string // by PKCE challenge

	signedUserInfo string
}

// withProvider returns a site on which the group support operates shop*. Its two hosts take turns in answering.
func withProvider(t *testing.T, redisURL string, lifetime time.Duration) (*site, *provider) {
	s := newSite(t, redisURL)
	p := &provider{site: s, idTokens: map[string]string{}}
	p.rotateKey()
	p.Server = httptest.NewTLSServer(p)
	t.Cleanup(p.Close)
	hosts := make(chan *Handler, 2)
	s.server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host := <-hosts
		hosts <- host
		host.ServeHTTP(w, r)
	}))
	t.Cleanup(s.server.Close)
	opt := &OIDC{
		Issuer: p.URL + "/", ClientID: "parley", RedirectURL: s.server.URL + prefix + "/login/callback", RootCAs: x509.NewCertPool(),
		SessionLifetime: lifetime, Allow: []OIDCRule{
			{Groups: []string{"support"}, Role: api.RoleOperate, Entities: []string{"shop*"}},
			{Groups: []string{"owners"}, Role: api.RoleManage, Entities: []string{"own*"}},
			{Groups: []string{"staff"}, Role: api.RoleRead},
		},
	}
	opt.RootCAs.AddCert(p.Certificate())
	for range cap(hosts) {
		host, err := New(Options{Admin: s.admin, Prefix: prefix, OIDC: opt})
		s.ok(err)
		t.Cleanup(host.Close)
		hosts <- host
	}
	return s, p
}

func (p *provider) rotateKey() {
	p.mu.Lock()
	defer p.mu.Unlock()
	var err error
	p.key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	p.site.ok(err)
}

func (p *provider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var answer claims
	switch r.URL.Path {
	case "/keys":
		(&oidctest.Server{PublicKeys: []oidctest.PublicKey{{PublicKey: p.key.Public(), KeyID: "k", Algorithm: oidc.ES256}}}).ServeHTTP(w, r)
		return
	case "/token":
		answer = claims{"access_token": "a", "id_token": p.idTokens[oauth2.S256ChallengeFromVerifier(r.FormValue("code_verifier"))]}
	case "/userinfo":
		if r.Header.Get("Authorization") != "Bearer a" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		if p.signedUserInfo != "" {
			w.Header().Set("Content-Type", "application/jwt")
			_, _ = w.Write([]byte(p.signedUserInfo))
			return
		}
		answer = claims{"sub": "ada", "groups": "support", "email_verified": nil, "profile": claims{}}
	default:
		answer = claims{
			"issuer": p.URL, "authorization_endpoint": p.URL + "/auth", "token_endpoint": p.URL + "/token", "jwks_uri": p.URL + "/keys",
			"userinfo_endpoint": p.URL + "/userinfo", "id_token_signing_alg_values_supported": []string{oidc.ES256},
		}
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(answer) // the test fails anyway
}

// authorize begins a login, and returns the callback for Ada's ID token with some claims changed.
func (p *provider) authorize(b *browser, back string, changed claims) string {
	b.http.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	target, err := b.get("login/oidc?back=" + url.QueryEscape(back)).want(http.StatusSeeOther).Location()
	b.ok(err)
	b.http.CheckRedirect = func(r *http.Request, _ []*http.Request) error {
		if "http://"+r.URL.Host != b.server.URL {
			b.t.Fatalf("redirected to %s", r.URL)
		}
		return nil
	}
	query := target.Query()
	token := claims{
		"iss": p.URL, "aud": "parley", "sub": "ada", "exp": time.Now().Add(time.Hour).Unix(), "nonce": query.Get("nonce"),
		"email": "Ada@example.com", "email_verified": true,
	}
	maps.Copy(token, changed)
	text, err := json.Marshal(token)
	b.ok(err)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idTokens[query.Get("code_challenge")] = oidctest.SignIDToken(p.key, "k", oidc.ES256, string(text))
	return "login/callback?code=c&state=" + query.Get("state")
}

// signOn returns a browser in which Ada is logged in, and the secret of its session.
func (p *provider) signOn(changed claims) (*browser, string) {
	b := p.site.anonymous()
	r := b.get(p.authorize(b, "", changed)).want(http.StatusOK, "ada@example.com ", " operate ", " shop*")
	b.csrf = r.form("logout").Get("csrf")
	return b, b.http.Jar.Cookies(r.Request.URL)[0].Value
}
