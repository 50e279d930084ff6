package projection

import (
	"unicode"
	"unicode/utf8"
)

// appendFolded appends name in a form that two names share exactly when encoding/json treats them as equal.
func appendFolded(dst, name []byte) []byte {
	for i := 0; i < len(name); {
		c := name[i]
		if c < utf8.RuneSelf {
			if 'a' <= c && c <= 'z' {
				c -= 'a' - 'A'
			}
			dst = append(dst, c)
			i++
			continue
		}
		r, n := utf8.DecodeRune(name[i:])
		dst = utf8.AppendRune(dst, fold(r))
		i += n
	}
	return dst
}

// fold returns the least of the runes that differ from r by their case only.
func fold(r rune) rune {
	if r == utf8.RuneError {
		return r // U+FFFD replaces each invalid byte, so it may be looked up thousands of times
	}
	for {
		next := unicode.SimpleFold(r)
		if next <= r {
			return next
		}
		r = next
	}
}
