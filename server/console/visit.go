package console

import (
	"context"
	"encoding/base64"
	"errors"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"parley/api"
	"parley/broker"
	"parley/internal/text/english"
)

// visit is one request. Templates call its exported methods.
type visit struct {
	*Handler
	ctx context.Context
	w   http.ResponseWriter
	r   *http.Request

	user       *api.Principal  // nil before login
	roles      []api.Principal // of which user is the one in use; see rolesOf
	credential string          // from the session cookie
	local      bool            // the credential is from a login link, not a token
	largeForm  bool            // it counts towards maxLargeForms

	Problem     *problem // the page shows it above its content; see reject
	form        postedForm
	isReturning bool // to the page of a form that was rejected
}

// Param returns a value of the query or the posted form.
func (v *visit) Param(name string) string { return v.r.Form.Get(name) }

// number returns a parameter that must be a whole number, or 0 if it is absent.
func (v *visit) number(name string) (int64, error) {
	text := strings.TrimSpace(v.Param(name))
	if text == "" {
		return 0, nil
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 0 {
		return 0, broker.ErrInvalid.With("%s must be a whole number, got %.40q", name, text)
	}
	return n, nil
}

// With returns the current URL with some parameters replaced, on its first page unless they say otherwise. An empty value removes one.
func (v *visit) With(pairs ...any) string {
	return v.At(strings.TrimPrefix(v.r.URL.Path, "/"), pairs...)
}

// At is With for another page that takes the same parameters.
func (v *visit) At(page string, pairs ...any) string {
	query := v.r.URL.Query()
	query.Del("page")
	query.Del("from")
	maps.DeleteFunc(query, func(_ string, values []string) bool { return values[0] == "" })
	return v.link(page, query, pairs)
}

// Here returns the current URL, for a form to return to.
func (v *visit) Here() string {
	return v.link(strings.TrimPrefix(v.r.URL.Path, "/"), v.r.URL.Query(), nil)
}

// Namespace returns the name of the namespace.
func (v *visit) Namespace() string { return v.admin.Client().Namespace() }

// Posted reports whether the page answers a form, so that its URL cannot be fetched again.
func (v *visit) Posted() bool { return v.r.Method == http.MethodPost }

// Theme returns "light" or "dark" if the user has chosen one.
func (v *visit) Theme() string {
	if c, err := v.r.Cookie("parley_theme"); err == nil && (c.Value == "light" || c.Value == "dark") {
		return c.Value
	}
	return ""
}

// isRefresh reports whether the script is refreshing a page that is already shown.
func (v *visit) isRefresh() bool { return v.r.Header.Get("Parley-Live") != "" }

// returnURL returns the form's "back" parameter if it is a page of this console, and otherwise the overview.
func (v *visit) returnURL() string {
	back := v.Param("back")
	rest, inside := strings.CutPrefix(back, v.url(""))
	page, _, _ := strings.Cut(rest, "?")
	if _, err := url.Parse(back); err != nil || !inside || strings.HasPrefix(page, "/") || strings.Trim(page, "abcdefghijklmnopqrstuvwxyz/") != "" {
		return v.url("")
	}
	return back
}

func (v *visit) redirect(to string) error {
	if v.isReturning {
		return errors.New("a redirect would drop the error and the form")
	}
	http.Redirect(v.w, v.r, to, http.StatusSeeOther)
	return nil
}

// maxFlashBytes keeps the cookie below the 4 KiB that browsers store.
const maxFlashBytes = 1500

// done ends a request that changed something. The next page shows text once.
func (v *visit) done(to, text string) error {
	v.invalidate()
	v.setCookie("flash", base64.RawURLEncoding.EncodeToString([]byte(english.Truncate(text, maxFlashBytes))), 60)
	return v.redirect(to)
}

// record names the user in an event, for a change that has none of its own. The change has happened, so a failure only goes to the log.
func (v *visit) record(operation, queue, page string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(v.ctx), readTimeout)
	defer cancel()
	if err := v.admin.RecordChange(ctx, broker.ParsePath(queue).Entity, operation, page); err != nil {
		v.opt.Logger.Warn("a change was made, but its event was not stored", "user", v.user.Name, "operation", operation, "error", err)
	}
}

func (v *visit) takeFlash() string {
	c, err := v.r.Cookie(v.cookieName("flash"))
	if err != nil || v.isRefresh() {
		return ""
	}
	v.setCookie("flash", "", -1)
	text, _ := base64.RawURLEncoding.DecodeString(c.Value) // a damaged one shows nothing
	return string(text)
}

// pageSize is how many rows a list shows.
const pageSize = 50

// pager describes one page of a list.
type pager struct {
	First, Last, Total int // rows, from 1
	Previous, Next     string
}

// paginate returns the rows of the requested page. A page past the end shows the last one, because lists shrink while they are watched.
func paginate[T any](v *visit, rows []T) ([]T, pager) {
	pages := max(1, (len(rows)+pageSize-1)/pageSize)
	page := min(v.pageNumber(), pages)
	p := pager{First: (page-1)*pageSize + 1, Last: min(page*pageSize, len(rows)), Total: len(rows)}
	if page > 1 {
		p.Previous = v.With("page", page-1)
	}
	if page < pages {
		p.Next = v.With("page", page+1)
	}
	return rows[p.First-1 : p.Last], p
}

func (v *visit) pageNumber() int {
	page, _ := strconv.Atoi(v.Param("page"))
	return min(max(page, 1), 1<<20)
}

// matchesSearch reports whether one of the names contains the page's search text.
func (v *visit) matchesSearch(names ...string) bool {
	wanted := strings.ToLower(strings.TrimSpace(v.Param("q")))
	return slices.ContainsFunc(names, func(name string) bool { return strings.Contains(strings.ToLower(name), wanted) })
}

// cookieName includes the port, because browsers share cookies among all ports of a host.
func (v *visit) cookieName(purpose string) string {
	if _, port, err := net.SplitHostPort(v.r.Host); err == nil {
		purpose += "_" + port
	}
	return "parley_" + purpose
}

// setCookie uses SameSite=Lax, so that a link in an alert opens logged in. No GET request changes anything but the login.
func (v *visit) setCookie(purpose, value string, seconds int) {
	v.setNamedCookie(v.cookieName(purpose), value, seconds)
}

func (v *visit) setNamedCookie(name, value string, seconds int) {
	isSignOnOverTLS := v.provider != nil && isSignOn(v.r) && v.publicURL.Scheme == "https"
	http.SetCookie(v.w, &http.Cookie{
		Name: name, Value: value, Path: v.url(""), MaxAge: seconds, HttpOnly: true, SameSite: http.SameSiteLaxMode,
		Secure: v.r.TLS != nil || v.r.Header.Get("X-Forwarded-Proto") == "https" || isSignOnOverTLS,
	})
}
