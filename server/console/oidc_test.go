package console

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/coreos/go-oidc/v3/oidc/oidctest"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/testkit/redistest"
)

const signOnButton = "Log in with single sign-on"

func TestASignOnIsRejected(t *testing.T) {
	t.Parallel()
	s, p := withProvider(t, redistest.Shared(t).URL(), 0)
	b := s.anonymous()
	for want, changed := range map[string]claims{
		"different provider":     {"iss": p.URL + "/other"},
		"expected audience":      {"aud": "other"},
		"another client":         {"aud": []string{"parley", "other"}, "azp": "other"},
		"another audience":       {"aud": []string{"parley", "other"}},
		"nonce of another login": {"nonce": "other"},
		"has expired":            {"exp": time.Now().Add(-2 * time.Minute).Unix()},
		"no subject":             {"sub": ""},
		"another person":         {"sub": "bob"},
	} {
		b.get(p.authorize(b, "", changed)).want(http.StatusUnauthorized, want)
	}
	b.get(p.authorize(b, "", claims{"groups": "sales"})).want(http.StatusForbidden, "admits ada@example.com", "sales")
	b.get(p.authorize(b, "", nil)+"x").want(http.StatusUnauthorized, "did not begin in this browser")
	b.get(p.authorize(s.anonymous(), "", nil)).want(http.StatusUnauthorized, "did not begin in this browser")
	b.get(p.authorize(b, "", nil)+"&iss=other").want(http.StatusUnauthorized, "different provider")
	b.get(p.authorize(b, "", nil)+"&error=access_denied&error_description="+url.QueryEscape(markup)).want(http.StatusUnauthorized, markup)
	b.get(p.authorize(b, "", nil)+"&error=invalid_scope").want(http.StatusUnauthorized, "host.console.oidc.scopes")
	p.rotateKey()
	withUnpublishedKey := p.authorize(b, "", nil)
	p.rotateKey()
	b.get(withUnpublishedKey).want(http.StatusUnauthorized, "signature")
	b.get("").want(http.StatusOK, signOnButton)
}

func TestASignOnVerifiesSignedUserInfo(t *testing.T) {
	t.Parallel()
	s, p := withProvider(t, redistest.Shared(t).URL(), 0)
	p.signedUserInfo = oidctest.SignIDToken(p.key, "k", oidc.ES256, `{"sub": "ada", "groups": "support", "email_verified": null}`)
	p.signOn(nil)
	p.rotateKey()
	b := s.anonymous()
	b.get(p.authorize(b, "", nil)).want(http.StatusServiceUnavailable)
}

func TestASignOnReturnsOnlyToTheConsole(t *testing.T) {
	t.Parallel()
	s, p := withProvider(t, redistest.Shared(t).URL(), 0)
	for _, back := range []string{"https://other.example/", "//other.example", `/\other.example`, prefix + "/../../x"} {
		b := s.anonymous()
		if r := b.get(p.authorize(b, back, nil)).want(http.StatusOK); r.Request.URL.Path != prefix+"/" {
			t.Errorf("%s led to %s", back, r.Request.URL)
		}
	}
}

func TestSignOnsInSeveralTabs(t *testing.T) {
	t.Parallel()
	s, p := withProvider(t, redistest.Shared(t).URL(), 0)
	b := s.anonymous()
	for range 20 { // abandoned
		p.authorize(b, prefix+"/queues?q="+strings.Repeat("x", 1400), nil)
	}
	first, second := p.authorize(b, prefix+"/queues?q=a", nil), p.authorize(b, prefix+"/hosts", nil)
	r := b.get(first).want(http.StatusOK)
	if size := len(r.Request.Header.Get("Cookie")); r.Request.URL.RequestURI() != prefix+"/queues?q=a" || size > 7000 {
		t.Errorf("the first tab is at %s, with %d bytes of cookies", r.Request.URL, size)
	}
	b.get(second).want(http.StatusOK, "Hosts · Parley")
	b.get(first).want(http.StatusOK, "Overview · Parley")
	b.post("logout", r.form("logout")).want(http.StatusOK, signOnButton)
}

func TestASignOnAllowsForNewKeysSkewAndManyGroups(t *testing.T) {
	t.Parallel()
	_, p := withProvider(t, redistest.Shared(t).URL(), 0)
	p.signOn(claims{"nbf": time.Now().Add(2 * time.Minute).Unix()})
	p.signOn(claims{"exp": time.Now().Add(-time.Second).Unix()})
	p.rotateKey()
	p.signOn(claims{"groups": append(slices.Repeat([]string{"some other group"}, 10_000), "support")})
}

