package filter

import "strings"

// String formats n as text that parses to an equivalent node.
func (n *node) String() string {
	var b strings.Builder
	n.print(&b, 0)
	return b.String()
}

// strength returns n's operator precedence, which decides where parentheses are needed.
func (n *node) strength() int {
	switch n.op {
	case opOr:
		return 1
	case opAnd:
		return 2
	case opNot:
		return 3
	case opAdd, opSubtract:
		return 5
	case opMultiply, opDivide, opRemainder:
		return 6
	case opPlus, opMinus:
		return 7
	case opConstant, opUser, opSystem, opBody, opNamed, opNewID, opExists:
		return 8
	}
	return 4 // a comparison
}

// print writes n, in parentheses if its precedence is below least.
func (n *node) print(b *strings.Builder, least int) {
	own := n.strength()
	if own < least {
		b.WriteByte('(')
		defer b.WriteByte(')')
	}
	switch n.op {
	case opNot:
		b.WriteString("NOT ")
		n.parts[0].print(b, own)
	case opPlus, opMinus:
		b.WriteString(n.op.sign())
		n.parts[0].print(b, own)
	case opAdd, opSubtract, opMultiply, opDivide, opRemainder:
		n.parts[0].print(b, own)
		b.WriteString(" " + n.op.sign() + " ")
		n.parts[1].print(b, own+1)
	case opIn, opLike, opIsNull:
		n.printQuestion(b)
	case opExists, opNamed:
		b.WriteString(map[op]string{opExists: "EXISTS(", opNamed: "property("}[n.op])
		n.parts[0].print(b, 0)
		b.WriteByte(')')
	case opConstant, opUser, opSystem, opBody:
		b.WriteString(n.leaf())
	case opNewID, opAlways:
		b.WriteString(n.op.sign())
	default: // AND, OR or a comparison
		n.printParts(b, n.parts, " "+n.op.sign()+" ", own+1)
	}
}

func (n *node) printParts(b *strings.Builder, parts []*node, between string, least int) {
	for i, part := range parts {
		if i > 0 {
			b.WriteString(between)
		}
		part.print(b, least)
	}
}

// printQuestion writes IN, LIKE and IS NULL, each of which may be negated.
func (n *node) printQuestion(b *strings.Builder) {
	n.parts[0].print(b, n.strength()+1)
	if n.op == opIsNull {
		b.WriteString(map[bool]string{false: " IS NULL", true: " IS NOT NULL"}[n.negated])
		return
	}
	if n.negated {
		b.WriteString(" NOT")
	}
	b.WriteString(" " + n.op.sign() + " ")
	if n.op == opLike {
		n.printParts(b, n.parts[1:], " ESCAPE ", n.strength()+1)
		return
	}
	b.WriteByte('(')
	n.printParts(b, n.parts[1:], ", ", n.strength()+1)
	b.WriteByte(')')
}

// leaf is the text of a constant, a parameter or a property.
func (n *node) leaf() string {
	switch {
	case n.op == opConstant && n.name != "":
		return "@" + n.name
	case n.op == opConstant:
		return n.value.String()
	case n.op == opBody:
		return n.key
	case n.op == opSystem:
		return "sys." + quoted(n.name)
	}
	return quoted(n.name)
}

// quoted formats a name for a filter, in brackets if necessary.
func quoted(name string) string {
	if name != "" && regular(name) == name && !reserved[strings.ToUpper(name)] {
		return name
	}
	return "[" + strings.ReplaceAll(name, "]", "]]") + "]"
}
