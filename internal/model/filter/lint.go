package filter

import "fmt"

// Finding is something in a rule that compiles but cannot do what its author meant.
type Finding struct {
	Text    string
	Unknown string // the system property that does not exist, when that is the finding
}

// SystemNames are the names that may follow "sys.".
func SystemNames() []string { return append([]string{"Subject"}, systemNames[:]...) }

// Lint reports the parts of a filter that fail for every message.
func (f *Filter) Lint() []Finding { return f.root.lint() }

// Lint reports the statements of an action that fail for every message, or have no effect.
func (a *Action) Lint() (found []Finding) {
	for _, s := range a.statements {
		found = append(found, s.property.lint()...)
		if s.value != nil {
			found = append(found, s.value.lint()...)
		}
		if problem := s.problem(); problem != "" {
			found = append(found, Finding{Text: fmt.Sprintf("%s %s", s.property, problem)})
		}
	}
	return found
}

func (s statement) problem() string {
	switch system := s.property.system; {
	case s.property.op != opSystem || system == noSystem:
	case system > lastSettable:
		return "is read-only, so the action fails for every message; remove the statement"
	case system == ScheduledEnqueueTimeUTC || system == ViaPartitionKey:
		return "has no effect on a subscription's copy; remove the statement"
	case s.value != nil && s.value.op == opConstant:
		if _, ok := s.value.value.convert(system.kind()); !ok {
			return fmt.Sprintf("cannot be %s, so the action fails for every message; give it a %s", s.value.value.shown(), system.kind())
		}
	}
	return ""
}

func (n *node) lint() (found []Finding) {
	if n.op == opSystem && n.system == noSystem {
		return []Finding{{Text: n.String() + " does not exist, so the rule fails for every message that reaches it", Unknown: n.name}}
	}
	for _, part := range n.parts {
		found = append(found, part.lint()...)
	}
	return found
}
