package cli

import (
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"

	"parley/host/config"
)

// secrets are words that are never printed. Safe for concurrent use: a host may
// learn new ones while it logs.
type secrets struct {
	mu    sync.RWMutex // guards words
	words []string
}

// credentials are the user and password of any address: one may stand where
// nobody expects it.
var credentials = regexp.MustCompile(`(?:\boci)?://[^\s/@\[\]]*(?:/[^\s@\[\]]*)?@(?:sha256:)?`)

// hide takes out of text whatever is known to be a password, or looks like one.
func (s *secrets) hide(text string) string {
	text = credentials.ReplaceAllStringFunc(text, func(found string) string {
		name, pinned := strings.CutSuffix(found, "@sha256:")
		if pinned && strings.HasPrefix(found, config.RegistryScheme) && strings.Count(name, "/") > 2 {
			return found // oci://host/repository@sha256:…
		}
		scheme, _, _ := strings.Cut(found, "://")
		return scheme + "://***@" + found[strings.LastIndex(found, "@")+1:]
	})
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, secret := range s.words {
		text = strings.ReplaceAll(text, secret, "***")
	}
	return text
}

// learn remembers what must never be printed of a Redis address. It works on
// the text, since an address that cannot be parsed may hold a password too.
func (s *secrets) learn(address string) {
	_, rest, ok := strings.Cut(address, "://")
	if !ok {
		rest = address
	}
	if _, query, ok := strings.Cut(rest, "password="); ok {
		query, _, _ = strings.Cut(query, "&")
		s.keep(query)
	}
	password := passwordIn(address)
	if password == "" {
		return
	}
	s.keep(":" + password + "@")
	s.keep(password)
	s.keep(unescaped(password))
}

// passwordIn is the password of an address, as it stands there.
func passwordIn(address string) string {
	_, rest, ok := strings.Cut(address, "://")
	if !ok {
		rest = address
	}
	at := strings.LastIndex(rest, "@")
	if at < 0 {
		return ""
	}
	_, password, _ := strings.Cut(rest[:at], ":")
	return password
}

// keep makes a word a secret, unless it is so short that hiding it would garble
// every other word, and so give it away.
func (s *secrets) keep(word string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(word) >= 4 && !slices.Contains(s.words, word) {
		s.words = append(s.words, word)
	}
}

// unescaped is s as the server gets it: a password in an address may be escaped.
func unescaped(s string) string {
	u, err := url.PathUnescape(s)
	if err != nil {
		return s
	}
	return u
}
