package console

import (
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/admin"
	"parley/api"
	"parley/broker"
)

// The session cookie holds the access token itself, so that any host behind a load balancer can check it, and revoking the token ends the session.
const sessionLifetime = 12 * time.Hour

var errNoSession = broker.ErrUnauthenticated.With("the session has ended: log in again")

// localLogins are the sessions of the user who started this process. They need no token, because that person has the Redis credentials anyway.
type localLogins struct {
	mu       sync.Mutex
	codes    map[[sha256.Size]byte]api.Principal // unused login links
	sessions map[[sha256.Size]byte]api.Principal
}

// LoginPath returns the path and query of a link that logs in as user without a token. It works once, and only on this Handler.
func (h *Handler) LoginPath(user api.Principal) string {
	code := strings.ToLower(rand.Text())
	l := &h.logins
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.codes == nil {
		l.codes, l.sessions = map[[sha256.Size]byte]api.Principal{}, map[[sha256.Size]byte]api.Principal{}
	}
	l.codes[sha256.Sum256([]byte(code))] = user
	return h.url("login", "code", code)
}

// redeem exchanges the code of a login link for a session.
func (l *localLogins) redeem(code string) (session string, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	key := sha256.Sum256([]byte(code))
	user, ok := l.codes[key]
	if !ok {
		return "", false
	}
	delete(l.codes, key)
	session = rand.Text()
	l.sessions[sha256.Sum256([]byte(session))] = user
	return session, true
}

func (l *localLogins) user(session string) (api.Principal, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	user, ok := l.sessions[sha256.Sum256([]byte(session))]
	return user, ok
}

func (l *localLogins) end(session string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.sessions, sha256.Sum256([]byte(session)))
}

// allowsHost defends a listener on loopback against DNS rebinding, by which a web page could reach it under the page's own name.
func (h *Handler) allowsHost(r *http.Request) bool {
	if local, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr); !ok || !local.IP.IsLoopback() {
		return true
	}
	name := strings.ToLower(r.Host)
	if host, _, err := net.SplitHostPort(name); err == nil {
		name = host
	}
	if ip, err := netip.ParseAddr(strings.Trim(name, "[]")); err == nil && (ip.IsLoopback() || ip.IsUnspecified()) {
		return true
	}
	return name == "localhost" || h.isAllowedHost(name)
}

// isAllowedHost ignores the port of an entry, as allowsHost does that of a request.
func (h *Handler) isAllowedHost(name string) bool {
	return slices.ContainsFunc(h.opt.AllowedHosts, func(allowed string) bool {
		return strings.EqualFold((&url.URL{Host: allowed}).Hostname(), strings.Trim(name, "[]"))
	})
}

// allowsOrigin accepts a form from an allowed host whose proxy has replaced the Host header. Only over plain HTTP is that needed: otherwise
// browsers send Sec-Fetch-Site, which decides.
func (h *Handler) allowsOrigin(r *http.Request) bool {
	origin, err := url.Parse(r.Header.Get("Origin"))
	return err == nil && origin.Host != "" && r.Header.Get("Sec-Fetch-Site") == "" && h.isAllowedHost(origin.Hostname())
}

// cookieName includes the port, because browsers share cookies among all ports of a host.
func (v *visit) cookieName(purpose string) string {
	if _, port, err := net.SplitHostPort(v.r.Host); err == nil {
		purpose += "_" + port
	}
	return "parley_" + purpose
}

// setCookie uses SameSite=Lax, so that a link in an alert opens logged in. No GET request changes anything.
func (v *visit) setCookie(purpose, value string, seconds int) {
	http.SetCookie(v.w, &http.Cookie{
		Name: v.cookieName(purpose), Value: value, Path: v.url(""), MaxAge: seconds, HttpOnly: true, SameSite: http.SameSiteLaxMode,
		Secure: v.r.TLS != nil || v.r.Header.Get("X-Forwarded-Proto") == "https",
	})
}

// admit authenticates the request, checks its role and its CSRF token, and parses its form.
func (v *visit) admit(need access) error {
	if need == public {
		return v.parseForm(maxLoginBytes)
	}
	if err := v.authenticate(); err != nil {
		return err
	}
	permission := api.PermissionRead
	if need == writer {
		permission = api.PermissionManage
	}
	if err := v.user.CheckRole(permission); err != nil {
		return err
	}
	if err := v.awaitFormMemory(); err != nil {
		return err
	}
	if err := v.parseForm(maxFormBytes); err != nil {
		return err
	}
	if v.Posted() && !hmac.Equal([]byte(v.r.PostForm.Get("csrf")), []byte(v.CSRF())) {
		return broker.ErrForbidden.With("the form belongs to another session: reload its page and try again")
	}
	return nil
}

