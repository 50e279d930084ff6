package console

import (
	"net/http"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
)

// The session cookie holds a secret of its own, whose hash is in Redis, so that any host behind a load balancer can check it.
const sessionLifetime = 12 * time.Hour

// LoginPath returns the path and query of a link that logs in as user without a token. It works once, and only on this Handler.
func (h *Handler) LoginPath(user api.Principal) string {
	return h.url("login", "code", h.logins.invite(user))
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
	session, err := v.admin.AuthenticateAndLogIn(v.ctx, strings.TrimSpace(v.r.PostForm.Get("token")), sessionLifetime)
	if err != nil {
		return v.renderLogin(err)
	}
	v.setCookie("session", session, int(sessionLifetime/time.Second))
	return v.redirect(v.returnURL())
}

func logout(v *visit) error {
	if err := v.admin.EndLogin(v.ctx, v.credential); err != nil {
		return err
	}
	v.logins.end(v.credential)
	v.setCookie("session", "", -1)
	if v.provider != nil { // its own session goes on, and would let the next click in
		return v.redirect(v.url("login", "again", 1))
	}
	return v.redirect(v.url("login"))
}
