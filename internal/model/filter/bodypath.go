package filter

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// bodyScope begins a path into the body.
const bodyScope = "body"

// bodyPath reads the keys of body.data.items.0.sku, whose first point is the next token. The scanner would take 0.sku for a number.
func (p *parser) bodyPath() *node {
	n := &node{op: opBody, key: bodyScope}
	for p.token.is(".") {
		key := token{text: plainKey(p.text[p.token.end:])}
		key.end = p.token.end + len(key.text)
		if key.text == "" {
			var err error
			if key, err = p.scan(p.token.end); err != nil || key.kind != tokenName {
				return p.stop(p.unreadable(p.token.end, "a key or an index; keys with other characters stand in brackets, as in body.[order-id]"))
			}
		}
		n.path, n.key, p.token = append(n.path, key.text), n.key+"."+quotedKey(key.text), key
		rest := p.text[key.end:]
		if strings.HasPrefix(rest, "[") {
			return p.stop(p.unreadable(key.end, "a point in front of a key or an index, as in body.items.0"))
		}
		if first, _ := utf8.DecodeRuneInString(strings.TrimPrefix(rest, "-")); strings.HasPrefix(rest, "-") && unicode.IsLetter(first) {
			return p.stop(p.unreadable(key.end, "brackets around a key with a hyphen, as in body.[order-id], or spaces around a minus"))
		}
		p.next()
	}
	return n
}

// plainKey returns the letters, digits and underscores at the start of text.
func plainKey(text string) string {
	return text[:len(text)-len(strings.TrimLeftFunc(text, func(r rune) bool { return r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r) }))]
}

func quotedKey(key string) string {
	if plainKey(key) == key {
		return key
	}
	return quoted(key)
}

// BodyPaths are the paths that some rules read, as a tree, so that one pass over a body finds them all.
type BodyPaths struct {
	key   string // as a filter has it
	below map[string]*BodyPaths
}

// BodyPathsOf returns what the filters and actions of the rules read of a body, or nil if they read nothing.
func BodyPathsOf(rules ...Rule) *BodyPaths {
	root := &BodyPaths{key: bodyScope, below: map[string]*BodyPaths{}}
	for _, r := range rules {
		root.add(r.Filter.root)
		if r.Action != nil {
			for _, s := range r.Action.statements {
				root.add(s.property)
				root.add(s.value)
			}
		}
	}
	if len(root.below) == 0 {
		return nil
	}
	return root
}

func (at *BodyPaths) add(n *node) {
	if n == nil {
		return
	}
	step := at
	for _, key := range n.path {
		if step.below[key] == nil {
			step.below[key] = &BodyPaths{key: step.key + "." + quotedKey(key), below: map[string]*BodyPaths{}}
		}
		step = step.below[key]
	}
	for _, part := range n.parts {
		at.add(part)
	}
}
