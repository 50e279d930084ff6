package redact

import "parley/internal/runner/redact/secrettext"

// Stream replaces secrets with *** in data that arrives in chunks. Its output does not depend on where the chunks are cut. Of secrets that overlap,
// it replaces the one that starts first, and then the longest. It is not safe for concurrent use.
type Stream struct {
	finder *secrettext.Finder
	held   string
}

// NewStream returns a Stream that replaces secrets, however short they are, also where some of their bytes are escaped.
func NewStream(secrets []string) *Stream { return &Stream{finder: secrettext.NewFinder(secrets)} }

// Next takes a chunk and returns, in a new slice, what can be passed on. It holds back only an end that a later chunk could complete to a secret.
func (s *Stream) Next(chunk []byte) []byte { return s.scan(s.held+string(chunk), true) }

// Flush ends the data and returns what was held back. If the data broke off, that may be the start of a secret: drop it then.
func (s *Stream) Flush() []byte { return s.scan(s.held, false) }

func (s *Stream) scan(text string, moreFollows bool) []byte {
	text, s.held = s.finder.Redact(text, moreFollows)
	return []byte(text)
}
