package record

import (
	"strings"
	"unicode/utf8"

	"parley/internal/model"
)

const hexDigits = "0123456789ABCDEF"

func mustEscape(c byte) bool {
	return c <= ' ' || c == '%' || c == '|' || c == '&' || c == '=' || c == ',' || c == '{' || c == '}' || c == 0x7f
}

// Escape makes s safe inside a record of '|' fields, lines and lists: reserved and control bytes become %XX. Bytes above
// 0x7f stay, so names remain readable.
func Escape(s string) string {
	n := 0
	for i := range len(s) {
		if mustEscape(s[i]) {
			n++
		}
	}
	if n == 0 {
		return s
	}
	out := make([]byte, 0, len(s)+2*n)
	for i := range len(s) {
		if c := s[i]; mustEscape(c) {
			out = append(out, '%', hexDigits[c>>4], hexDigits[c&15])
		} else {
			out = append(out, c)
		}
	}
	return string(out)
}

// EscapeAll returns a new list of the names, each escaped.
func EscapeAll(names []string) []string {
	escaped := make([]string, len(names))
	for i, name := range names {
		escaped[i] = Escape(name)
	}
	return escaped
}

func unhex(c byte) int { return strings.IndexByte(hexDigits, c) }

// Unescape undoes Escape. A broken sequence is kept as it is.
func Unescape(s string) string {
	if strings.IndexByte(s, '%') < 0 {
		return s
	}
	out := make([]byte, 0, len(s))
	for i := 0; i < len(s); i++ {
		if s[i] == '%' && i+2 < len(s) {
			if h, l := unhex(s[i+1]), unhex(s[i+2]); h >= 0 && l >= 0 {
				out = append(out, byte(h<<4|l))
				i += 2
				continue
			}
		}
		out = append(out, s[i])
	}
	return string(out)
}

// EscapeReason encodes human-readable text for storage: valid UTF-8, truncated to model.MaxReasonChars characters with a marker.
func EscapeReason(s string) string { return Escape(model.Truncate(s)) }

// wellEscaped reports whether s is UTF-8 when it is unescaped, and could have come from Escape.
func wellEscaped(s string) bool {
	if strings.IndexByte(s, '%') >= 0 {
		for i := 0; i < len(s); i++ {
			if s[i] == '%' {
				if i+2 >= len(s) || unhex(s[i+1]) < 0 || unhex(s[i+2]) < 0 {
					return false
				}
				i += 2
			}
		}
		s = Unescape(s)
	}
	return utf8.ValidString(s)
}
