package filter

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"unicode/utf8"
)

// parser is single-pass and never backtracks, so it runs in linear time.
//
// It uses no parser library, because users mostly need errors that say where the problem is and what was expected. Participle v2 does not report the
// expected tokens, backtracks at each level of parentheses and can overflow the stack. Full SQL parsers know neither sys. nor bracketed names.
//
// Conditions and values share the parentheses: after "((" either may follow. So both are nodes, and each place that takes one of them checks what it
// got.
//
// It keeps its first error. From then on the next token is the end, so every loop stops, and the nodes that it still builds are discarded.
type parser struct {
	source
	parameters map[string]Value
	token      token // the next one
	err        error
}

// Descriptions of what was expected, for syntax errors.
const (
	expectedValue      = "a value: a property, a constant such as 5, 'red' or TRUE, or ("
	expectedComparison = "a comparison: = <> < <= > >=, IN, LIKE or IS NULL"
	expectedJunction   = "AND, OR"
)

// newParser checks the length and encoding of text and reads its first token. what names the text in errors.
func newParser(what, text string, parameters map[string]Value) (*parser, error) {
	if n := utf8.RuneCountInString(text); n > MaxText {
		return nil, fmt.Errorf("the %s has %d characters, at most %d are allowed: %w", what, n, MaxText, ErrLimit)
	}
	return startParser(text, parameters)
}

func startParser(text string, parameters map[string]Value) (*parser, error) {
	p := &parser{source: source{text}, parameters: parameters}
	for i, r := range text {
		if r == utf8.RuneError && !strings.HasPrefix(text[i:], string(utf8.RuneError)) {
			return nil, p.unreadable(i, "text in UTF-8")
		}
	}
	p.next()
	return p, p.err
}

func (p *parser) next() {
	if p.err == nil {
		p.token, p.err = p.scan(p.token.end)
	}
}

// stop ends the parsing with err, unless it has failed before. It returns a placeholder for the node that could not be read.
func (p *parser) stop(err error) *node {
	p.token, p.err = token{}, cmp.Or(p.err, err)
	return constant(Value{})
}

// accept consumes the next token if it is the given symbol or keyword.
func (p *parser) accept(text string) bool {
	found := p.token.is(text)
	if found {
		p.next()
	}
	return found
}

// demand consumes the given symbol or keyword, or stops with a syntax error.
func (p *parser) demand(text, expected string) {
	if !p.accept(text) {
		p.unexpected(expected)
	}
}

// demandCondition stops if n, which has just been read, is a value.
func (p *parser) demandCondition(n *node) {
	if !n.condition() {
		p.unexpected(expectedComparison)
	}
}

// demandValue reads a node with read, and stops if that is a condition.
func (p *parser) demandValue(read func() *node) *node {
	at := p.token.at
	n := read()
	if n.condition() {
		return p.stop(p.wrong(at, expectedValue+"; this is a condition"))
	}
	return n
}

// condition reads a whole filter.
func (p *parser) condition() (*node, error) {
	n := p.junction(opOr)
	p.demandCondition(n)
	if p.token.kind != tokenEnd {
		p.unexpected(expectedJunction + " or the end")
	}
	return n, p.err
}

// junction parses one or more operands joined by OR or by AND. AND binds more tightly (RU-8).
func (p *parser) junction(by op) *node {
	part := p.negation
	if by == opOr {
		part = func() *node { return p.junction(opAnd) }
	}
	n := part()
	if !p.token.is(by.sign()) {
		return n
	}
	joined := &node{op: by}
	for {
		p.demandCondition(n)
		if n.op == by {
			joined.parts = append(joined.parts, n.parts...) // (a AND b) AND c is a AND b AND c
		} else {
			joined.parts = append(joined.parts, n)
		}
		if !p.accept(by.sign()) {
			return joined
		}
		n = part()
	}
}

func (p *parser) negation() *node {
	if !p.accept("NOT") {
		return p.test()
	}
	n := p.negation()
	p.demandCondition(n)
	return &node{op: opNot, parts: []*node{n}}
}

// test parses a comparison or another predicate, or a bare value inside parentheses.
func (p *parser) test() *node {
	left := p.sum()
	if left.condition() {
		return left
	}
	if by, ok := comparisons[p.token.text]; ok && p.token.kind == tokenSign {
		p.next()
		return &node{op: by, parts: []*node{left, p.value()}}
	}
	if p.accept("IS") {
		return p.isNull(left)
	}
	switch negated := p.accept("NOT"); {
	case p.accept("IN"):
		return p.in(left, negated)
	case p.accept("LIKE"):
		return p.like(left, negated)
	case negated:
		return p.unexpected("IN or LIKE behind NOT")
	}
	return left
}

