// Package redact keeps passwords and other secrets out of logs and error messages.
//
// This package is part of Parley's implementation and is not meant for users. Start with package parley.
package redact

import (
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"

	"parley/internal/runner/redact/secrettext"
)

// Redactor replaces known secrets with ***. The zero value is ready to use, and it is safe for concurrent use.
type Redactor struct {
	mu     sync.RWMutex // guards the other fields
	words  []string
	finder *secrettext.Finder // of words; nil without any
}

// credentials matches the user and password of any URL.
var credentials = regexp.MustCompile(`(?:\boci)?://[^\s/@\[\]]*(?:/[^\s@\[\]]*)?@(?:sha256:)?`)

// Redact removes known secrets, and the credentials of URLs, from text.
func (s *Redactor) Redact(text string) string {
	text = credentials.ReplaceAllStringFunc(text, func(found string) string {
		name, pinned := strings.CutSuffix(found, "@sha256:")
		if pinned && strings.HasPrefix(found, "oci://") && strings.Count(name, "/") > 2 {
			return found // oci://host/repository@sha256:…
		}
		scheme, _, _ := strings.Cut(found, "://")
		return scheme + "://***@" + found[strings.LastIndex(found, "@")+1:]
	})
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.finder != nil {
		text, _ = s.finder.Redact(text, false)
	}
	return text
}

// AddURL adds the passwords in a URL. It does not parse the URL, because an invalid one can contain a password too.
func (s *Redactor) AddURL(address string) {
	_, rest, ok := strings.Cut(address, "://")
	if !ok {
		rest = address
	}
	if _, query, ok := strings.Cut(rest, "password="); ok {
		query, _, _ = strings.Cut(query, "&")
		s.Add(query)
	}
	password := URLPassword(address)
	if password == "" {
		return
	}
	s.Add(":" + password + "@")
	s.Add(password)
	if unescaped, err := url.PathUnescape(password); err == nil {
		s.Add(unescaped)
	}
}

// URLPassword returns the password of a URL as it is written there, or "".
func URLPassword(address string) string {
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

// Add adds a secret, unless it has fewer than four bytes: redacting that would garble other words and so reveal it.
func (s *Redactor) Add(word string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(word) >= 4 && !slices.Contains(s.words, word) {
		s.words = append(s.words, word)
		s.finder = secrettext.NewFinder(s.words)
	}
}
