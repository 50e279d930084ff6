package filter

import (
	"fmt"
)

// Action changes the properties of a copy that a subscription gets.
type Action struct{ statements []statement }

// statement is SET property = value, or REMOVE property when it has no value.
type statement struct{ property, value *node }

// CompileAction reads statements such as SET quantity = quantity + 1; REMOVE color. A semicolon, a comma or white space separates them. parameters
// and errors are as for CompileSQL; more than MaxStatements statements wrap ErrLimit too.
func CompileAction(text string, parameters map[string]Value) (*Action, error) {
	p, err := newParser("action", text, parameters)
	if err != nil {
		return nil, err
	}
	a, err := p.action()
	if err == nil && len(a.statements) > MaxStatements {
		err = fmt.Errorf("the action has %d statements, at most %d are allowed: %w", len(a.statements), MaxStatements, ErrLimit)
	}
	if err != nil {
		return nil, err
	}
	return a, nil
}

func (p *parser) action() (*Action, error) {
	a := &Action{}
	for {
		a.statements = append(a.statements, p.statement())
		if p.token.is(";") || p.token.is(",") {
			p.next()
		}
		if p.token.kind == tokenEnd {
			return a, p.err
		}
	}
}

func (p *parser) statement() (s statement) {
	set := p.accept("SET")
	if !set && !p.accept("REMOVE") {
		expected := "SET or REMOVE"
		if p.token.at > 0 {
			expected = "an operator, a semicolon, SET, REMOVE or the end"
		}
		p.unexpected(expected)
	}
	at := p.token.at
	s.property = p.reference()
	switch {
	case s.property.op == opBody:
		p.stop(p.wrong(at, "the name of a property; an action cannot change the body"))
	case set && s.property.op == opNamed:
		p.stop(p.wrong(at, "the name of a property that is the same for every message"))
	case set:
		p.demand("=", "= and a value")
		s.value = p.value()
	}
	return s
}

// Apply returns a changed copy of m and leaves m unchanged. The statements run in order, each seeing the earlier ones' changes. If one fails,
// Apply returns a *Failure with the reason RuleActionException.
func (a *Action) Apply(m *Message) (*Message, error) {
	changed := m.clone()
	changed.acting = true
	for _, s := range a.statements {
		if err := s.apply(changed); err != nil {
			return nil, &Failure{Reason: RuleActionException, Description: failureOf(err).Description}
		}
	}
	changed.acting = false
	return changed, nil
}

func (s statement) apply(m *Message) error {
	var v Value // the missing value removes the property
	if s.value != nil {
		var err error
		if v, err = s.value.evaluate(m); err != nil {
			return err
		}
	}
	if s.property.op == opSystem {
		return s.applySystem(m, v)
	}
	there := m.find(s.property.key, s.property.name)
	switch {
	case v.kind == KindMissing:
		m.remove(s.property.key)
	case there == nil:
		m.Set(s.property.name, v)
	default:
		if converted, ok := v.convert(there.value.kind); ok && !there.value.absent() {
			v = converted
		}
		there.value = v
	}
	return nil
}

func (s statement) applySystem(m *Message, v Value) error {
	system := s.property.system
	if _, err := s.property.evaluate(m); err != nil {
		return err
	}
	if system > lastSettable {
		return fail(s.property, "the broker sets it, no rule does")
	}
	converted, ok := v.convert(system.kind())
	if !ok {
		return fail(s.property, "it is a %s and cannot become %s", system.kind(), v.shown())
	}
	if v.absent() {
		converted = Value{}
	}
	m.system[system] = converted
	return nil
}