func (p *parser) isNull(of *node) *node {
	if !of.property() {
		return p.unexpected("a property in front of IS; what is calculated cannot be asked for NULL")
	}
	negated := p.accept("NOT")
	p.demand("NULL", "NULL")
	return &node{op: opIsNull, parts: []*node{of}, negated: negated}
}

func (p *parser) in(left *node, negated bool) *node {
	p.demand("(", "( and a list of values")
	n := &node{op: opIn, parts: []*node{left, p.value()}, negated: negated}
	for p.accept(",") {
		n.parts = append(n.parts, p.value())
	}
	p.demand(")", "a comma or )")
	return n
}

func (p *parser) like(left *node, negated bool) *node {
	at := p.token.at
	n := &node{op: opLike, parts: []*node{left, p.value()}, negated: negated}
	if p.accept("ESCAPE") {
		n.parts = append(n.parts, p.value())
	}
	if problem := n.compilePattern(); problem != "" {
		return p.stop(p.wrong(at, problem))
	}
	return n
}

// Arithmetic operators, by precedence.
var (
	products = map[string]op{"*": opMultiply, "/": opDivide, "%": opRemainder}
	sums     = map[string]op{"+": opAdd, "-": opSubtract}
)

func (p *parser) sum() *node     { return p.arithmetic(sums, p.product) }
func (p *parser) product() *node { return p.arithmetic(products, p.signed) }

// arithmetic parses parts joined by operators of one precedence level. The result may be a parenthesized condition.
func (p *parser) arithmetic(operators map[string]op, part func() *node) *node {
	left := part()
	for {
		by, ok := operators[p.token.text]
		if !ok || p.token.kind != tokenSign {
			return left
		}
		if left.condition() {
			return p.unexpected(expectedJunction + ` or ")": nothing can be calculated with a condition`)
		}
		p.next()
		left = &node{op: by, parts: []*node{left, p.demandValue(part)}}
	}
}

// value parses an expression that must not be a condition.
func (p *parser) value() *node { return p.demandValue(p.sum) }

func (p *parser) signed() *node {
	if p.accept("+") {
		return &node{op: opPlus, parts: []*node{p.demandValue(p.signed)}}
	}
	if !p.accept("-") {
		return p.operand()
	}
	if t := p.token; t.beyondInt() {
		p.next()
		return constant(t.value)
	}
	n := p.demandValue(p.signed)
	if n.op == opConstant && n.name == "" && n.value.number() && n.value.num != math.MinInt64 {
		return constant(n.value.negative()) // -5 is a constant, as it is printed
	}
	return &node{op: opMinus, parts: []*node{n}}
}

// operand reads a constant, a parameter, a property, a function, EXISTS or something in parentheses.
func (p *parser) operand() *node {
	switch t := p.token; {
	case t.beyondInt():
		return p.unexpected("an integer of at most 9223372036854775807, or a decimal point")
	case t.kind == tokenConstant:
		p.next()
		return constant(t.value)
	case t.kind == tokenParameter:
		return p.parameter()
	case p.accept("("):
		return p.parentheses()
	case p.accept("EXISTS"):
		return p.exists()
	case p.accept("TRUE"), p.accept("FALSE"):
		return constant(Bool(t.is("TRUE")))
	case p.accept("NULL"):
		return constant(Null())
	case t.kind == tokenName, t.kind == tokenWord && t.word() == "":
		return p.propertyOrFunction()
	}
	return p.unnamed(expectedValue)
}

func (p *parser) parameter() *node {
	name := p.token.text
	if v, known := p.parameters[name]; known {
		p.next()
		return &node{op: opConstant, value: v, name: name}
	}
	if len(p.parameters) == 0 {
		return p.unexpected("a value; the rule has no parameters")
	}
	return p.unexpected("one of the parameters @" + strings.Join(slices.Sorted(maps.Keys(p.parameters)), ", @"))
}

func (p *parser) parentheses() *node {
	n := p.junction(opOr)
	if n.condition() {
		p.demand(")", expectedJunction+` or ")"`)
	} else {
		p.demand(")", `an operator or ")"`)
	}
	return n
}

func (p *parser) exists() *node {
	p.demand("(", "( and a property")
	n := p.reference()
	p.demand(")", ")")
	return &node{op: opExists, parts: []*node{n}}
}
