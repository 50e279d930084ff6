package filter

import (
	"fmt"
	"unicode/utf8"
)

// pattern is a LIKE pattern (RU-12) compiled to a bit-parallel automaton: bit n of its state means that the text so far matches the first n
// characters. Each character is read once, whatever the pattern. Backtracking over each % could take a second per message.
type pattern struct {
	length int                    // characters, without the %
	ascii  [utf8.RuneSelf]uint16  // character class of each ASCII character; 0 if the pattern does not contain it
	others map[rune]uint16        // classes of non-ASCII characters
	takes  [][patternWords]uint64 // by class, the pattern positions that accept such a character
	rests  [patternWords]uint64   // positions of %, which accept any character without advancing
}

// patternWords hold a bit for each character of the longest pattern, and one for its end.
const patternWords = MaxText/64 + 1

// newPattern compiles a pattern. If it is invalid, problem says what was expected.
func newPattern(text, escape string) (p *pattern, problem string) {
	if n := utf8.RuneCountInString(text); n > MaxText || !utf8.ValidString(text) {
		return nil, fmt.Sprintf("a pattern of at most %d characters in UTF-8", MaxText)
	}
	p = &pattern{others: map[rune]uint16{}, takes: make([][patternWords]uint64, 1)}
	var one [patternWords]uint64 // the places with a _
	escaped := false
	for _, r := range text {
		word, bit := p.length/64, uint64(1)<<(p.length%64)
		switch {
		case !escaped && string(r) == escape:
			escaped = true
			continue
		case !escaped && r == '%':
			p.rests[word] |= bit
			continue
		case !escaped && r == '_':
			one[word] |= bit
		default:
			p.takes[p.named(r)][word] |= bit
		}
		escaped = false
		p.length++
	}
	if escaped {
		return nil, "a pattern with another character behind its last escape character"
	}
	for class := range p.takes {
		for word := range one {
			p.takes[class][word] |= one[word]
		}
	}
	return p, ""
}

// named returns the class of the pattern character r, allocating one on first use.
func (p *pattern) named(r rune) uint16 {
	class := p.class(r)
	if class == 0 {
		class = uint16(len(p.takes))
		p.takes = append(p.takes, [patternWords]uint64{})
		if r < utf8.RuneSelf {
			p.ascii[r] = class
		} else {
			p.others[r] = class
		}
	}
	return class
}

func (p *pattern) class(r rune) uint16 {
	if r < utf8.RuneSelf {
		return p.ascii[r]
	}
	return p.others[r]
}

// matches reports whether the whole text matches. An invalid UTF-8 byte matches only wildcards.
func (p *pattern) matches(text string) bool {
	state := [patternWords]uint64{1}
	words := p.length/64 + 1
	last, end := words-1, uint64(1)<<(p.length%64)
	for at := 0; at < len(text); {
		r, size := utf8.DecodeRuneInString(text[at:])
		takes := &p.takes[0]
		if r != utf8.RuneError || size > 1 {
			takes = &p.takes[p.class(r)]
		}
		at += size
		var alive, carry uint64
		for word := range words {
			step := state[word] & takes[word]
			state[word] = step<<1 | carry | state[word]&p.rests[word]
			carry = step >> 63
			alive |= state[word]
		}
		if alive == 0 {
			return false
		}
		if state[last]&p.rests[last]&end != 0 {
			return true // the last % takes the rest
		}
	}
	return state[last]&end != 0
}

// patternOf is newPattern for the values of a pattern and its escape, which is missing when there is none.
func patternOf(text, escape Value) (p *pattern, problem string) {
	if text.kind != KindString {
		return nil, "a string as pattern"
	}
	if escape.kind != KindMissing && (escape.kind != KindString || utf8.RuneCountInString(escape.text) != 1) {
		return nil, "an escape of one character"
	}
	return newPattern(text.text, escape.text)
}

// compilePattern precompiles a constant pattern. If it is invalid, problem says what was expected.
func (n *node) compilePattern() (problem string) {
	var values [2]Value
	for i, part := range n.parts[1:] {
		if part.op != opConstant || part.value.absent() {
			return "" // not constant, or the verdict is always unknown
		}
		values[i] = part.value
	}
	n.pattern, problem = patternOf(values[0], values[1])
	return problem
}

func (n *node) isLike(m *Message) (Verdict, error) {
	var values [3]Value // text, pattern, escape
	for i, part := range n.parts {
		v, err := part.evaluate(m)
		if err != nil || m.unknown(v) {
			return Unknown, err
		}
		if v.kind == KindNull {
			return False, nil
		}
		values[i] = v
		if n.pattern != nil {
			break
		}
	}
	if values[0].kind != KindString {
		return Unknown, fail(n, "LIKE looks at a string, not at %s", values[0].shown())
	}
	p := n.pattern
	if p == nil {
		var problem string
		if p, problem = patternOf(values[1], values[2]); problem != "" {
			return Unknown, fail(n, "the pattern is %s, and LIKE needs %s", values[1].shown(), problem)
		}
	}
	return verdict(p.matches(values[0].text)), nil
}
