package sdk

import (
	"errors"
	"strconv"
	"strings"
)

// Failure is the parsed body of an Error message. Every handler of a service gets such messages: the far side ended the conversation
// with it, or the broker could not go on.
type Failure struct {
	Code        int    // above 0 an application's own, below 0 the broker's
	Description string // human-readable text
}

// ErrNoFailure is returned for a body that is not that of an Error message.
var ErrNoFailure = errors.New("the body is not that of an Error message: it has no Error with a Code and a Description")

// Failure reads the body of an Error message, one whose Kind is ErrorKind. It returns ErrNoFailure for any other body, and
// ErrUnitDone after the handler has returned.
func (m Message) Failure() (Failure, error) {
	body, n := m.unit.bytes(func(h host, buf []byte) int32 { return h.messageBody(m.index, buf) })
	if err := result(n); err != nil {
		return Failure{}, err
	}
	return ParseFailure(body)
}

// ParseFailure parses the body of an Error message from any source: XML namespaces are ignored, and the text element may be named
// Message. It returns ErrNoFailure for any other body.
func ParseFailure(body []byte) (Failure, error) {
	lines := strings.ReplaceAll(string(body), "\r\n", "\n") // an XML reader sees each kind of line end as \n
	r := failureReader{rest: strings.ReplaceAll(lines, "\r", "\n")}
	for r.next() {
	}
	code, err := strconv.ParseInt(strings.TrimSpace(r.code.String()), 10, 32)
	if err != nil || !r.described || len(r.open) > 0 {
		return Failure{}, ErrNoFailure
	}
	return Failure{Code: int(code), Description: r.text.String()}, nil
}

// Body writes the body of an Error message, for a FakeMessage or a program that talks to other systems. On a conversation the broker writes
// it: see Conversation.EndWithError.
func (f Failure) Body() []byte {
	var b strings.Builder
	b.WriteString(`<?xml version="1.0"?><Error xmlns="http://schemas.microsoft.com/SQL/ServiceBroker"><Code>` + strconv.Itoa(f.Code) + `</Code><Description>`)
	for _, r := range f.Description {
		switch {
		case r == '&':
			b.WriteString("&amp;")
		case r == '<':
			b.WriteString("&lt;")
		case r == '>':
			b.WriteString("&gt;")
		case r == '\r':
			b.WriteString("&#xD;")
		case r < ' ' && r != '\t' && r != '\n', r == 0xFFFE, r == 0xFFFF:
			b.WriteRune('\uFFFD') // not a valid XML character
		default:
			b.WriteRune(r)
		}
	}
	b.WriteString(`</Description></Error>`)
	return []byte(b.String())
}

// failureReader parses an Error message tag by tag. encoding/xml would add 440 KB to every plugin that reads one, and every service's
// handler gets them.
type failureReader struct {
	rest       string
	open       []string // local names of the elements that are open
	code, text strings.Builder
	described  bool
}

// next consumes character data or a tag. It returns false at the end of the input, or if the rest is malformed.
func (r *failureReader) next() bool {
	at := strings.IndexByte(r.rest, '<')
	if at < 0 {
		return false
	}
	r.take(unescape(r.rest[:at]))
	r.rest = r.rest[at:]
	for _, other := range [...]struct{ begin, end string }{{"<!--", "-->"}, {"<![CDATA[", "]]>"}, {"<?", "?>"}, {"<", ">"}} {
		inside, found := strings.CutPrefix(r.rest, other.begin)
		if !found {
			continue
		}
		inside, rest, ended := strings.Cut(inside, other.end)
		if other.begin == "<" {
			inside, rest, ended = cutTag(r.rest[1:])
		}
		switch {
		case !ended:
			return false
		case other.begin == "<![CDATA[":
			r.take(inside)
		case other.begin == "<":
			r.tag(inside)
		}
		r.rest = rest
		break
	}
	return true
}

// cutTag splits text at the > that ends a tag, ignoring any inside quoted attribute values.
func cutTag(text string) (inside, rest string, ended bool) {
	var quote rune
	for i, r := range text {
		switch {
		case r == quote:
			quote = 0
		case quote != 0:
		case r == '"' || r == '\'':
			quote = r
		case r == '>':
			return text[:i], text[i+1:], true
		}
	}
	return text, "", false
}

// tag opens or closes an element.
func (r *failureReader) tag(inside string) {
	if strings.HasPrefix(inside, "/") {
		r.open = r.open[:max(len(r.open)-1, 0)]
		return
	}
	inside, empty := strings.CutSuffix(inside, "/")
	name := strings.Fields(inside + " -")[0]
	r.open = append(r.open, name[strings.IndexByte(name, ':')+1:])
	r.described = r.described || r.at("Description") || r.at("Message")
	if empty {
		r.open = r.open[:len(r.open)-1]
	}
}

// at reports whether the reader is inside the named child of the root Error element.
func (r *failureReader) at(name string) bool {
	return len(r.open) == 2 && r.open[0] == "Error" && r.open[1] == name
}

func (r *failureReader) take(text string) {
	switch {
	case r.at("Code"):
		r.code.WriteString(text)
	case r.at("Description"), r.at("Message"):
		r.text.WriteString(text)
	}
}

// unescape expands the XML entity and character references in text.
func unescape(text string) string {
	var b strings.Builder
	for {
		before, after, found := strings.Cut(text, "&")
		b.WriteString(before)
		if !found {
			return b.String()
		}
		name, rest, ended := strings.Cut(after, ";")
		r, known := reference(name)
		if !ended || !known {
			b.WriteByte('&')
			text = after
			continue
		}
		b.WriteRune(r)
		text = rest
	}
}

func reference(name string) (r rune, known bool) {
	switch name {
	case "lt":
		return '<', true
	case "gt":
		return '>', true
	case "amp":
		return '&', true
	case "quot":
		return '"', true
	case "apos":
		return '\'', true
	}
	digits, base := strings.TrimPrefix(name, "#"), 10
	if hex, found := strings.CutPrefix(digits, "x"); found {
		digits, base = hex, 16
	}
	n, err := strconv.ParseInt(digits, base, 32)
	return rune(n), err == nil && strings.HasPrefix(name, "#")
}
