package console

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"parley/broker"
)

// This file answers a form that was rejected. Its handler only returns the error. The page that had the form is then shown again, with the error
// and with what the user has typed. If that page is gone, or no longer offers the form, the typed text is shown by itself.
//
// A form that posts includes the template "csrf", which names its page. Each of its text fields is listed in textFields, and takes its value from Typed.

// textFields has the fields into which a user types, by the path that their form posts to. A secret is left out, so that no page repeats it.
var textFields = map[string]string{
	"/queue/send":           "body type content_type subject session id delay properties",
	"/queue/job/rerun":      "input",
	"/queue/job/signal":     "body",
	"/jobs/bulk":            "rate",
	"/job/resume":           "rate",
	"/message/deadletter":   "description",
	"/message/edit":         "body properties",
	"/deadletters/resubmit": "rate",
	"/deadletters/purge":    "confirm",
	"/conversation/end":     "code description",
	"/plugin/try":           "body type session version properties",
}

// listsOf has the page whose form or filter leads to a page, with the same parameters.
var listsOf = map[string]string{
	"/conversation": "conversations", "/archive/conversation": "archive", "/jobs/bulk": "jobs/search",
	"/deadletters/resubmit": "deadletters", "/deadletters/purge": "deadletters", "/deadletters/export": "deadletters",
}

// postedForm is the form of a POST request, which outlasts the change of a visit to another page.
type postedForm struct {
	path, back string
	values     url.Values // with those of its URL
	isShown    bool       // a field of the page has its text
}

// Typed returns what was posted for a text field, or else initial. pairs of names and values tell its form from the page's others.
func (v *visit) Typed(path, field, initial string, pairs ...string) string {
	if v.form.path != "/"+path || !v.form.values.Has(field) {
		return initial
	}
	for pair := range slices.Chunk(pairs, 2) {
		if v.form.values.Has(pair[0]) && v.form.values.Get(pair[0]) != pair[1] {
			return initial
		}
	}
	v.form.isShown = true
	return unixLines(v.form.values.Get(field))
}

// Leftover returns the posted text if the page has no form for it. The layout calls it after the content.
func (v *visit) Leftover() (fields []broker.Setting) {
	for name := range strings.FieldsSeq(textFields[v.form.path]) {
		if text := v.form.values.Get(name); text != "" && !v.form.isShown {
			fields = append(fields, broker.Setting{Key: name, Value: unixLines(text)})
		}
	}
	return fields
}

// Back returns the page of the posted form, or "".
func (v *visit) Back() string { return v.form.back }

// reject makes the page that is rendered next show err, and have its status.
func (v *visit) reject(err error) {
	if v.Problem == nil {
		v.Problem = v.problem(err)
	}
}

// returnToForm shows the page whose form has led to err, and reports whether it could.
func (v *visit) returnToForm(err error) bool {
	back := v.form.back
	if list := listsOf[v.r.URL.Path]; list != "" && !v.Posted() && !v.isRefresh() {
		back = v.At(list, "item", "", "items", "", "do", "")
	}
	target, _ := url.Parse(strings.TrimPrefix(back, v.opt.Prefix)) // returnURL has parsed it
	at := slices.IndexFunc(routes, func(rt route) bool { return rt.pattern == "GET "+target.Path })
	v.reject(err)
	if at < 0 || v.Problem.Outage || v.Problem.Status == http.StatusInternalServerError || v.roles[0].CheckRole(routes[at].access) != nil {
		return false
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(v.ctx), writeTimeout) // the change may have used up its own time
	defer cancel()
	page := *v
	page.ctx, page.r, page.isReturning = ctx, v.r.Clone(v.r.Context()), true
	page.r.URL, page.r.Form, page.r.PostForm = target, target.Query(), nil
	return page.serveInRole(routes[at]) == nil
}
