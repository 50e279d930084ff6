package console

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net/http"

	"parley/api"
	"parley/broker"
	"parley/internal/text/english"
)

// What a route requires of its caller's role. The use case checks the scope.
const (
	public   api.Permission = ""
	reader                  = api.PermissionRead
	operator                = api.PermissionOperate
	writer                  = api.PermissionManage
)

// Limits of forms.
const (
	maxLoginBytes  = 4 << 10
	maxFormBytes   = 5 << 20 // an editable body, percent-encoded
	smallFormBytes = 64 << 10
	maxLargeForms  = 4 // at once; further ones wait
)

var errNoSession = broker.ErrUnauthenticated.With("the session has ended: log in again")

// admit authenticates the request, checks its role and its CSRF token, and parses its form.
func (v *visit) admit(need api.Permission) error {
	if need == public {
		return v.parseForm(maxLoginBytes)
	}
	if err := v.authenticate(); err != nil {
		_ = v.parseForm(smallFormBytes) // only to show its text
		return err
	}
	if err := v.user.CheckRole(need); err != nil {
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
		if user, err = v.admin.AuthenticateLogin(v.ctx, cookie.Value); errors.Is(err, broker.ErrUnauthenticated) {
			return errNoSession
		} else if err != nil {
			return err
		}
		actor = user.Actor()
	}
	v.roles, v.credential, v.local, v.ctx = rolesOf(user), cookie.Value, local, broker.WithActor(v.ctx, actor)
	v.actAs(user)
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
		return broker.ErrMessageSize.With("the form is larger than %s", english.Bytes(limit))
	}
	if err != nil {
		return broker.ErrInvalid.With("the request is malformed: %v", err)
	}
	if v.Posted() && v.r.Form.Has("back") {
		v.form.back = v.returnURL()
	}
	if v.Posted() {
		v.form.path, v.form.values = v.r.URL.Path, v.r.Form
	}
	return nil
}

// CSRF returns the token that every form of this session must carry.
func (v *visit) CSRF() string {
	mac := hmac.New(sha256.New, []byte(v.credential))
	mac.Write([]byte("console form"))
	return hex.EncodeToString(mac.Sum(nil))
}
