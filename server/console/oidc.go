package console

import (
	"cmp"
	"encoding/base64"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/config/sso"
	"parley/internal/text/english"
	"parley/server/console/internal/openid"
)

// OIDC configures single sign-on with OpenID Connect. Its fields are those of host.console.oidc in the config file.
type OIDC = sso.Options

// OIDCRule is an element of OIDC.Allow.
type OIDCRule = sso.Rule

// Each login under way has its own cookie, so that tabs do not disturb each other. Together they must fit a proxy's 8 KiB for a header.
const (
	attemptCookie   = "parley_login_" // and the state
	attemptLifetime = 30 * time.Minute
	maxAttemptBytes = 4 << 10 // of the earlier ones
	maxReturnBytes  = 1500
)

var errNoOIDC = broker.ErrUnknownEntity.With("this host has no single sign-on: set host.console.oidc, or log in with a token")

func (h *Handler) enableOIDC(opt OIDC) error {
	if err := opt.Check(h.opt.Prefix); err != nil {
		return broker.ErrInvalid.With("oidc: %v", err)
	}
	h.provider = openid.New(opt)
	h.publicURL, _ = url.Parse(opt.RedirectURL) // it was checked
	h.opt.AllowedHosts = append(slices.Clone(h.opt.AllowedHosts), h.publicURL.Host)
	return nil
}

// SignOnURL returns the link that begins a single sign-on, or "". It has the callback's origin, since only that gets its cookie back.
func (v *visit) SignOnURL() string {
	if v.provider == nil {
		return ""
	}
	return v.publicURL.Scheme + "://" + v.publicURL.Host + v.url("login/oidc", "back", v.returnURL(), "again", v.Param("again"))
}

// isSignOn reports whether the request is one of the two that call the provider.
func isSignOn(r *http.Request) bool { return strings.HasPrefix(r.URL.Path, "/login/") }

func beginSignOn(v *visit) error {
	if v.provider == nil {
		return v.renderLogin(errNoOIDC)
	}
	attempt, target, err := v.provider.Begin(v.ctx, v.Param("again") != "")
	if err != nil {
		return v.failSignOn(err)
	}
	back := v.returnURL()
	if len(back) > maxReturnBytes {
		back = ""
	}
	v.dropOldAttempts()
	value := attempt.Nonce + "." + attempt.Verifier + "." + base64.RawURLEncoding.EncodeToString([]byte(back))
	v.setNamedCookie(attemptCookie+attempt.State, value, int(attemptLifetime/time.Second))
	return v.redirect(target)
}

func (v *visit) dropOldAttempts() {
	size := 0
	for _, c := range slices.Backward(v.r.Cookies()) { // browsers send the oldest first
		if !strings.HasPrefix(c.Name, attemptCookie) {
			continue
		}
		if size += len(c.Name) + len(c.Value); size > maxAttemptBytes {
			v.setNamedCookie(c.Name, "", -1)
		}
	}
}

// takeAttempt finds the attempt of a callback's state, and restores its return address.
func (v *visit) takeAttempt() (attempt openid.Attempt, found bool) {
	cookie, err := v.r.Cookie(attemptCookie + v.Param("state"))
	if err != nil {
		return attempt, false
	}
	v.setNamedCookie(cookie.Name, "", -1)
	parts := strings.Split(cookie.Value, ".")
	if len(parts) != 3 {
		return attempt, false
	}
	back, _ := base64.RawURLEncoding.DecodeString(parts[2]) // returnURL checks it
	v.r.Form.Set("back", string(back))
	return openid.Attempt{State: v.Param("state"), Nonce: parts[0], Verifier: parts[1]}, true
}

func finishSignOn(v *visit) error {
	if v.provider == nil {
		return v.renderLogin(errNoOIDC)
	}
	attempt, found := v.takeAttempt()
	if !found && v.authenticate() == nil { // the Back button
		return v.redirect(v.url(""))
	}
	if !found {
		return v.renderLogin(broker.ErrUnauthenticated.With("this login has expired, or did not begin in this browser: allow cookies, and log in again"))
	}
	person, err := v.provider.Finish(v.ctx, attempt, v.r.URL.Query())
	if err != nil {
		return v.failSignOn(err)
	}
	if err := v.beginSession(person); err != nil {
		return v.renderLogin(err)
	}
	return v.redirect(v.returnURL())
}

// beginSession keeps an equal session of the browser, so that the forms and bulk actions of other tabs go on working. It ends any other.
func (v *visit) beginSession(person api.Principal) error {
	ctx := broker.WithActor(admin.WithPrincipal(v.ctx, api.Principal{Name: "console", Role: api.RoleManage}), person.Actor())
	if cookie, err := v.r.Cookie(v.cookieName("session")); err == nil {
		current, _ := v.admin.AuthenticateLogin(ctx, cookie.Value) // nobody, if it has ended
		if current.Name == person.Name && sso.SameAccess(current, person) {
			return nil
		}
		if err := v.admin.EndLogin(ctx, cookie.Value); err != nil {
			return err
		}
	}
	lifetime := cmp.Or(v.opt.OIDC.SessionLifetime, sessionLifetime)
	secret, err := v.admin.BeginLogin(ctx, person, lifetime)
	if err == nil {
		v.setCookie("session", secret, int(lifetime/time.Second))
	}
	return err
}

func (v *visit) failSignOn(err error) error {
	v.opt.Logger.Warn("a single sign-on failed", "error", english.Truncate(err.Error(), 2000))
	if errors.Is(err, openid.ErrProvider) {
		detail := openid.ErrProvider.Error() + "; the host's log has the cause. Try again, or log in with a token"
		p := &problem{Status: http.StatusServiceUnavailable, Heading: "Single sign-on is unavailable", Detail: detail}
		return v.renderStatus(p.Status, "login", "", "Log in", p)
	}
	v.r.Form.Set("again", "1") // or the provider would choose the same account
	return v.renderLogin(err)
}
