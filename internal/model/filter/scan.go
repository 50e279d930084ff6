package filter

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// tokenKind says what a token is.
type tokenKind uint8

const (
	tokenEnd       tokenKind = iota
	tokenSign                // = <> ( …
	tokenWord                // a keyword, or a name that begins with a letter
	tokenName                // a name in brackets or double quotes
	tokenConstant            // a number or a string
	tokenParameter           // @name
)

// token is one lexical token.
type token struct {
	kind  tokenKind
	at    int    // its first byte
	end   int    // offset just after it
	text  string // a symbol, a word as written, or a name without its delimiters
	value Value  // of a constant
}

// reserved are the keywords. A property with such a name must be written in brackets.
var reserved = map[string]bool{
	"AND": true, "OR": true, "NOT": true, "IN": true, "LIKE": true, "ESCAPE": true, "IS": true, "NULL": true, "TRUE": true, "FALSE": true, "EXISTS": true,
	"SET": true, "REMOVE": true,
}

// word returns the token's keyword in upper case, or "" if it is not a keyword.
func (t token) word() string {
	if t.kind == tokenWord {
		if upper := strings.ToUpper(t.text); reserved[upper] {
			return upper
		}
	}
	return ""
}

// is reports whether the token is the given symbol or keyword.
func (t token) is(text string) bool {
	return t.kind == tokenSign && t.text == text || t.word() == text
}

// signs are tried in this order, so the longer ones come first.
var signs = []string{"<>", "!=", "<=", ">=", "=", "<", ">", "(", ")", ",", ";", ".", "+", "-", "*", "/", "%"}

// source is a text that is read token by token.
type source struct{ text string }

// scan reads the next token from byte offset at, skipping white space.
func (s *source) scan(at int) (token, error) {
	at += len(s.text[at:]) - len(strings.TrimLeftFunc(s.text[at:], unicode.IsSpace))
	rest := s.text[at:]
	if rest == "" {
		return token{at: at, end: at}, nil
	}
	for _, sign := range signs {
		if strings.HasPrefix(rest, sign) {
			return token{kind: tokenSign, at: at, end: at + len(sign), text: sign}, nil
		}
	}
	switch r, _ := utf8.DecodeRuneInString(rest); {
	case r == '\'':
		return s.scanQuoted(at, '\'', tokenConstant, "string")
	case r == '"':
		return s.scanQuoted(at, '"', tokenName, "name")
	case r == '[':
		return s.scanQuoted(at, ']', tokenName, "name")
	case '0' <= r && r <= '9':
		return s.scanNumber(at)
	case unicode.IsLetter(r):
		name := regular(rest)
		return token{kind: tokenWord, at: at, end: at + len(name), text: name}, nil
	case r == '@':
		name := regular(rest[1:])
		if name == "" {
			return token{}, s.unreadable(at+1, "the name of a parameter behind @")
		}
		return token{kind: tokenParameter, at: at, end: at + 1 + len(name), text: name}, nil
	}
	return token{}, s.unreadable(at, "a name, a constant or an operator; names with other characters stand in brackets, as in [order-id]")
}

// regular is the regular identifier at the start of a text: a letter, then letters, digits and underscores (RU-10).
func regular(text string) string {
	for i, r := range text {
		if !unicode.IsLetter(r) && (i == 0 || r != '_' && !unicode.IsDigit(r)) {
			return text[:i]
		}
	}
	return text
}

// scanQuoted reads a string or name up to its closing delimiter. A doubled delimiter stands for itself.
func (s *source) scanQuoted(at int, mark byte, kind tokenKind, what string) (token, error) {
	doubled := false
	for end := at + 1; end < len(s.text); end++ {
		if s.text[end] != mark {
			continue
		}
		if end+1 < len(s.text) && s.text[end+1] == mark {
			doubled = true
			end++
			continue
		}
		t := token{kind: kind, at: at, end: end + 1, text: s.text[at+1 : end]}
		if doubled {
			t.text = strings.ReplaceAll(t.text, string([]byte{mark, mark}), string(mark))
		}
		if kind == tokenConstant {
			t.value = String(t.text)
		} else if t.text == "" {
			return token{}, s.unreadable(at, "the name of a property")
		}
		return t, nil
	}
	line, column := s.place(at)
	return token{}, s.unreadable(len(s.text), fmt.Sprintf("%c at the end of the %s that begins at line %d, column %d", mark, what, line, column))
}

// scanNumber reads 5, 5.25, 5E3 or 5.25E-3.
func (s *source) scanNumber(at int) (token, error) {
	end := s.digits(at)
	whole := end
	if strings.HasPrefix(s.text[end:], ".") {
		if end = s.digits(end + 1); end == whole+1 {
			return token{}, s.unreadable(end, "digits behind the decimal point")
		}
	}
	if end < len(s.text) && (s.text[end] == 'e' || s.text[end] == 'E') {
		exponent := end + 1
		if exponent < len(s.text) && (s.text[exponent] == '+' || s.text[exponent] == '-') {
			exponent++
		}
		if end = s.digits(exponent); end == exponent {
			return token{}, s.unreadable(end, "the digits of an exponent")
		}
	}
	if name := regular(s.text[end:]); name != "" {
		return token{}, s.unreadable(end, "an operator behind the number; names that begin with a digit stand in brackets, as in [2nd]")
	}
	t := token{kind: tokenConstant, at: at, end: end, text: s.text[at:end]}
	if end == whole {
		if t.text == leastInt {
			t.value = Int(math.MinInt64)
			return t, nil
		}
		i, err := strconv.ParseInt(t.text, 10, 64)
		t.value = Int(i)
		if err != nil {
			return token{}, s.refuse(at, t.text, "an integer of at most 9223372036854775807, or a decimal point")
		}
		return t, nil
	}
	f, err := strconv.ParseFloat(t.text, 64)
	t.value = Float(f)
	if err != nil {
		return token{}, s.refuse(at, t.text, "a number of at most 1.7976931348623157E308")
	}
	return t, nil
}

// leastInt is the magnitude of the smallest int64, which is valid only after a minus. Its token has the negative value.
const leastInt = "9223372036854775808"

func (t token) beyondInt() bool { return t.kind == tokenConstant && t.value == Int(math.MinInt64) }

// digits returns the offset of the first non-digit at or after at.
func (s *source) digits(at int) int {
	for at < len(s.text) && '0' <= s.text[at] && s.text[at] <= '9' {
		at++
	}
	return at
}
