package filter

import (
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
type parser struct {
	source
	parameters map[string]Value
	token      token // the next one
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
	return p, p.next()
}

func (p *parser) next() error {
	t, err := p.scan(p.token.end)
	p.token = t
	return err
}

// accept consumes the next token if it is the given symbol or keyword.
func (p *parser) accept(text string) (bool, error) {
	if !p.token.is(text) {
		return false, nil
	}
	return true, p.next()
}

// demand consumes the given symbol or keyword, or returns a syntax error.
func (p *parser) demand(text, expected string) error {
	if found, err := p.accept(text); found || err != nil {
		return err
	}
	return p.unexpected(expected)
}

// condition reads a whole filter.
func (p *parser) condition() (*node, error) {
	n, err := p.junction(opOr)
	if err != nil {
		return nil, err
	}
	if !n.condition() {
		return nil, p.unexpected(expectedComparison)
	}
	if p.token.kind != tokenEnd {
		return nil, p.unexpected(expectedJunction + " or the end")
	}
	return n, nil
}

// junction parses one or more operands joined by OR or by AND. AND binds more tightly (RU-8).
func (p *parser) junction(by op) (*node, error) {
	part := p.negation
	if by == opOr {
		part = func() (*node, error) { return p.junction(opAnd) }
	}
	n, err := part()
	if err != nil || !p.token.is(by.sign()) {
		return n, err
	}
	joined := &node{op: by}
	for {
		if !n.condition() {
			return nil, p.unexpected(expectedComparison)
		}
		if n.op == by {
			joined.parts = append(joined.parts, n.parts...) // (a AND b) AND c is a AND b AND c
		} else {
			joined.parts = append(joined.parts, n)
		}
		if more, err := p.accept(by.sign()); !more || err != nil {
			return joined, err
		}
		if n, err = part(); err != nil {
			return nil, err
		}
	}
}

func (p *parser) negation() (*node, error) {
	if not, err := p.accept("NOT"); err != nil {
		return nil, err
	} else if !not {
		return p.test()
	}
	n, err := p.negation()
	if err == nil && !n.condition() {
		err = p.unexpected(expectedComparison)
	}
	return &node{op: opNot, parts: []*node{n}}, err
}

// test parses a comparison or another predicate, or a bare value inside parentheses.
func (p *parser) test() (*node, error) {
	left, err := p.arithmetic(sums)
	if err != nil || left.condition() {
		return left, err
	}
	if by, ok := comparisons[p.token.text]; ok && p.token.kind == tokenSign {
		if err := p.next(); err != nil {
			return nil, err
		}
		right, err := p.value()
		return &node{op: by, parts: []*node{left, right}}, err
	}
	if is, err := p.accept("IS"); is || err != nil {
		return p.isNull(left, err)
	}
	negated, err := p.accept("NOT")
	if err != nil {
		return nil, err
	}
	switch {
	case p.token.is("IN"):
		return p.in(left, negated)
	case p.token.is("LIKE"):
		return p.like(left, negated)
	case negated:
		return nil, p.unexpected("IN or LIKE behind NOT")
	}
	return left, nil
}

func (p *parser) isNull(of *node, err error) (*node, error) {
	if err != nil {
		return nil, err
	}
	if !of.property() {
		return nil, p.unexpected("a property in front of IS; what is calculated cannot be asked for NULL")
	}
	not, err := p.accept("NOT")
	if err != nil {
		return nil, err
	}
	return &node{op: opIsNull, parts: []*node{of}, negated: not}, p.demand("NULL", "NULL")
}

func (p *parser) in(left *node, negated bool) (*node, error) {
	if err := p.next(); err != nil {
		return nil, err
	}
	if err := p.demand("(", "( and a list of values"); err != nil {
		return nil, err
	}
	n := &node{op: opIn, parts: []*node{left}, negated: negated}
	for {
		value, err := p.value()
		if err != nil {
			return nil, err
		}
		n.parts = append(n.parts, value)
		if more, err := p.accept(","); err != nil {
			return nil, err
		} else if !more {
			return n, p.demand(")", "a comma or )")
		}
	}
}

func (p *parser) like(left *node, negated bool) (*node, error) {
	if err := p.next(); err != nil {
		return nil, err
	}
	at := p.token.at
	wanted, err := p.value()
	if err != nil {
		return nil, err
	}
	n := &node{op: opLike, parts: []*node{left, wanted}, negated: negated}
	if found, err := p.accept("ESCAPE"); err != nil {
		return nil, err
	} else if found {
		escape, err := p.value()
		if err != nil {
			return nil, err
		}
		n.parts = append(n.parts, escape)
	}
	if problem := n.compilePattern(); problem != "" {
		return nil, p.wrong(at, problem)
	}
	return n, nil
}

// Arithmetic operators, by precedence.
var (
	products = map[string]op{"*": opMultiply, "/": opDivide, "%": opRemainder}
	sums     = map[string]op{"+": opAdd, "-": opSubtract}
)

// arithmetic parses operands joined by operators of one precedence level. The result may be a parenthesized condition.
func (p *parser) arithmetic(operators map[string]op) (*node, error) {
	part := p.signed
	if _, weak := operators["+"]; weak {
		part = func() (*node, error) { return p.arithmetic(products) }
	}
	left, err := part()
	for err == nil && p.token.kind == tokenSign {
		by, ok := operators[p.token.text]
		if !ok {
			return left, nil
		}
		if left.condition() {
			return nil, p.unexpected(expectedJunction + ` or ")": nothing can be calculated with a condition`)
		}
		if err = p.next(); err != nil {
			return nil, err
		}
		at := p.token.at
		var right *node
		if right, err = part(); err == nil && right.condition() {
			err = p.wrong(at, expectedValue+"; this is a condition")
		}
		left = &node{op: by, parts: []*node{left, right}}
	}
	return left, err
}

// value parses an expression that must not be a condition.
func (p *parser) value() (*node, error) {
	at := p.token.at
	n, err := p.arithmetic(sums)
	if err == nil && n.condition() {
		err = p.wrong(at, expectedValue+"; this is a condition")
	}
	return n, err
}

func (p *parser) signed() (*node, error) {
	by := opPlus
	switch {
	case p.token.is("-"):
		by = opMinus
	case !p.token.is("+"):
		return p.operand()
	}
	if err := p.next(); err != nil {
		return nil, err
	}
	if t := p.token; by == opMinus && t.beyondInt() {
		return constant(t.value), p.next()
	}
	at := p.token.at
	n, err := p.signed()
	switch {
	case err != nil:
		return nil, err
	case n.condition():
		return nil, p.wrong(at, expectedValue+"; this is a condition")
	case by == opMinus && n.op == opConstant && n.name == "" && n.value.number() && n.value.num != math.MinInt64:
		return constant(n.value.negative()), nil // -5 is a constant, as it is printed
	}
	return &node{op: by, parts: []*node{n}}, nil
}

// operand reads a constant, a parameter, a property, a function, EXISTS or something in parentheses.
func (p *parser) operand() (*node, error) {
	switch t := p.token; {
	case t.kind == tokenConstant:
		if t.beyondInt() {
			return nil, p.unexpected("an integer of at most 9223372036854775807, or a decimal point")
		}
		return constant(t.value), p.next()
	case t.kind == tokenParameter:
		return p.parameter()
	case t.is("("):
		return p.parentheses()
	case t.is("EXISTS"):
		return p.exists()
	case t.is("TRUE"), t.is("FALSE"):
		return constant(Bool(t.is("TRUE"))), p.next()
	case t.is("NULL"):
		return constant(Null()), p.next()
	case t.kind == tokenName, t.kind == tokenWord && t.word() == "":
		return p.propertyOrFunction()
	}
	return nil, p.unnamed(expectedValue)
}

func (p *parser) parameter() (*node, error) {
	v, known := p.parameters[p.token.text]
	if !known {
		names := slices.Sorted(maps.Keys(p.parameters))
		if len(names) == 0 {
			return nil, p.unexpected("a value; the rule has no parameters")
		}
		return nil, p.unexpected("one of the parameters @" + strings.Join(names, ", @"))
	}
	n := &node{op: opConstant, value: v, name: p.token.text}
	return n, p.next()
}

func (p *parser) parentheses() (*node, error) {
	if err := p.next(); err != nil {
		return nil, err
	}
	n, err := p.junction(opOr)
	if err != nil {
		return nil, err
	}
	if n.condition() {
		return n, p.demand(")", expectedJunction+` or ")"`)
	}
	return n, p.demand(")", `an operator or ")"`)
}

func (p *parser) exists() (*node, error) {
	if err := p.next(); err != nil {
		return nil, err
	}
	if err := p.demand("(", "( and a property"); err != nil {
		return nil, err
	}
	n, err := p.reference()
	if err != nil {
		return nil, err
	}
	return &node{op: opExists, parts: []*node{n}}, p.demand(")", ")")
}
