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

	"github.com/tetratelabs/wazero/api"

	"parley/host/internal/secrettext"
	"parley/sdk/abi"
)

// Secrets are what the function secret answers. No text that leaves a guest holds one of them; see hide. The zero value has none. It is safe for
// concurrent use.
type Secrets struct {
	now     atomic.Pointer[secretSet]
	writing sync.Mutex // held by Replace
}

// secretSet are the secrets of one time.
type secretSet struct {
	values map[string]string
	hidden []string           // what is taken out of texts
	finder *secrettext.Finder // of hidden
}

// NewSecrets returns secrets with these values by name.
func NewSecrets(values map[string]string) *Secrets {
	s := &Secrets{}
	s.Replace(values)
	return s
}

// Replace changes all values. Attempts that run go on with the old ones; instances that had them get no new attempt. The old ones stay hidden, since
// something may still hold them. Values that are as they were change nothing.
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

// Redact takes the secrets out of a text. truncated says that the text was cut at its end, perhaps inside a secret. s may be nil.
func (s *Secrets) Redact(text string, truncated bool) string {
	return s.current().hide(text, false, truncated)
}

// current is nil without secrets.
func (s *Secrets) current() *secretSet {
	if s == nil {
		return nil
	}
	return s.now.Load()
}

// leastHidden is the length of the shortest secret that is hidden: a shorter one would garble other words, and so give itself away.
const leastHidden = 8

// shapes are the texts by which a secret is known: itself, each of its lines, and as it stands in quotes and in base64. The finder adds their URL escapes.
func shapes(secret string) []string {
	lines := strings.FieldsFunc(secret, func(r rune) bool { return r == '\n' || r == '\r' })
	all := slices.Concat(lines, []string{secret}, inQuotes(secret))
	if len(secret) >= leastHidden {
		all = append(all, inBase64(secret)...)
	}
	return slices.DeleteFunc(all, func(s string) bool { return len(s) < leastHidden })
}

// inQuotes is the secret between the quotes of Go, and of JSON with and without escapes for HTML.
func inQuotes(secret string) []string {
	all := []string{strconv.Quote(secret), strconv.QuoteToASCII(secret)}
	for _, html := range []bool{true, false} {
		var text strings.Builder
		out := json.NewEncoder(&text)
		out.SetEscapeHTML(html)
		_ = out.Encode(secret) // a text always encodes
		all = append(all, strings.TrimSpace(text.String()))
	}
	for i, quoted := range all {
		all[i] = quoted[1 : len(quoted)-1]
	}
	return all
}

// inBase64 is what any text that holds the secret has in base64, wherever the secret begins in it.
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

// hide takes the secrets out of a text. front and back say that the text was cut there, perhaps inside of a secret.
func (s *secretSet) hide(text string, front, back bool) string {
	if s == nil || len(s.hidden) == 0 {
		return text
	}
	return s.finder.RedactExcerpt(text, front, back)
}

// Hide takes the plugin's secrets out of a text for people that was made of its effects.
func (p *Plugin) Hide(text string) string { return p.opts.Secrets.current().hide(text, false, false) }

// hidePrice is how many bytes could be copied while one is compared with the shapes of a secret.
const hidePrice = 16

// price is how many bytes could be copied while one of a text is looked at. It depends on no value, so that the same work costs the same.
func (s *secretSet) price() int {
	if s == nil {
		return 0
	}
	return hidePrice * len(s.values)
}

// secret returns a secret of the plugin.
func secret(in *instance, mem api.Memory, stack []uint64) int64 {
	a := args{in: in, mem: mem, rest: stack}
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
