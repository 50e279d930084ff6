package filter

import (
	"cmp"
	"strings"
	"sync"
	"uuid"
)

// op is what a node does with its parts.
type op uint8

const (
	// Conditions, which have a verdict.
	opOr op = iota
	opAnd
	opNot
	opEqual
	opNotEqual
	opLess
	opAtMost
	opGreater
	opAtLeast
	opIn
	opLike
	opIsNull
	opExists
	opSame // of a correlation filter: equal, and of one type
	opAlways

	lastCondition = opAlways
)

const (
	// Values.
	opAdd op = iota + lastCondition + 1
	opSubtract
	opMultiply
	opDivide
	opRemainder
	opPlus
	opMinus
	opConstant // also a parameter, which has a name
	opUser
	opSystem
	opBody
	opNamed
	opNewID
)

var opSigns = [...]string{
	opOr: "OR", opAnd: "AND", opNot: "NOT", opEqual: "=", opNotEqual: "<>", opLess: "<", opAtMost: "<=", opGreater: ">", opAtLeast: ">=",
	opIn: "IN", opLike: "LIKE", opIsNull: "IS", opExists: "EXISTS", opSame: "=", opAlways: "1 = 1",
	opAdd: "+", opSubtract: "-", opMultiply: "*", opDivide: "/", opRemainder: "%", opPlus: "+", opMinus: "-", opNewID: "newid()",
}

func (o op) sign() string { return opSigns[o] }

var comparisons = map[string]op{
	"=": opEqual, "<>": opNotEqual, "!=": opNotEqual, "<": opLess, "<=": opAtMost, ">": opGreater, ">=": opAtLeast,
}

// node is a part of a filter or an action. Its meaning does not change once it is compiled.
type node struct {
	op      op
	negated bool     // NOT IN, NOT LIKE, IS NOT NULL
	system  System   // of a system property
	name    string   // of a property or parameter, as it was written
	key     string   // the name in lower case, or a path into the body as it is printed
	path    []string // the keys of that path
	value   Value    // of a constant
	parts   []*node  // operands. For IN: the value, then the list. For LIKE: the value, the pattern and the escape
	pattern *pattern // of LIKE, when it is the same for every message

	spellOnce sync.Once
	spelling  string // see missingBrackets
}

func constant(v Value) *node { return &node{op: opConstant, value: v} }

// condition is true for what has a verdict, false for what has a value.
func (n *node) condition() bool { return n.op <= lastCondition }

func (n *node) property() bool {
	return n.op == opUser || n.op == opSystem || n.op == opBody || n.op == opNamed
}

// judge evaluates a condition.
func (n *node) judge(m *Message) (Verdict, error) {
	switch n.op {
	case opAnd, opOr:
		return n.join(m)
	case opNot:
		v, err := n.parts[0].judge(m)
		return v.not(), err
	case opIn:
		v, err := n.isIn(m)
		return v.notIf(n.negated), err
	case opLike:
		v, err := n.isLike(m)
		return v.notIf(n.negated), err
	case opIsNull:
		v, err := n.parts[0].presence(m)
		return verdict(v.absent() != n.negated), err
	case opExists:
		v, err := n.parts[0].presence(m)
		return verdict(v.kind != KindMissing), err
	case opSame:
		v, err := n.parts[0].evaluate(m)
		wanted := n.parts[1].value
		if v.kind != wanted.kind && !v.absent() && !m.azure {
			return Unknown, n.mismatch(v, wanted)
		}
		return verdict(v.kind == wanted.kind && equal(v, wanted)), err
	case opAlways:
		return True, nil
	}
	return n.compareParts(m)
}

// join evaluates AND and OR from left to right and short-circuits, so a failure in a later part goes unnoticed (RU-14).
func (n *node) join(m *Message) (Verdict, error) {
	var failure error
	joined := n.neutral()
	for _, part := range n.parts {
		v, err := part.judge(m)
		if m.endsEvaluation(err) {
			return Unknown, err
		}
		if err != nil {
			v, failure = Unknown, cmp.Or(failure, err)
		}
		if joined = n.with(joined, v); n.decided(joined) {
			return joined, nil
		}
	}
	return joined, failure
}

// endsEvaluation reports whether err is one that no later part can overrule. After a mismatch one can, as in qty = 9 OR qty = '9'.
func (m *Message) endsEvaluation(err error) bool {
	return err != nil && !m.strict && (m.azure || !failureOf(err).isMismatch)
}

