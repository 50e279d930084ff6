package filter

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Part is the evaluation result of one subexpression of a filter.
type Part struct {
	Depth   int     // 0 is the whole filter, whose parts follow it with 1
	Text    string  // the part as SQL, with parentheses where they are needed
	Verdict Verdict // Unknown if it failed or was skipped
	Passed  bool    // skipped by short-circuit evaluation
	Err     error   // the *Failure, or nil
	Saw     []Seen  // the properties that a comparison looked at
}

// Seen is a property as a filter saw it.
type Seen struct {
	Name  string // as it stands in a filter
	Value Value  // missing when the message does not have it
}

// Explanation shows how a filter reached its verdict. It lists the parts in preorder.
type Explanation []Part

// Explain evaluates m like Evaluate, and reports each part's verdict and the property values that it read.
func (f *Filter) Explain(m *Message) Explanation {
	var e Explanation
	e.explain(f.root, m, 0)
	return e
}

// explain appends n and its descendants, and returns n's result.
func (e *Explanation) explain(n *node, m *Message, depth int) Part {
	at := len(*e)
	*e = append(*e, Part{Depth: depth, Text: n.String()})
	part := (*e)[at]
	switch n.op {
	case opAnd, opOr:
		part.Verdict = n.neutral()
		for _, below := range n.parts {
			if m.endsEvaluation(part.Err) || n.decided(part.Verdict) {
				*e = append(*e, Part{Depth: depth + 1, Text: below.String(), Verdict: Unknown, Passed: true})
				continue
			}
			judged := e.explain(below, m, depth+1)
			part.Verdict, part.Err = n.with(part.Verdict, judged.Verdict), cmp.Or(part.Err, judged.Err)
			if m.endsEvaluation(judged.Err) {
				part.Err = judged.Err
			} else if n.decided(part.Verdict) {
				part.Err = nil
			}
		}
	case opNot:
		judged := e.explain(n.parts[0], m, depth+1)
		part.Verdict, part.Err = judged.Verdict.not(), judged.Err
	default:
		part.Verdict, part.Err = n.judge(m)
		part.Saw = n.saw(m, nil)
	}
	if part.Err != nil {
		part.Verdict = Unknown
	}
	(*e)[at] = part
	return part
}

// saw adds the properties below a node, each once.
func (n *node) saw(m *Message, seen []Seen) []Seen {
	if n.property() {
		name := n.String()
		if slices.ContainsFunc(seen, func(s Seen) bool { return s.Name == name }) {
			return seen
		}
		if v, err := n.evaluate(m); err == nil {
			seen = append(seen, Seen{name, v})
		}
	}
	for _, part := range n.parts {
		seen = part.saw(m, seen)
	}
	return seen
}

// String has a line for each part: its verdict, its text and what it saw.
func (e Explanation) String() string {
	var b strings.Builder
	for _, p := range e {
		word := p.Verdict.String()
		switch {
		case p.Passed:
			word = "-"
		case p.Err != nil:
			word = "error"
		}
		fmt.Fprintf(&b, "%-8s %s%s", word, strings.Repeat("  ", p.Depth), p.Text)
		for i, s := range p.Saw {
			fmt.Fprintf(&b, "%s%s is %s", [...]string{"   (", ", "}[min(i, 1)], s.Name, s.Value.shown())
		}
		if len(p.Saw) > 0 {
			b.WriteByte(')')
		}
		b.WriteByte('\n')
	}
	return b.String()
}
