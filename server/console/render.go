package console

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"errors"
	"fmt"
	"html/template"
	"io/fs"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"strings"
	"sync"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/text/english"
	"parley/server/console/internal/view"
)

//go:embed static templates
var files embed.FS

// assetVersion changes with the static files, so that browsers can cache them for good.
var assetVersion = sync.OnceValue(func() string {
	sum := sha256.New()
	names, _ := fs.Glob(files, "static/*") // the pattern is valid
	for _, name := range names {
		content, _ := files.ReadFile(name)
		sum.Write(content)
	}
	return hex.EncodeToString(sum.Sum(nil)[:6])
})

var assetTypes = map[string]string{".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml"}

func serveAsset(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("file")
	content, err := files.ReadFile("static/" + name)
	if err != nil {
		http.NotFound(w, r)
		return
	}
	if r.URL.Query().Get("v") == assetVersion() { // during a rolling upgrade, a page may come from another build
		w.Header().Set("Cache-Control", "max-age=31536000, immutable")
	}
	w.Header().Set("Content-Type", assetTypes[path.Ext(name)])
	_, _ = w.Write(content)
}

// parsePages combines each page with the layout and the shared fragments.
func (h *Handler) parsePages() map[string]*template.Template {
	funcs := template.FuncMap{
		"url": h.url, "item": itemValue, "retainedKey": retainedKey, "escapeID": url.QueryEscape, "queueURL": h.queueURL, "messagesURL": h.messagesURL, "messageURL": h.messageURL, "jobURL": h.jobURL, "traceURL": h.externalTraceURL,
		"asset":     func(name string) string { return h.url("static/"+name, "v", assetVersion()) },
		"eventText": func(e api.Event) string { return english.Truncate(admin.EventText(&e.Event), 400) },
	}
	shared := template.Must(template.New("").Funcs(view.Funcs()).Funcs(funcs).ParseFS(files, "templates/shared/*.html"))
	pages := map[string]*template.Template{}
	names, _ := fs.Glob(files, "templates/*.html") // the pattern is valid
	for _, name := range names {
		pages[strings.TrimSuffix(path.Base(name), ".html")] = template.Must(template.Must(shared.Clone()).ParseFS(files, name))
	}
	return pages
}

// page is what a template receives.
type page struct {
	*visit
	Title   string
	Section string // the item of the navigation that is current
	Flash   string
	Data    any
}

// render writes the template name, with the status of the page's Problem or else 200.
func (v *visit) render(name, section, title string, data any) error {
	if v.Problem != nil {
		return v.renderStatus(v.Problem.Status, name, section, title, data)
	}
	return v.renderStatus(http.StatusOK, name, section, title, data)
}

func (v *visit) renderStatus(status int, name, section, title string, data any) error {
	var out bytes.Buffer
	if err := v.pages[name].ExecuteTemplate(&out, "layout", page{v, title, section, v.takeFlash(), data}); err != nil {
		return fmt.Errorf("render the page %s: %w", name, err)
	}
	v.w.Header().Set("Content-Type", "text/html; charset=utf-8")
	v.w.WriteHeader(status)
	_, _ = v.w.Write(revealDirections(out.Bytes())) // the browser has gone
	return nil
}

const directionControls = "\u202a\u202b\u202c\u202d\u202e\u2066\u2067\u2068\u2069"

var markupOrDirection = regexp.MustCompile(`(?s)<textarea.*?</textarea>|<[^>]*>|[` + directionControls + `]`)

// revealDirections writes the characters that would reverse the rest of a sentence as escapes. Values of forms and links stay as they are.
func revealDirections(page []byte) []byte {
	if !bytes.ContainsAny(page, directionControls) {
		return page
	}
	return markupOrDirection.ReplaceAllFunc(page, func(found []byte) []byte {
		if found[0] == '<' {
			return found
		}
		return fmt.Appendf(nil, `\u%04x`, bytes.Runes(found)[0])
	})
}

// problem is an error as a page shows it.
type problem struct {
	Status  int
	Heading string
	Detail  string
	Hint    string // for the command line
	Outage  bool
}

func newProblem(err error) *problem {
	p := &problem{Status: http.StatusInternalServerError, Heading: "Something went wrong"}
	p.Detail, p.Hint = broker.Explain(err)
	switch broker.KindOf(err) {
	case broker.ErrorInvalid:
		p.Status, p.Heading = http.StatusBadRequest, "That is not valid"
	case broker.ErrorUnauthenticated:
		p.Status, p.Heading = http.StatusUnauthorized, "Not logged in"
	case broker.ErrorForbidden:
		p.Status, p.Heading = http.StatusForbidden, "Not allowed"
	case broker.ErrorNotFound:
		p.Status, p.Heading = http.StatusNotFound, "Not found"
	case broker.ErrorConflict, broker.ErrorQuota:
		p.Status, p.Heading = http.StatusConflict, "Not possible right now"
	case broker.ErrorTooLarge:
		p.Status, p.Heading = http.StatusRequestEntityTooLarge, "Too large"
	case broker.ErrorOutcomeUnknown:
		p.Status, p.Heading = http.StatusServiceUnavailable, "The outcome is unknown"
	case broker.ErrorCanceled:
		p.Status, p.Heading, p.Detail, p.Outage = http.StatusServiceUnavailable, "Redis is unreachable", "it did not answer in time", true
	case broker.ErrorUnavailable:
		p.Status, p.Heading, p.Outage = http.StatusServiceUnavailable, "Redis is unreachable", true
	}
	return p
}

// problem is newProblem without what the caller may not learn: the address of Redis, or similar names that are out of scope.
func (v *visit) problem(err error) *problem {
	p := newProblem(err)
	switch {
	case v.user == nil && p.Status >= http.StatusInternalServerError:
		p.Detail, p.Hint = "the console cannot check your token right now", ""
	case v.user != nil && !v.Unscoped():
		if p.Hint = ""; errors.Is(err, broker.ErrUnknownEntity) {
			p.Detail = "it does not exist, or is outside the scope of your token"
		}
	}
	return p
}

// fail shows an error as a page of its own.
func (v *visit) fail(err error) {
	if errors.Is(err, errNoSession) && !v.isRefresh() && !v.Posted() {
		_ = v.redirect(v.url("login", "back", v.Here()))
		return
	}
	p := v.problem(err)
	v.Problem = nil // it is the page's content
	if p.Status == http.StatusInternalServerError {
		v.opt.Logger.Error("a console request failed", "path", v.r.URL.Path, "error", err)
	}
	if err := v.renderStatus(p.Status, "problem", "", p.Heading, p); err != nil {
		http.Error(v.w, p.Detail, p.Status)
	}
}
