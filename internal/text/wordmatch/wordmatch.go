// Package wordmatch tells a whole word from a part of one, so that an action on al@example.com leaves sal@example.com alone.
package wordmatch

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// Term is one word or phrase of a search.
type Term struct {
	Text string // without the stars

	anyBefore, anyAfter bool
}

// Parse reads a term. A star at either end lets the word go on there. A term that has only stars means those stars.
func Parse(text string) Term {
	bare := strings.Trim(text, "*")
	if strings.TrimSpace(bare) == "" {
		return Term{Text: text}
	}
	return Term{Text: bare, anyBefore: strings.HasPrefix(text, "*"), anyAfter: strings.HasSuffix(text, "*")}
}

// Find reports whether text has t as whole words. If not, it returns the first longer word that contains t, or "". It is case-sensitive.
func (t Term) Find(text string) (isWhole bool, longer string) {
	first, _ := utf8.DecodeRuneInString(t.Text)
	last, _ := utf8.DecodeLastRuneInString(t.Text)
	for from := 0; t.Text != ""; {
		at := strings.Index(text[from:], t.Text)
		if at < 0 {
			break
		}
		start, end := from+at, from+at+len(t.Text)
		goesOnBefore := !t.anyBefore && inWord(first) && endsInWord(text[:start])
		goesOnAfter := !t.anyAfter && inWord(last) && beginsInWord(text[end:])
		if !goesOnBefore && !goesOnAfter {
			return true, ""
		}
		if longer == "" {
			longer = wordsAround(text, start, end)
		}
		from = start + 1
	}
	return false, longer
}

// inWord includes the punctuation of ids and e-mail addresses.
func inWord(r rune) bool {
	return unicode.In(r, unicode.Letter, unicode.Number, unicode.Mark) || strings.ContainsRune(".-_+@", r)
}

// endsInWord looks past an apostrophe, which may be that of o'brien or a quote.
func endsInWord(text string) bool {
	r, _ := utf8.DecodeLastRuneInString(strings.TrimSuffix(strings.TrimSuffix(text, "'"), "’"))
	return inWord(r)
}

// beginsInWord also counts an escape of JSON, as in jos\u00e9. Dots that no word follows end a sentence.
func beginsInWord(text string) bool {
	text = strings.TrimLeft(text, ".")
	r, _ := utf8.DecodeRuneInString(strings.TrimPrefix(strings.TrimPrefix(text, "'"), "’"))
	return inWord(r) || strings.HasPrefix(text, `\u`)
}

func wordsAround(text string, start, end int) string {
	for endsInWord(text[:start]) {
		_, size := utf8.DecodeLastRuneInString(text[:start])
		start -= size
	}
	for beginsInWord(text[end:]) {
		_, size := utf8.DecodeRuneInString(text[end:])
		end += size
	}
	return text[start:end]
}
