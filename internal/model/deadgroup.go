package model

import (
	"crypto/sha256"
	"encoding/hex"
	"regexp"
	"strings"
	"time"
	"unicode"

	"parley/broker"
)

// DeadLetterGroup is a set of dead letters with the same reason, plugin version, error pattern and message type.
type DeadLetterGroup struct {
	ID          string // hex hash of the four fields below, independent of the queue
	Reason      string // dead-letter reason; all members share it and the next three fields
	Digest      string // SHA-256 of the plugin that last handled them; "" if unknown
	Error       string // ErrorPattern of what went wrong
	Type        string // message type
	Count       int64
	First, Last time.Time // when the first and the last were dead-lettered
	Example     int64     // the least sequence number among them
}

// GroupOf returns a group with the dead letter m as its only member. m needs no body. If m is not a dead letter, the group is empty.
func GroupOf(m *broker.Message) DeadLetterGroup {
	d := m.Dead
	if d == nil {
		return DeadLetterGroup{}
	}
	g := DeadLetterGroup{Reason: d.Reason, Type: m.Type, Count: 1, First: d.At, Last: d.At, Example: m.SequenceNumber}
	text := d.LastError
	for _, a := range d.Attempts {
		if a.Digest != "" {
			g.Digest = a.Digest
		}
		if a.Outcome == OutcomeDeadLettered {
			text = "" // it was dead-lettered on request, not because of an error
		}
	}
	if text == "" {
		text = d.Description
	}
	g.Error = ErrorPattern(text)
	sum := sha256.Sum256([]byte(strings.Join([]string{g.Reason, g.Digest, g.Error, g.Type}, "\x00")))
	g.ID = hex.EncodeToString(sum[:groupIDBytes])
	return g
}

// groupIDBytes is the length of a group's hash: enough for thousands of groups, and short enough to type.
const groupIDBytes = 5

// Add merges one, which has the same ID, into g.
func (g *DeadLetterGroup) Add(one DeadLetterGroup) {
	g.Count += one.Count
	g.Example = min(g.Example, one.Example)
	if one.First.Before(g.First) {
		g.First = one.First
	}
	if one.Last.After(g.Last) {
		g.Last = one.Last
	}
}

// maxPattern is the approximate maximum length of an error pattern, in bytes.
const maxPattern = 200

// ErrorPattern is the first line of an error with # for each number and each id, so that errors which differ in these only are the same.
func ErrorPattern(text string) string {
	text, _, _ = strings.Cut(text, "\n")
	var s strings.Builder
	for text != "" && s.Len() < maxPattern {
		n := strings.IndexFunc(text, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
		switch {
		case isUUID(text):
			n = uuidLength
			s.WriteByte('#')
		case n == 0:
			n = strings.IndexFunc(text, func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) })
			if n < 0 {
				n = len(text)
			}
			s.WriteString(text[:n])
		default:
			if n < 0 {
				n = len(text)
			}
			s.WriteString(wordPattern(text[:n]))
		}
		text = text[n:]
	}
	return strings.TrimSpace(s.String())
}

const uuidLength = 36

// isUUID reports whether text begins with a UUID.
func isUUID(text string) bool {
	if len(text) < uuidLength {
		return false
	}
	for i := range uuidLength {
		dash := i == 8 || i == 13 || i == 18 || i == 23
		if dash != (text[i] == '-') || !dash && !isHex(rune(text[i])) {
			return false
		}
	}
	return true
}

func isHex(r rune) bool { return '0' <= r && r <= '9' || 'a' <= r && r <= 'f' || 'A' <= r && r <= 'F' }

// longID is the length from which a word of hex digits counts as an id even if it contains letters.
const longID = 8

// wordPattern is a word of letters and digits with # for its numbers, or for all of it when it looks like an id.
func wordPattern(word string) string {
	if strings.IndexFunc(word, unicode.IsDigit) < 0 {
		return word
	}
	hexadecimal := strings.IndexFunc(strings.TrimPrefix(word, "0x"), func(r rune) bool { return !isHex(r) }) < 0
	if hexadecimal && (len(word) >= longID || strings.HasPrefix(word, "0x")) {
		return "#"
	}
	var s strings.Builder
	number := false
	for _, r := range word {
		if !unicode.IsDigit(r) {
			s.WriteRune(r)
		} else if !number {
			s.WriteByte('#')
		}
		number = unicode.IsDigit(r)
	}
	return s.String()
}

var groupID = regexp.MustCompile(`^[0-9a-f]{10}$`)

// IsGroupID reports whether text has the form of a dead-letter group's id.
func IsGroupID(text string) bool { return groupID.MatchString(text) }