// mismatch is the failure of a comparison whose operands have different types, or no order.
func (n *node) mismatch(a, b Value) error {
	f := failureOf(fail(n, "%s does not compare %s with %s", n.op.sign(), a.shown(), b.shown()))
	f.isMismatch = n.op == opEqual || n.op == opNotEqual || n.op == opIn || n.op == opSame
	return f
}

// neutral is the verdict of AND or OR before its first part.
func (n *node) neutral() Verdict { return verdict(n.op == opAnd) }

// decided is true when no further part can change the verdict.
func (n *node) decided(v Verdict) bool { return v == verdict(n.op == opOr) }

// with combines v with one more part's verdict: the minimum for AND and the maximum for OR, where False < Unknown < True.
func (n *node) with(v, part Verdict) Verdict {
	if n.op == opAnd {
		return min(v, part)
	}
	return max(v, part)
}

func (n *node) compareParts(m *Message) (Verdict, error) {
	a, err := n.parts[0].evaluate(m)
	if err != nil {
		return Unknown, err
	}
	b, err := n.operand(m, n.parts[1], a)
	if err != nil {
		return Unknown, err
	}
	v, ok := m.compare(n.op, a, b)
	if !ok {
		return Unknown, n.mismatch(a, b)
	}
	return v, nil
}

// operand evaluates a part that is compared with left, the value of n's first part.
func (n *node) operand(m *Message, part *node, left Value) (Value, error) {
	v, err := part.evaluate(m)
	namesNoProperty := part.op == opUser && v.kind == KindMissing
	if m.strict && namesNoProperty && n.parts[0].property() && !left.absent() {
		return v, fail(n, "there is no property %s; write text in single quotes, as %s", part, String(part.name))
	}
	return v, err
}

// isIn evaluates IN as an OR of equality tests, except that a missing left side decides at once. A list may mix types, if one of them fits.
func (n *node) isIn(m *Message) (Verdict, error) {
	wanted, err := n.parts[0].evaluate(m)
	if err != nil || m.unknown(wanted) {
		return Unknown, err
	}
	var failure, mismatch error
	found, hasFittingType := False, false
	for _, part := range n.parts[1:] {
		v, err := n.operand(m, part, wanted)
		same, ok := m.compare(opEqual, wanted, v)
		hasFittingType = hasFittingType || ok && !v.absent()
		switch {
		case err != nil || ok:
		case m.azure:
			err = n.mismatch(wanted, v)
		default:
			same, mismatch = False, cmp.Or(mismatch, n.mismatch(wanted, v))
		}
		if err != nil && !m.strict {
			return Unknown, err
		}
		if err != nil {
			same, failure = Unknown, cmp.Or(failure, err)
		}
		if found = max(found, same); found == True {
			return True, nil
		}
	}
	if !hasFittingType && mismatch != nil {
		return Unknown, cmp.Or(failure, mismatch)
	}
	return found, failure
}

// evaluate returns the value of a node that is not a condition.
func (n *node) evaluate(m *Message) (Value, error) {
	switch n.op {
	case opConstant:
		return n.value, nil
	case opUser:
		if p := m.find(n.key, n.name); p != nil {
			return p.value, nil
		}
		return Value{}, n.missingBrackets(m, "user.")
	case opSubtract:
		if err := n.missingBrackets(m, ""); err != nil {
			return Value{}, err
		}
	case opSystem:
		if n.system == noSystem {
			return Value{}, fail(n, "there is no such system property, only sys.%s", strings.Join(systemNames[:], ", sys."))
		}
		return m.System(n.system), nil
	case opBody:
		v, err := n.inBody(m)
		if v.structure != "" {
			return Value{}, fail(n, "it is %s; name a value in it, or use EXISTS", v.structure)
		}
		return v.Value, err
	case opNamed:
		name, err := n.parts[0].evaluate(m)
		if err != nil || name.absent() {
			return Value{}, err
		}
		if name.kind != KindString {
			return Value{}, fail(n, "the name of a property is a string, not %s", name.shown())
		}
		return m.Get(name.text), nil
	case opNewID:
		return String(uuid.NewV4().String()), nil
	}
	return n.calculate(m)
}

// missingBrackets fails in a strict comparison if n, after the prefix, spells the name of one of m's properties.
func (n *node) missingBrackets(m *Message, prefix string) error {
	if !m.strict {
		return nil
	}
	n.spellOnce.Do(func() { n.spelling = prefix + strings.ReplaceAll(n.String(), " ", "") })
	if m.Get(n.spelling).kind != KindMissing {
		return fail(n, "write the name in brackets, as [%s]", n.spelling)
	}
	return nil
}
