package filter

import "strings"

// reference reads a property: NAME, user.NAME, sys.NAME, body.PATH or property(NAME) (RU-10).
func (p *parser) reference() *node {
	if p.token.kind != tokenName && (p.token.kind != tokenWord || p.token.word() != "") {
		return p.unnamed("the name of a property")
	}
	at := p.token.at
	n := p.propertyOrFunction()
	if !n.property() {
		return p.stop(p.wrong(at, "the name of a property"))
	}
	return n
}

// propertyOrFunction reads what begins with a name.
func (p *parser) propertyOrFunction() *node {
	name := p.token
	p.next()
	switch {
	case name.kind == tokenWord && p.token.is("("):
		return p.function(name)
	case !p.token.is("."):
		return userProperty(name.text)
	case strings.EqualFold(name.text, bodyScope):
		return p.bodyPath()
	}
	system := strings.EqualFold(name.text, "sys")
	if !system && !strings.EqualFold(name.text, "user") {
		return p.stop(p.wrong(name.at, "body, sys or user in front of the point; a name with a point in it stands in brackets, as in [order.id]"))
	}
	p.next()
	if p.token.kind != tokenName && p.token.kind != tokenWord {
		return p.unexpected("the name of a property")
	}
	n := userProperty(p.token.text)
	if system {
		n = &node{op: opSystem, name: p.token.text, system: systemOf(p.token.text)}
	}
	p.next()
	return n
}

func userProperty(name string) *node {
	return &node{op: opUser, name: name, key: strings.ToLower(name)}
}

// function reads newid(), property(name) and p(name), whose parenthesis is the next token.
func (p *parser) function(name token) *node {
	called := strings.ToLower(name.text)
	if called != "newid" && called != "property" && called != "p" {
		return p.stop(p.wrong(name.at, "one of the functions newid(), property(name), p(name)"))
	}
	p.next()
	if called == "newid" {
		p.demand(")", `")": newid takes nothing`)
		return &node{op: opNewID}
	}
	at := p.token.at
	of := p.value()
	n := &node{op: opNamed, parts: []*node{of}}
	if of.op == opConstant {
		if of.value.kind != KindString || of.value.text == "" {
			return p.stop(p.wrong(at, "a string with the name of a property"))
		}
		n = userProperty(of.value.text)
	}
	p.demand(")", `")" behind the name`)
	return n
}
