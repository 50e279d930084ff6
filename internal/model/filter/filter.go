package filter

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"
)

// Filter is a condition on a message.
type Filter struct{ root *node }

// CompileSQL reads an SQL condition such as color = 'red' AND quantity > @least. parameters are the values of its @names, without the @; nil when it
// has none. Invalid syntax returns a *SyntaxError, and a text of more than MaxText characters wraps ErrLimit.
func CompileSQL(text string, parameters map[string]Value) (*Filter, error) {
	p, err := newParser("filter", text, parameters)
	if err != nil {
		return nil, err
	}
	root, err := p.condition()
	if err != nil {
		return nil, err
	}
	return &Filter{root}, nil
}

// CompileSearch is CompileSQL for a search of stored messages, which reads no bodies.
func CompileSearch(text string, parameters map[string]Value) (*Filter, error) {
	f, err := CompileSQL(text, parameters)
	if err == nil && BodyPathsOf(Rule{Filter: f}) != nil {
		return nil, fmt.Errorf("only the rules of a subscription can read body.PATH; a search takes properties, and a rule can copy a value to one: SET tenant = body.tenant")
	}
	return f, err
}

// Everything is the filter that every message passes.
func Everything() *Filter { return &Filter{&node{op: opAlways}} }

// Correlation lists values that a message must all match, in value and type: 2 is neither "2" nor 2.0, which are errors. Empty fields match anything.
type Correlation struct {
	ContentType, CorrelationID, Subject, MessageID, ReplyTo, ReplyToSessionID, SessionID, To string

	Properties map[string]Value // user properties; names are case-insensitive
}

// CompileCorrelation compiles c into a filter. c must set at least one value, and null matches nothing.
func CompileCorrelation(c Correlation) (*Filter, error) {
	root := &node{op: opAnd}
	same := func(property *node, v Value) {
		root.parts = append(root.parts, &node{op: opSame, parts: []*node{property, constant(v)}})
	}
	for s, wanted := range [...]string{
		ContentType: c.ContentType, CorrelationID: c.CorrelationID, Subject: c.Subject, MessageID: c.MessageID, ReplyTo: c.ReplyTo,
		ReplyToSessionID: c.ReplyToSessionID, SessionID: c.SessionID, To: c.To,
	} {
		if wanted != "" {
			same(&node{op: opSystem, name: systemNames[s], system: System(s)}, String(wanted))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.Properties)) {
		v := c.Properties[name]
		if name == "" || v.absent() {
			return nil, fmt.Errorf("the correlation filter wants property %q to be %s: name a property and a value", name, v.shown())
		}
		same(userProperty(name), v)
	}
	if len(root.parts) == 0 {
		return nil, fmt.Errorf("the correlation filter asks for nothing: name a property that must be equal, or use the filter that every message passes")
	}
	if len(root.parts) == 1 {
		root = root.parts[0]
	}
	return &Filter{root}, nil
}

// Evaluate returns the filter's verdict on m. On an error, which is a *Failure, the verdict is Unknown.
func (f *Filter) Evaluate(m *Message) (Verdict, error) {
	v, err := f.root.judge(m)
	if err != nil {
		return Unknown, err
	}
	return v, nil
}

// Uses reports whether the filter names a sender's property, as name or as property('name').
func (f *Filter) Uses(name string) bool {
	return f.root.contains(func(n *node) bool {
		if n.op == opNamed {
			return n.parts[0].op == opConstant && strings.EqualFold(n.parts[0].value.text, name)
		}
		return n.op == opUser && strings.EqualFold(n.name, name)
	})
}

// UsesSystem reports whether the filter names a system property.
func (f *Filter) UsesSystem(s System) bool {
	return f.root.contains(func(n *node) bool { return n.op == opSystem && n.system == s })
}

func (n *node) contains(wanted func(*node) bool) bool {
	return wanted(n) || slices.ContainsFunc(n.parts, func(part *node) bool { return part.contains(wanted) })
}

// CheckName validates the name of a rule.
func CheckName(name string) error {
	switch n := utf8.RuneCountInString(name); {
	case strings.TrimSpace(name) == "":
		return fmt.Errorf("the rule has no name: give it one of 1 to %d characters", MaxName)
	case !utf8.ValidString(name):
		return fmt.Errorf("the name %q of the rule is not in UTF-8", name)
	case n > MaxName:
		return fmt.Errorf("the name %.60q of the rule has %d characters, at most %d are allowed: %w", name, n, MaxName, ErrLimit)
	}
	return nil
}
