package guest

import (
	"encoding/base64"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"parley/internal/runner/redact/secrettext"
	"parley/sdk/abi"
)

// Secrets holds the values that the host function secret returns. They are redacted in all diagnostics that leave a guest; see hide. The zero
// value has none. It is safe for concurrent use.
type Secrets struct {
	now     atomic.Pointer[secretSet]
	writing sync.Mutex // held by Replace
}

// secretSet is one generation of the secrets.
type secretSet struct {
	values map[string]string
	hidden []string           // the strings that are redacted
	finder *secrettext.Finder // of hidden
}

// NewSecrets returns secrets with these values by name.
func NewSecrets(values map[string]string) *Secrets {
	s := &Secrets{}
	s.Replace(values)
	return s
}

// Replace replaces all values. Running attempts keep the old ones, and instances that had those get no new attempt. Old values are still redacted,
// since something may hold them. Passing the same values has no effect.
func (s *Secrets) Replace(values map[string]string) {
	s.writing.Lock()
	defer s.writing.Unlock()
	next := &secretSet{values: maps.Clone(values)}
	if old := s.now.Load(); old != nil {
		if maps.Equal(old.values, values) {
			return
		}
		next.hidden = slices.Clone(old.hidden)
	}
	for _, v := range values {
		next.hidden = append(next.hidden, shapes(v)...)
	}
	slices.Sort(next.hidden)
	next.hidden = slices.Compact(next.hidden)
	next.finder = secrettext.NewFinder(next.hidden)
	s.now.Store(next)
}

// Value returns the secret of that name, or "". s may be nil.
func (s *Secrets) Value(name string) string {
	if set := s.current(); set != nil {
		return set.values[name]
	}
	return ""
}

// Redact redacts the secrets in text. truncated says that the text was cut at its end, perhaps inside a secret. s may be nil.
func (s *Secrets) Redact(text string, truncated bool) string {
	return s.current().hide(text, false, truncated)
}

// current returns the current secrets, or nil if there are none.
func (s *Secrets) current() *secretSet {
	if s == nil {
		return nil
	}
	return s.now.Load()
}

// leastHidden is the length of the shortest secret that is redacted. A shorter one would garble other words, and so reveal itself.
const leastHidden = 8

// shapes returns the forms in which a secret can appear: itself, each of its lines, quoted, and in base64. The finder adds their URL escapes.
func shapes(secret string) []string {
	lines := strings.FieldsFunc(secret, func(r rune) bool { return r == '\n' || r == '\r' })
	all := slices.Concat(lines, []string{secret}, inQuotes(secret))
	if len(secret) >= leastHidden {
		all = append(all, inBase64(secret)...)
	}
	return slices.DeleteFunc(all, func(s string) bool { return len(s) < leastHidden })
}

// inQuotes returns the secret as escaped in a Go string, and in a JSON string with and without HTML escapes.
func inQuotes(secret string) []string {
	all := []string{strconv.Quote(secret), strconv.QuoteToASCII(secret)}
	for _, html := range []bool{true, false} {
		var text strings.Builder
		out := json.NewEncoder(&text)
		out.SetEscapeHTML(html)
		_ = out.Encode(secret) // a string always encodes
		all = append(all, strings.TrimSpace(text.String()))
	}
	for i, quoted := range all {
		all[i] = quoted[1 : len(quoted)-1]
	}
	return all
}

// inBase64 returns the substrings that the base64 of any text with the secret contains, one for each alignment.
func inBase64(secret string) []string {
	var all []string
	for before := range 3 {
		text := base64.RawStdEncoding.EncodeToString(append(make([]byte, before), secret...))
		first, end := (before*8+5)/6, (before+len(secret))*8/6
		text = text[first:end]
		all = append(all, text, strings.NewReplacer("+", "-", "/", "_").Replace(text))
	}
	return all
}

// hide redacts the secrets in text. front and back say that it was truncated at that end, perhaps inside a secret.
func (s *secretSet) hide(text string, front, back bool) string {
	if s == nil || len(s.hidden) == 0 {
		return text
	}
	return s.finder.RedactExcerpt(text, front, back)
}

// Hide redacts the plugin's secrets in diagnostic text that is derived from its effects.
func (p *Plugin) Hide(text string) string { return p.opts.Secrets.current().hide(text, false, false) }

// hidePrice is the fuel cost of scanning one byte for a secret, as a number of bytes copied.
const hidePrice = 16

// price returns the fuel cost of redacting one byte, as a number of bytes copied. It does not depend on the secrets' values, so that the
// same work costs the same.
func (s *secretSet) price() int {
	if s == nil {
		return 0
	}
	return hidePrice * len(s.values)
}

// secret returns a secret of the plugin.
func secret(in *instance, a args) int64 {
	name, buf := a.name(), a.buf()
	switch {
	case a.err != 0:
		return int64(a.err)
	case in.deny(SecretOf, name):
		return int64(abi.ErrDenied)
	case in.secrets == nil:
		return int64(abi.ErrNotFound)
	}
	value, ok := in.secrets.values[name]
	if !ok {
		return int64(abi.ErrNotFound)
	}
	return fill(in, buf, value)
}

// grantedSecrets returns those of set that the plugin may read. set may be nil.
func (p *Plugin) grantedSecrets(set *secretSet) map[string]string {
	granted := map[string]string{}
	if set != nil {
		for name, value := range set.values {
			if slices.ContainsFunc(p.opts.Capabilities, func(c Capability) bool { return c.covers(SecretOf, name) }) {
				granted[name] = value
			}
		}
	}
	return granted
}
