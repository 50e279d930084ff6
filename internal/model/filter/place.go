package filter

import (
	"cmp"
	"fmt"
	"strings"
	"unicode/utf8"

	"parley/internal/text/english"
)

// unexpected stops with the syntax error for the next token.
func (p *parser) unexpected(expected string) *node { return p.stop(p.wrong(p.token.at, expected)) }

// unnamed is unexpected where a property name is allowed.
func (p *parser) unnamed(expected string) *node {
	if word := p.token.word(); word != "" {
		expected += "; a property of this name is written [" + p.token.text + "]"
	}
	return p.unexpected(expected)
}

// wrong returns the syntax error for the token at byte offset at.
func (s *source) wrong(at int, expected string) error {
	t, err := s.scan(at)
	if err != nil {
		return s.unreadable(at, expected)
	}
	return s.refuse(at, s.text[t.at:t.end], expected)
}

// unreadable is the error for a character that begins no token, or for the word there.
func (s *source) unreadable(at int, expected string) error {
	r, size := utf8.DecodeRuneInString(s.text[at:])
	if r == utf8.RuneError && size == 1 {
		return s.refuse(at, fmt.Sprintf("byte 0x%02X", s.text[at]), expected)
	}
	return s.refuse(at, cmp.Or(regular(s.text[at:]), s.text[at:at+size]), expected)
}

func (s *source) refuse(at int, found, expected string) error {
	line, column := s.place(at)
	if found == "" {
		found = "the end"
	} else {
		found = `"` + english.FirstRunes(found, longestShown) + `"`
	}
	return &SyntaxError{Line: line, Column: column, Found: found, Expected: expected}
}

// place converts a byte offset to a line and column.
func (s *source) place(at int) (line, column int) {
	before := s.text[:at]
	return strings.Count(before, "\n") + 1, utf8.RuneCountInString(before[strings.LastIndex(before, "\n")+1:]) + 1
}
