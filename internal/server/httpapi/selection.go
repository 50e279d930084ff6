package httpapi

import (
	"net/http"
	"reflect"
	"slices"
	"strings"
)

func isChange(r *http.Request) bool { return r.Method != http.MethodGet && r.Method != http.MethodHead }

func isBlank(value string) bool { return strings.TrimSpace(value) == "" }

// checkSelection rejects a change with a blank value that selects what it acts on, because an unset variable would widen the change or aim it
// elsewhere. Every segment of the path selects, as do the route's selectingHeaders, and every query parameter without the tag blank:"ok".
func (c *call) checkSelection() error {
	if !isChange(c.r) {
		return nil
	}
	for _, p := range c.route.parameters {
		switch {
		case p.In == "path" && isBlank(c.param(p.Name)):
			return invalid("the %s in the path is empty: give it a value", p.Name)
		case p.In == "header" && slices.Contains(c.route.selectingHeaders, p.Name) && slices.ContainsFunc(c.r.Header[p.Name], isBlank):
			return invalid("the header %s is empty: give it a value, or leave it out", p.Name)
		}
	}
	return nil
}

// isBlankSelection is checkSelection's rule for one query parameter.
func (c *call) isBlankSelection(name, value string) bool {
	return isChange(c.r) && isBlank(value) && !slices.Contains(c.route.mayBeBlank, name)
}

// blankParameters returns the query parameters of an input whose absence cannot widen a change.
func blankParameters(input reflect.Type) (names []string) {
	for _, field := range reflect.VisibleFields(input) {
		if field.Tag.Get("blank") == "ok" {
			names = append(names, field.Tag.Get("query"))
		}
	}
	return names
}

var errLostSegment = newProblem(http.StatusNotFound, "RouteNotFound", "a segment of the path is empty, . or ..: check that each name and id in it is set")

// hasLostSegment reports whether net/http would redirect to a path with fewer segments, which can be that of another route.
// Slashes at the start come from a base URL, and change no route.
func hasLostSegment(path string) bool {
	segments := strings.Split(strings.TrimSuffix(strings.TrimLeft(path, "/"), "/"), "/")
	return len(segments) > 1 && slices.ContainsFunc(segments, func(s string) bool { return s == "" || s == "." || s == ".." })
}
