// Package secrettext finds secrets in text. Encoders disagree on which bytes to escape, so it accepts each byte either plain or escaped:
// percent-encoded once or twice, or with a backslash as in JSON and source code.
package secrettext

import (
	"slices"
	"strings"
)

// Mask replaces a secret.
const Mask = "***"

// leastPart is the shortest part of a secret that is redacted where a text was cut.
const leastPart = 4

// hexEscapes are followed by two hexadecimal digits.
var hexEscapes = []string{"%", "%25", `\x`, `\u00`}

const longestEscape = len(`\u0000`)

// Finder finds a fixed set of secrets. It is safe for concurrent use.
type Finder struct {
	secrets     []string
	byFirstByte map[byte][]string
	canStart    [256]bool
}

// NewFinder returns a Finder of the secrets, however short they are.
func NewFinder(secrets []string) *Finder {
	f := &Finder{byFirstByte: map[byte][]string{}}
	for _, secret := range secrets {
		if secret == "" {
			continue
		}
		f.secrets = append(f.secrets, secret)
		f.byFirstByte[secret[0]] = append(f.byFirstByte[secret[0]], secret)
		for _, first := range []byte{secret[0], '%', '\\', '+'} {
			f.canStart[first] = true
		}
	}
	return f
}

// Redact replaces the secrets in text. Of those that overlap, it replaces the one that starts first, and then the longest.
// If more text may follow, it stops at an end that could become a secret, and returns that as held.
func (f *Finder) Redact(text string, moreFollows bool) (redacted, held string) {
	var out strings.Builder
	copied, at := 0, 0
	for at < len(text) {
		if !f.canStart[text[at]] {
			at++
			continue
		}
		length, undecided := f.longestAtStart(text[at:])
		if undecided && moreFollows {
			break
		}
		if length > 0 {
			out.WriteString(text[copied:at])
			out.WriteString(Mask)
			copied = at + length
		}
		at += max(length, 1)
	}
	return out.String() + text[copied:at], text[at:]
}

// RedactExcerpt is Redact for a text that may have been cut inside a secret, at its start or its end.
func (f *Finder) RedactExcerpt(text string, startCut, endCut bool) string {
	text, held := f.Redact(text, endCut)
	if len(held) >= leastPart {
		held = Mask
	}
	text += held
	if !startCut {
		return text
	}
	end := 0
	for _, secret := range f.secrets {
		for lost := 1; lost <= len(secret)-leastPart; lost++ {
			for skipped := range min(longestEscape, len(text)) { // the rest of an escape may come first
				length, _ := match(secret[lost:], text[skipped:])
				if length > 0 {
					end = max(end, skipped+length)
				}
			}
		}
	}
	if end == 0 {
		return text
	}
	return Mask + text[end:]
}

// longestAtStart is match for all secrets.
func (f *Finder) longestAtStart(text string) (length int, undecided bool) {
	var buf [4]reading
	firsts, undecided := readings(buf[:0], text)
	for _, first := range firsts {
		for _, secret := range f.byFirstByte[first.value] {
			n, open := match(secret, text)
			length, undecided = max(length, n), undecided || open
		}
	}
	return length, undecided
}

// match returns how many bytes at the start of text spell the secret, or 0. undecided means that more text could change the answer.
func match(secret, text string) (length int, undecided bool) {
	// A percent sign or backslash may be itself or begin an escape. Following all readings at once avoids exponential backtracking.
	var readingBuf [4]reading
	var endsBuf, nextBuf [4]int
	ends, next := append(endsBuf[:0], 0), nextBuf[:0]
	for i := range len(secret) {
		for _, end := range ends {
			all, incomplete := readings(readingBuf[:0], text[end:])
			undecided = undecided || incomplete
			for _, r := range all {
				if r.value == secret[i] && !slices.Contains(next, end+r.width) {
					next = append(next, end+r.width)
				}
			}
		}
		if len(next) == 0 {
			return 0, undecided
		}
		ends, next = next, ends[:0]
	}
	return slices.Max(ends), undecided
}

// reading is one way to read a byte from the start of a text.
type reading struct {
	value byte
	width int
}

// readings appends all readings of the start of text. incomplete means that the text ends before one.
func readings(all []reading, text string) (_ []reading, incomplete bool) {
	if text == "" {
		return all, true
	}
	all = append(all, reading{text[0], 1})
	switch {
	case text[0] == '+':
		return append(all, reading{' ', 1}), false
	case text[0] != '%' && text[0] != '\\':
		return all, false
	case text[0] == '\\' && len(text) > 1 && strings.IndexByte(`\/'"`, text[1]) >= 0:
		return append(all, reading{text[1], 2}), false
	case strings.HasPrefix(text, "%2B") || strings.HasPrefix(text, "%2b"): // a space, encoded twice
		all = append(all, reading{' ', 3})
	}
	for _, escape := range hexEscapes {
		digits, begun := strings.CutPrefix(text, escape)
		switch {
		case strings.HasPrefix(escape, text):
			incomplete = true
		case !begun || hexValue(digits[0]) < 0:
		case len(digits) == 1:
			incomplete = true
		case hexValue(digits[1]) >= 0:
			all = append(all, reading{byte(hexValue(digits[0])<<4 | hexValue(digits[1])), len(escape) + 2})
		}
	}
	return all, incomplete
}

// hexValue returns -1 for a byte that is no hexadecimal digit.
func hexValue(digit byte) int {
	return max(strings.IndexByte("0123456789abcdef", digit), strings.IndexByte("0123456789ABCDEF", digit))
}
