package filter

import (
	"cmp"
	"strings"
)

// Verdict is what a filter says of a message. Only True selects it.
type Verdict uint8

// The verdicts, from the one that decides an AND to the one that decides an OR.
const (
	False Verdict = iota
	Unknown
	True
)

// String is false, unknown or true.
func (v Verdict) String() string { return [...]string{"false", "unknown", "true"}[v] }

func verdict(b bool) Verdict {
	if b {
		return True
	}
	return False
}

func (v Verdict) not() Verdict { return True - v }

func (v Verdict) notIf(negated bool) Verdict {
	if negated {
		return v.not()
	}
	return v
}

// compare is the verdict of a comparison, and false when the types have no such order. Numbers are compared as in C#: an integer compared with
// a float is promoted. Other types do not differ.
func compare(by op, a, b Value) (Verdict, bool) {
	if a.absent() || b.absent() {
		return Unknown, true
	}
	if by == opEqual || by == opNotEqual {
		return verdict(equal(a, b)).notIf(by == opNotEqual), true
	}
	if a.kind == KindFloat || b.kind == KindFloat {
		return ordered(by, a.float(), b.float()), true
	}
	switch a.kind {
	case KindInt, KindDuration:
		return ordered(by, a.num, b.num), true
	case KindString:
		return ordered(by, strings.Compare(a.text, b.text), 0), true
	case KindTime:
		return ordered(by, cmp.Or(cmp.Compare(a.num, b.num), cmp.Compare(a.nano, b.nano)), 0), true
	}
	return Unknown, false
}

// equal compares two numbers, or two values of one type.
func equal(a, b Value) bool {
	if a.kind == KindFloat || b.kind == KindFloat {
		return a.float() == b.float()
	}
	return a.num == b.num && a.nano == b.nano && a.text == b.text
}

func ordered[T cmp.Ordered](by op, a, b T) Verdict {
	switch by {
	case opLess:
		return verdict(a < b)
	case opAtMost:
		return verdict(a <= b)
	case opGreater:
		return verdict(a > b)
	}
	return verdict(a >= b)
}
