package projection

import (
	"encoding/json/jsontext"
	"errors"
	"strings"
	"unicode/utf8"
)

// Bounds of a spec.
const (
	MaxSpec  = 64 << 10 // bytes
	MaxLevel = 100      // nesting depth
)

// ErrSpec is the error of Parse.
var ErrSpec = errors.New("the spec names no members: it is not in the form {a b{c}}, names a member twice, or is too large")

// object says which members of an object are wanted, and what of each.
type object struct {
	members map[string]*member // by folded name
	rest    *member            // matches every member that no name matches; nil: none
	begins  [256]bool          // possible first bytes, after the quote, of a raw name that matches one of members
	longest int                // maximum length of such a raw name, with its quotes
}

// member is a wanted member.
type member struct {
	value *object // nil: the whole value
}

// Parse reads a spec, such as {action repository{full_name} sender{login}}:
//
//	spec   = [ object ]              ; empty: the whole document
//	object = "{" { member } "}"      ; of an array, of each of its elements; any other value is kept as it is
//	member = name [ object ]         ; without an object: its whole value
//	name   = "*" | bare | string     ; * matches every member that no other name of this object does
//	bare   = one or more characters other than white space { } * " ,
//	string = a JSON string
//
// White space and commas may stand between them. Names match case-insensitively, as encoding/json folds them. A spec is UTF-8 of at most 64 KiB
// and 100 levels, and names no member of an object twice.
func Parse(spec string) (*Projection, error) {
	if len(spec) > MaxSpec || !utf8.ValidString(spec) {
		return nil, ErrSpec
	}
	p := parser{rest: spec}
	var top *object
	if p.next() == '{' {
		top = p.object(1)
	}
	if p.next() != end || p.failed {
		return nil, ErrSpec
	}
	return &Projection{top}, nil
}

// parser reads a spec from its front.
type parser struct {
	rest   string
	failed bool // rest is then empty
}

const (
	between = " \t\r\n,"        // separators between the parts of a spec
	ends    = between + "{}*\"" // what ends a bare name
)

// end marks the end of input. Unlike 0, it never occurs in UTF-8.
const end = 0xff

// next returns the first byte of the next token, or end after the last.
func (p *parser) next() byte {
	p.rest = strings.TrimLeft(p.rest, between)
	if p.rest == "" {
		return end
	}
	return p.rest[0]
}

func (p *parser) fail() { p.rest, p.failed = "", true }

// object parses an object at nesting depth level.
func (p *parser) object(level int) *object {
	if level > MaxLevel {
		p.fail()
		return nil
	}
	p.rest = p.rest[1:]
	o := new(object)
	for {
		switch p.next() {
		case end:
			p.fail()
			return nil
		case '}':
			p.rest = p.rest[1:]
			return o
		}
		m := p.member(o)
		if p.next() == '{' {
			m.value = p.object(level + 1)
		}
	}
}

// member reads a name and gives o the member for it, whose value is still to be read.
func (p *parser) member(o *object) *member {
	m := new(member)
	if p.rest[0] == '*' {
		if o.rest != nil {
			p.fail()
			return m
		}
		p.rest, o.rest = p.rest[1:], m
		return m
	}
	name, ok := p.name()
	if !ok || !o.add(name, m) {
		p.fail()
	}
	return m
}

// name reads a name that is not *.
func (p *parser) name() (string, bool) {
	if p.rest[0] != '"' {
		n := strings.IndexAny(p.rest, ends)
		if n < 0 {
			n = len(p.rest)
		}
		name := p.rest[:n]
		p.rest = p.rest[n:]
		return name, n > 0
	}
	n := 1
	for n < len(p.rest) && p.rest[n] != '"' {
		if p.rest[n] == '\\' {
			n++
		}
		n++
	}
	if n >= len(p.rest) {
		return "", false
	}
	text := jsontext.Value(p.rest[:n+1])
	p.rest = p.rest[n+1:]
	return string(unquoted(nil, text)), text.IsValid(options...)
}

// add registers m for the members of that name. It reports false if the name is already registered.
func (o *object) add(name string, m *member) bool {
	folded := string(appendFolded(nil, []byte(name)))
	if o.members[folded] != nil {
		return false
	}
	if o.members == nil {
		o.members = make(map[string]*member)
		o.begins['\\'] = true
		for c := utf8.RuneSelf; c < len(o.begins); c++ {
			o.begins[c] = true // non-ASCII letters can fold to ASCII, as ſ does to s
		}
	}
	o.members[folded] = m
	first := (folded + `"`)[0] // an empty name begins with the quote that ends it
	o.begins[first] = true
	if 'A' <= first && first <= 'Z' {
		o.begins[first+'a'-'A'] = true
	}
	const most = len(`\u0041`) // the most bytes that a document may use for one character
	o.longest = max(o.longest, most*len(folded)+2)
	return true
}