func TestASessionEndsAndIsNoToken(t *testing.T) {
	t.Parallel()
	for _, redisURL := range []string{redistest.Shared(t).URL(), ""} {
		s, p := withProvider(t, redisURL, 0)
		laptop, secret := p.signOn(nil)
		phone, phoneSecret := p.signOn(nil)
		listed, err := s.admin.Tokens(s.ctx)
		if s.ok(err); len(listed) != 2 || listed[0].ExpiresAt.Time().Sub(listed[0].CreatedTime.Time()) != sessionLifetime {
			t.Fatalf("listed %+v", listed)
		}
		if _, err := s.admin.Authenticate(s.ctx, secret); !errors.Is(err, broker.ErrUnauthenticated) {
			t.Errorf("the session as a bearer token: %v", err)
		}
		manager := admin.WithPrincipal(s.ctx, api.Principal{Name: listed[0].Name, Role: api.RoleManage})
		if _, err := s.admin.CreateToken(manager, api.CreateTokenRequest{Name: "t", Role: api.RoleRead}); !errors.Is(err, broker.ErrForbidden) {
			t.Errorf("a person creates a token: %v", err)
		}
		laptop.post("logout", url.Values{}).want(http.StatusOK, signOnButton)
		if _, err := s.admin.AuthenticateLogin(s.ctx, secret); !errors.Is(err, broker.ErrUnauthenticated) {
			t.Errorf("a copy of the cookie after the logout: %v", err)
		}
		phone.get("").want(http.StatusOK, "ada@example.com")
		bulkAction, cancel := s.admin.WhileAuthenticated(s.ctx, phoneSecret)
		s.ok(s.admin.RevokeToken(s.ctx, "user:Ada@Example.com"))
		phone.get("").want(http.StatusOK, signOnButton)
		<-bulkAction.Done()
		cancel()
	}
}

func TestAPersonsRolesAddUp(t *testing.T) {
	t.Parallel()
	s, p := withProvider(t, redistest.Shared(t).URL(), 0)
	ada, _ := p.signOn(claims{"groups": []string{"staff", "support", "owners"}})
	for label, role := range map[string]api.Role{"own-": api.RoleManage, "shop-": api.RoleOperate, "bank-": api.RoleRead} {
		changes := s.addShop(label).changes()
		changes["queue/status"].Set("status", "disabled")
		page := ada.get("queue/job?"+changes["queue/job/retry"].Encode()).want(http.StatusOK, label)
		if offered := strings.Contains(page.body, `id="retry"`); offered != role.Allows(operator) {
			t.Errorf("%s: a retry is offered: %t", label, offered)
		}
		for change, need := range map[string]api.Permission{"queue/job/retry": operator, "queue/status": writer} {
			if denied := ada.post(change, changes[change]).StatusCode == http.StatusForbidden; denied == role.Allows(need) {
				t.Errorf("%s: %s is denied: %t", label, change, denied)
			}
		}
	}
}

func TestASessionExpires(t *testing.T) {
	t.Parallel()
	s, p := withProvider(t, redistest.Shared(t).URL(), time.Second)
	b := s.anonymous()
	callback := b.get(p.authorize(b, prefix+"/login", nil)).Request.Response
	session := callback.Cookies()[1] // the first deletes the attempt
	redistest.Eventually(t, "the session expires", func() bool {
		return strings.Contains(s.anonymous().do(http.MethodGet, "", nil, "Cookie", session.Name+"="+session.Value).body, signOnButton)
	})
}

func TestEventsNameThePersonAndAnOutageStopsOnlyNewSignOns(t *testing.T) {
	t.Parallel()
	s, p := withProvider(t, redistest.Shared(t).URL(), 0)
	shop := s.addShop("shop-")
	ada, _ := p.signOn(nil)
	late := s.anonymous()
	callback := p.authorize(late, "", nil)
	p.Close()
	if r := late.get(callback).want(http.StatusServiceUnavailable, "log in with a token"); strings.Contains(r.body, p.URL) {
		t.Error("the page shows the provider's address")
	}
	s.login(api.RoleRead)
	for _, change := range []string{"queue/job/retry", "queue/job/cancel", "queue/job/rerun", "deadletters/resubmit"} {
		ada.finish(change, shop.changes()[change])
	}
	var hers []string
	s.ok(s.admin.Events(s.ctx, api.EventQuery{}, func(e api.Event) bool {
		if e.Fields["client"] == "user:ada@example.com" {
			hers = append(hers, string(e.Type), fmt.Sprint(e.Fields["operation"]))
		}
		return true
	}))
	for _, want := range []string{"retryJob", "job_cancelled", "job_rerun", "startBulkResubmit", "resubmitted"} {
		if !slices.Contains(hers, want) {
			t.Errorf("her events %v lack %s", hers, want)
		}
	}
}
