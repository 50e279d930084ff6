package filter

import "slices"

// RuleName is the property that tells which rule with an action made a copy (RU-3).
const RuleName = "RuleName"

// Rule is one rule of a subscription.
type Rule struct {
	Name   string // see CheckName
	Filter *Filter
	Action *Action // nil when it changes nothing
}

// Copy is a message that a subscription gets.
type Copy struct {
	Rule    string   // the rule with an action that made it; empty for the copy that all others share
	Message *Message // the message itself when nothing was changed
}

// Refusal is a rule failure for which the subscription dead-letters the message.
type Refusal struct {
	Rule    string
	Failure *Failure
}

// Route applies the rules of a subscription to a message. All rules without an action share one copy, which comes first, and each rule with one makes
// a copy of its own (RU-3). All rules are evaluated, so a failing one does not affect the others and is reported whatever their order (RU-18).
// Without rules there are no copies.
func Route(rules []Rule, m *Message) (copies []Copy, refused []Refusal) {
	shared := false
	for _, r := range rules {
		v, err := r.Filter.Evaluate(m)
		switch {
		case err != nil || v != True:
		case r.Action == nil:
			shared = true
		default:
			var changed *Message
			if changed, err = r.Action.Apply(m); err == nil {
				changed.Set(RuleName, String(r.Name))
				copies = append(copies, Copy{r.Name, changed})
			}
		}
		if err != nil {
			refused = append(refused, Refusal{r.Name, failureOf(err)})
		}
	}
	if shared {
		copies = slices.Insert(copies, 0, Copy{Message: m})
	}
	return copies, refused
}
