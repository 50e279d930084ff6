package guest

import (
	"encoding/base64"
	"encoding/json"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/tetratelabs/wazero/api"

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
	hidden []string // what is taken out of texts, the longest first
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
	slices.SortFunc(next.hidden, func(a, b string) int {
		if len(a) != len(b) {
			return len(b) - len(a)
		}
		return strings.Compare(a, b)
	})
	next.hidden = slices.Compact(next.hidden)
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

// shapes are the texts by which a secret is known: itself, each of its lines, and as it stands in quotes, in an address and in base64.
func shapes(secret string) []string {
	lines := strings.FieldsFunc(secret, func(r rune) bool { return r == '\n' || r == '\r' })
	all := slices.Concat(lines, []string{secret}, inQuotes(secret), inAddress(secret))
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

// inAddress is the secret in each part of an address: they all escape other characters.
func inAddress(secret string) []string {
	query, u := url.QueryEscape(secret), url.URL{Path: secret, Fragment: secret}
	return []string{query, strings.ReplaceAll(query, "+", "%20"), url.User(secret).String(), url.PathEscape(secret), u.EscapedPath(), u.EscapedFragment()}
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

// mask stands in the place of a secret.
const mask = "***"

// leastPart is how much of a secret at a cut is hidden too.
const leastPart = 4

// hide takes the secrets out of a text. front and back say that the text was cut there, perhaps inside of a secret.
func (s *secretSet) hide(text string, front, back bool) string {
	if s == nil || text == "" {
		return text
	}
	for _, word := range s.hidden {
		text = strings.ReplaceAll(text, word, mask)
	}
	if front {
		n := s.longestPart(len(text), func(word string, n int) bool { return strings.HasPrefix(text, word[len(word)-n:]) })
		if n > 0 {
			text = mask + text[n:]
		}
	}
	if back {
		n := s.longestPart(len(text), func(word string, n int) bool { return strings.HasSuffix(text, word[:n]) })
		if n > 0 {
			text = text[:len(text)-n] + mask
		}
	}
	return text
}

// Hide takes the plugin's secrets out of a text for people that was made of its effects.
func (p *Plugin) Hide(text string) string { return p.opts.Secrets.current().hide(text, false, false) }

// longestPart returns how long the longest part of a secret is, of at most that length, for which there says that it stands at the cut.
func (s *secretSet) longestPart(most int, there func(word string, n int) bool) int {
	longest := 0
	for _, word := range s.hidden {
		for n := min(len(word)-1, most); n > longest && n >= leastPart; n-- {
			if there(word, n) {
				longest = n
			}
		}
	}
	return longest
}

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
