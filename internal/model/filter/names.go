package filter

import "strings"

// reference reads a property: NAME, user.NAME, sys.NAME, body.PATH or property(NAME) (RU-10).
func (p *parser) reference() (*node, error) {
	if p.token.kind != tokenName && (p.token.kind != tokenWord || p.token.word() != "") {
		return nil, p.unnamed("the name of a property")
	}
	at := p.token.at
	n, err := p.propertyOrFunction()
	if err == nil && !n.property() {
		err = p.wrong(at, "the name of a property")
	}
	return n, err
}

// propertyOrFunction reads what begins with a name.
func (p *parser) propertyOrFunction() (*node, error) {
	name := p.token
	if err := p.next(); err != nil {
		return nil, err
	}
	switch {
	case name.kind == tokenWord && p.token.is("("):
		return p.function(name)
	case !p.token.is("."):
		return userProperty(name.text), nil
	case strings.EqualFold(name.text, bodyScope):
		return p.bodyPath()
	}
	system := strings.EqualFold(name.text, "sys")
	if !system && !strings.EqualFold(name.text, "user") {
		return nil, p.wrong(name.at, "body, sys or user in front of the point; a name with a point in it stands in brackets, as in [order.id]")
	}
	if err := p.next(); err != nil {
		return nil, err
	}
	if p.token.kind != tokenName && p.token.kind != tokenWord {
		return nil, p.unexpected("the name of a property")
	}
	n := userProperty(p.token.text)
	if system {
		n = &node{op: opSystem, name: p.token.text, system: systemOf(p.token.text)}
	}
	return n, p.next()
}

func userProperty(name string) *node {
	return &node{op: opUser, name: name, key: strings.ToLower(name)}
}

// function reads newid(), property(name) and p(name), whose parenthesis is the next token.
func (p *parser) function(name token) (*node, error) {
	called := strings.ToLower(name.text)
	if called != "newid" && called != "property" && called != "p" {
		return nil, p.wrong(name.at, "one of the functions newid(), property(name), p(name)")
	}
	if err := p.next(); err != nil {
		return nil, err
	}
	if called == "newid" {
		return &node{op: opNewID}, p.demand(")", `")": newid takes nothing`)
	}
	at := p.token.at
	of, err := p.value()
	if err != nil {
		return nil, err
	}
	n := &node{op: opNamed, parts: []*node{of}}
	if of.op == opConstant {
		if of.value.kind != KindString || of.value.text == "" {
			return nil, p.wrong(at, "a string with the name of a property")
		}
		n = userProperty(of.value.text)
	}
	return n, p.demand(")", `")" behind the name`)
}
