package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/broker"
	"parley/broker/filter"
	"parley/host/config"
	"parley/internal/english"
)

// condition is the flag --where: which messages a command shows, in the language of docs/reference/filters.md.
type condition struct {
	out    *console
	text   string
	params []string       // --param
	filter *filter.Filter // nil: all are shown
	failed int            // messages that it could not judge
	first  string         // the first of them, and why
}

func (c *condition) flag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&c.text, "where", "", "only messages that match this condition, such as \"color = 'red' AND sys.DeliveryCount > 3\" (see parley docs filters)")
	cmd.Flags().StringArrayVar(&c.params, "param", nil, "value of an @name in --where: name=text, name:=9, name:=true, name:=5m, or name:=@2030-01-01T00:00:00Z")
}

// compile reads the condition before anything is asked of the broker.
func (c *condition) compile() (err error) {
	if c.text == "" && len(c.params) > 0 {
		return usage("--param supplies values to --where: add a condition, such as --where \"size > @limit\"")
	}
	if c.text == "" {
		return nil
	}
	parameters, err := parseParameters(c.params)
	if err != nil {
		return usage("--param: %v", err)
	}
	if c.filter, err = filter.CompileSQL(c.text, parameters); err != nil {
		return usage("--where: %v", err)
	}
	return nil
}

// parseParameters reads values in the form of --prop, and durations.
func parseParameters(given []string) (map[string]filter.Value, error) {
	all := make([]broker.RuleParameter, len(given))
	for i, text := range given {
		name, value, ok := strings.Cut(strings.TrimPrefix(text, "@"), "=")
		if !ok {
			return nil, fmt.Errorf("expected name=value, got %q", text)
		}
		name, typed := strings.CutSuffix(name, ":")
		p := &all[i]
		if p.Name, p.Value = name, value; !typed {
			continue
		}
		v, err := literal(value)
		if err == nil {
			p.Value, p.Type, err = broker.PropertyOf(v)
		} else if span, notSpan := config.ParseDuration(value); notSpan == nil {
			p.Value, p.IsDuration, err = span.String(), true, nil
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	return filter.Parameters(all)
}

// selects reports whether m is to be shown.
func (c *condition) selects(m *broker.Message) bool {
	if c.filter == nil {
		return true
	}
	verdict, err := c.filter.Evaluate(filter.Of(m))
	if err != nil {
		if c.failed++; c.failed == 1 {
			c.first = fmt.Sprintf("message %d: %v", m.SequenceNumber, err)
		}
	}
	return verdict == filter.True
}

// warn tells of messages that stayed out because nobody can say whether they are meant.
func (c *condition) warn() {
	if c.failed > 0 {
		c.out.warn(english.Plural(c.failed, "message")+" skipped: the condition could not be evaluated", "first", c.first)
	}
}
