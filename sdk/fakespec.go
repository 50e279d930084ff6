//go:build !wasip1

package sdk

import (
	"encoding/json"
	"strings"
	"unicode/utf8"
)

// maxSpecDepth is the maximum nesting depth of a spec.
const maxSpecDepth = 100

// specReader parses a message_json spec; docs/reference/abi.md defines the syntax.
type specReader struct{ rest string }

// parseSpec returns the members that spec selects, or nil if it selects everything.
func parseSpec(spec string) (want wanted, ok bool) {
	if len(spec) > maxSpec || !utf8.ValidString(spec) {
		return nil, false
	}
	r := specReader{spec}
	if r.next() == "" {
		return nil, true
	}
	want, ok = r.object(1)
	return want, ok && r.next() == ""
}

// next returns the next character, without taking it; "" at the end.
func (r *specReader) next() string {
	r.rest = strings.TrimLeft(r.rest, " \t\r\n,")
	return r.rest[:min(1, len(r.rest))]
}

func (r *specReader) object(depth int) (wanted, bool) {
	if r.next() != "{" || depth > maxSpecDepth {
		return nil, false
	}
	r.rest = r.rest[1:]
	want := wanted{}
	for r.next() != "}" {
		name, ok := r.name()
		if _, twice := want[name]; !ok || twice {
			return nil, false
		}
		want[name] = nil
		if r.next() == "{" {
			if want[name], ok = r.object(depth + 1); !ok {
				return nil, false
			}
		}
	}
	r.rest = r.rest[1:]
	return want, true
}

// name takes a name and returns it folded.
func (r *specReader) name() (string, bool) {
	switch r.next() {
	case "*":
		r.rest = r.rest[1:]
		return others, true
	case `"`:
		in := json.NewDecoder(strings.NewReader(r.rest))
		var name string
		if in.Decode(&name) != nil {
			return "", false
		}
		r.rest = r.rest[in.InputOffset():]
		return fold(name), true
	}
	end := strings.IndexAny(r.rest+" ", " \t\r\n{}*\",")
	name := r.rest[:end]
	r.rest = r.rest[end:]
	return fold(name), name != ""
}
