package filter

import (
	"cmp"
	"fmt"
	"strings"

	"parley/broker"
)

// systemScope begins the name of a system property in a filter.
const systemScope = "sys."

// Compile compiles a rule from a subscription's definition. Errors are those of CheckName, CompileSQL, CompileCorrelation and CompileAction; a rule with
// both a condition and a correlation is rejected.
func Compile(r broker.Rule) (Rule, error) {
	out := Rule{Name: r.Name, Filter: Everything()}
	parameters, err := Parameters(r.Parameters)
	err = cmp.Or(CheckName(r.Name), err)
	switch {
	case err != nil:
	case r.SQL != "" && len(r.Correlation) > 0:
		err = fmt.Errorf("it has both sql and correlation; leave one out, or make two rules")
	case r.SQL != "":
		out.Filter, err = CompileSQL(r.SQL, parameters)
	case len(r.Correlation) > 0:
		out.Filter, err = correlate(r.Correlation)
	}
	if err == nil && r.Action != "" {
		out.Action, err = CompileAction(r.Action, parameters)
	}
	return out, err
}

// Parameters returns the values of a rule's parameters, as CompileSQL and CompileAction take them.
func Parameters(all []broker.RuleParameter) (map[string]Value, error) {
	values := make(map[string]Value, len(all))
	for _, p := range all {
		if p.Name == "" || regular(p.Name) != p.Name {
			return nil, fmt.Errorf("parameter %q: a name starts with a letter, followed by letters, digits and _", p.Name)
		}
		if _, twice := values[p.Name]; twice {
			return nil, fmt.Errorf("parameter %q is given twice; remove one", p.Name)
		}
		v, err := p.Type.Value(p.Value)
		if err != nil {
			return nil, fmt.Errorf("parameter %q: %w", p.Name, err)
		}
		value, ok := valueOf(v), true
		value.isTimestamp = p.IsTimestamp && value.kind == KindString
		if p.IsDuration {
			value, ok = parse(p.Value, KindDuration)
		}
		if values[p.Name] = value; !ok {
			return nil, fmt.Errorf("parameter %q: %q is not a duration such as 5m", p.Name, p.Value)
		}
	}
	return values, nil
}

// correlate compiles a rule's correlation properties.
func correlate(all []broker.RuleProperty) (*Filter, error) {
	c := Correlation{Properties: map[string]Value{}}
	system := map[System]*string{
		ContentType: &c.ContentType, CorrelationID: &c.CorrelationID, Subject: &c.Subject, MessageID: &c.MessageID, ReplyTo: &c.ReplyTo,
		ReplyToSessionID: &c.ReplyToSessionID, SessionID: &c.SessionID, To: &c.To,
	}
	for _, p := range all {
		v, err := p.Type.Value(p.Value)
		if err != nil {
			return nil, fmt.Errorf("correlation %s: %w", p.Name, err)
		}
		if len(p.Name) <= len(systemScope) || !strings.EqualFold(p.Name[:len(systemScope)], systemScope) {
			c.Properties[p.Name] = valueOf(v)
			continue
		}
		to := system[systemOf(p.Name[len(systemScope):])]
		text, isText := v.(string)
		if to == nil || !isText || text == "" {
			return nil, fmt.Errorf("correlation %s: it wants a text for sys.ContentType, CorrelationId, Label, MessageId, ReplyTo, ReplyToSessionId, SessionId or To", p.Name)
		}
		*to = text
	}
	return CompileCorrelation(c)
}
