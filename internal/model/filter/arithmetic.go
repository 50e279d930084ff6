package filter

import (
	"math"
	"time"

	"parley/internal/model"
)

// calculate evaluates an arithmetic operator. As in C#, two integers give an integer, and an integer combined with a float is promoted (RU-9).
// Unlike in C#, integer overflow fails, so that a wrapped number never selects a message.
func (n *node) calculate(m *Message) (Value, error) {
	a, err := n.parts[0].evaluate(m)
	if err != nil {
		return a, err
	}
	if n.op == opPlus || n.op == opMinus {
		return n.sign(a)
	}
	b, err := n.parts[1].evaluate(m)
	if err != nil {
		return b, err
	}
	if n.op == opAdd && (m.acting || m.azure) && (a.kind == KindString || b.kind == KindString) { // in a filter of our own dialect, mixed types are an error
		a, _ = a.convert(KindString)
		b, _ = b.convert(KindString)
	}
	switch {
	case a.absent() || b.absent():
		return Value{}, nil
	case a.kind == KindInt && b.kind == KindInt:
		return n.integers(a.num, b.num, KindInt)
	case a.number() && b.number():
		return n.floats(a.float(), b.float()), nil
	case n.op == opAdd && a.kind == KindString && b.kind == KindString:
		if size := len(a.text) + len(b.text); size > model.MaxPropertySize {
			return Value{}, fail(n, "the string would have %d bytes, and a property has at most %d", size, model.MaxPropertySize) // an action could double it 32 times
		}
		return String(a.text + b.text), nil
	}
	return n.times(a.beside(b), b.beside(a))
}

func (n *node) sign(v Value) (Value, error) {
	switch {
	case v.absent():
		return Value{}, nil
	case !v.number() && v.kind != KindDuration:
		return v, fail(n, "%s takes a number, not %s", n.op.sign(), v.shown())
	case n.op == opPlus:
		return v, nil
	case v.kind == KindFloat:
		return Float(-v.float()), nil
	}
	return n.integers(0, v.num, v.kind)
}

// times does arithmetic on timestamps and durations.
func (n *node) times(a, b Value) (Value, error) {
	sum, difference := n.op == opAdd, n.op == opSubtract
	switch {
	case a.kind == KindDuration && b.kind == KindDuration && (sum || difference):
		return n.integers(a.num, b.num, KindDuration)
	case a.kind == KindTime && b.kind == KindTime && difference:
		return Duration(a.time().Sub(b.time())), nil
	case a.kind == KindTime && b.kind == KindDuration && sum:
		return Time(a.time().Add(time.Duration(b.num))), nil
	case a.kind == KindTime && b.kind == KindDuration && difference:
		return Time(a.time().Add(-time.Duration(b.num))), nil
	case a.kind == KindDuration && b.kind == KindTime && sum:
		return Time(b.time().Add(time.Duration(a.num))), nil
	}
	return a, fail(n, "%s does not join %s and %s", n.op.sign(), a.shown(), b.shown())
}

// integers calculates with integers or nanoseconds. Negation is subtraction from 0.
func (n *node) integers(a, b int64, kind Kind) (Value, error) {
	var result int64
	fits := true
	switch n.op {
	case opAdd:
		result = a + b
		fits = (result > a) == (b > 0)
	case opSubtract, opMinus:
		result = a - b
		fits = (result < a) == (b > 0)
	case opMultiply:
		result = a * b
		fits = a == 0 || result/a == b && (a != -1 || b != math.MinInt64)
	default:
		if b == 0 {
			return Value{}, fail(n, "%d %s 0 is a division by zero", a, n.op.sign())
		}
		if n.op == opRemainder {
			return Int(a % b), nil
		}
		result = a / b
		fits = a != math.MinInt64 || b != -1
	}
	if !fits {
		return Value{}, fail(n, "the result is greater than an integer of 64 bits can be")
	}
	return Value{kind: kind, num: result}, nil
}

func (n *node) floats(a, b float64) Value {
	switch n.op {
	case opAdd:
		return Float(a + b)
	case opSubtract:
		return Float(a - b)
	case opMultiply:
		return Float(a * b)
	case opDivide:
		return Float(a / b)
	}
	return Float(math.Mod(a, b))
}