func (v *visit) authenticate() error {
	cookie, err := v.r.Cookie(v.cookieName("session"))
	if err != nil {
		return errNoSession
	}
	user, local := v.logins.user(cookie.Value)
	actor := user.Name
	if !local {
		if user, err = v.admin.Authenticate(v.ctx, cookie.Value); errors.Is(err, broker.ErrUnauthenticated) {
			return errNoSession
		} else if err != nil {
			return err
		}
		actor = user.Actor()
	}
	v.user, v.credential, v.local, v.ctx = &user, cookie.Value, local, broker.WithActor(admin.WithPrincipal(v.ctx, user), actor)
	return nil
}

// awaitFormMemory makes a large form wait until few others are in memory, because parsing one takes several times its size.
func (v *visit) awaitFormMemory() error {
	if n := v.r.ContentLength; n >= 0 && n <= smallFormBytes {
		return nil
	}
	select {
	case v.largeForms <- struct{}{}:
		v.largeForm = true
		return nil
	case <-v.ctx.Done():
		return broker.ErrQuota.With("the console is handling too many large forms; nothing was done, so try again")
	}
}

func (v *visit) releaseForm() {
	if v.largeForm {
		<-v.largeForms
	}
}

func (v *visit) parseForm(limit int64) error {
	v.r.Body = http.MaxBytesReader(v.w, v.r.Body, limit)
	err := v.r.ParseForm()
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
		return broker.ErrMessageSize.With("the form is larger than %s", byteSize(limit))
	}
	if err != nil {
		return broker.ErrInvalid.With("the request is malformed: %v", err)
	}
	return nil
}

// CSRF returns the token that every form of this session must carry.
func (v *visit) CSRF() string {
	mac := hmac.New(sha256.New, []byte(v.credential))
	mac.Write([]byte("console form"))
	return hex.EncodeToString(mac.Sum(nil))
}

// User returns nil before login.
func (v *visit) User() *api.Principal { return v.user }

// Unscoped reports whether the user may see the whole namespace.
func (v *visit) Unscoped() bool { return v.user.Unscoped() }

// Sees reports whether path is in the user's scope.
func (v *visit) Sees(path string) bool { return v.user.InScope(path) }

// Manages reports whether the user may change what is in scope.
func (v *visit) Manages() bool { return v.user.Role.Allows(api.PermissionManage) }

// ManagesAll reports whether the user may change what belongs to the whole namespace, such as plugins.
func (v *visit) ManagesAll() bool { return v.user.Can(api.PermissionManage, "") }

func (v *visit) checkSees(path string) error    { return v.user.Check(api.PermissionRead, path) }
func (v *visit) checkManages(path string) error { return v.user.Check(api.PermissionManage, path) }

func (v *visit) checkSends(path string) error {
	return v.admin.AuthorizeEnqueue(v.ctx, *v.user, api.PermissionManage, path)
}

func showLogin(v *visit) error {
	code := v.Param("code")
	if code == "" || v.r.Method == http.MethodHead { // a link checker must not use up the link
		return v.renderLogin(nil)
	}
	if session, ok := v.logins.redeem(code); ok {
		v.setCookie("session", session, int(30*24*time.Hour/time.Second)) // it ends with this process
		return v.redirect(v.url(""))
	}
	if v.authenticate() == nil {
		return v.redirect(v.url(""))
	}
	return v.renderLogin(broker.ErrUnauthenticated.With("This link has already been used. Restart the command for a new one, or log in with a token"))
}

func (v *visit) renderLogin(err error) error {
	if err == nil {
		return v.render("login", "", "Log in", nil)
	}
	p := v.problem(err)
	return v.renderStatus(p.Status, "login", "", "Log in", p)
}

func login(v *visit) error {
	token := strings.TrimSpace(v.r.PostForm.Get("token"))
	user, err := v.admin.Authenticate(v.ctx, token)
	if err = cmp.Or(err, user.CheckRole(api.PermissionRead)); err != nil {
		return v.renderLogin(err)
	}
	v.setCookie("session", token, int(sessionLifetime/time.Second))
	return v.redirect(v.returnURL())
}

func logout(v *visit) error {
	v.logins.end(v.credential)
	v.setCookie("session", "", -1)
	return v.redirect(v.url("login"))
}
