package httpapi

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/danielgtaylor/huma/v2"

	"parley/internal/text/near"
)

// parameter returns the route's parameter with that name in "query" or "header", or nil.
func (rt *route) parameter(in, name string) *huma.Param {
	if i := slices.IndexFunc(rt.parameters, func(p *huma.Param) bool { return p.In == in && p.Name == name }); i >= 0 {
		return rt.parameters[i]
	}
	return nil
}

// checkParameters rejects the query parameters and Parley- headers that huma or the handler would ignore.
func (c *call) checkParameters() error {
	if c.route.scope == scopeSignature { // a sender may add its own
		return nil
	}
	for name := range c.r.Header {
		if strings.HasPrefix(name, headerPrefix) {
			if err := c.route.checkHeader(name); err != nil {
				return err
			}
		}
	}
	var seen []*huma.Param
	for pair := range strings.SplitSeq(c.r.URL.RawQuery, "&") {
		escapedName, escaped, hasValue := strings.Cut(pair, "=")
		name, badName := url.QueryUnescape(escapedName)
		value, badValue := url.QueryUnescape(escaped)
		switch p := c.route.parameter("query", name); {
		case badName != nil || badValue != nil || !utf8.ValidString(value):
			return invalid("the query parameter %.100q is not percent-encoded UTF-8; write %% as %%25", escapedName)
		case p == nil && strings.Contains(pair, ";"): // huma names the other unknown ones
			return invalid("unknown query parameter %.100q; separate parameters with &", name)
		case p == nil:
		case hasValue && c.isBlankSelection(name, value):
			return invalid("the query parameter %s is empty: give it a value, or leave it out", name)
		case !slices.Contains(seen, p):
			seen = append(seen, p)
		case p.Schema.Type != huma.TypeArray:
			return invalid("the query parameter %s is repeated, and takes one value", name)
		}
	}
	return c.checkSelection()
}

func (rt *route) checkHeader(name string) error {
	documented := name
	if strings.HasPrefix(name, propertyPrefix) {
		documented = propertiesHeader
	}
	if rt.parameter("header", documented) != nil {
		return nil
	}
	known := []string{windowHeader.Name}
	for _, h := range messageHeaders {
		known = append(known, h.name)
	}
	switch {
	case rt.format == formatMessages && rt.parameter("header", propertiesHeader) == nil:
		return invalid("the header %.100s does not apply to a batch: set the field in each message", name)
	case !slices.Contains(known, documented):
		return invalid("there is no header %.100s; %s", name, near.Hint(name, known, "/openapi.json lists them"))
	case rt.tag == "dialogs" && slices.Contains(queueOnlyHeaders, name):
		return invalid("the header %s does not apply to a dialog, whose messages arrive in order and never expire: remove it, and use the dialog's timer or lifetime", name)
	}
	return invalid("the header %.100s does not apply to this route: remove it", name)
}

// headerText returns the text of a header's value. curl and Go send UTF-8, but Node, Python and browsers send Latin-1, which is hardly ever
// valid UTF-8 unless it is ASCII.
func headerText(value string) string {
	if utf8.ValidString(value) {
		return value
	}
	text := make([]rune, len(value))
	for i := range len(value) {
		text[i] = rune(value[i])
	}
	return string(text)
}

// decodeHeaders replaces each value with its text.
func decodeHeaders(header http.Header) {
	for _, values := range header {
		for i, value := range values {
			values[i] = headerText(value)
		}
	}
}
