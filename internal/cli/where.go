package cli

import (
	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker/filter"
	"parley/internal/english"
)

// condition holds the flags --where and --param.
type condition struct{ api.Condition }

func (c *condition) flag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&c.Where, "where", "", "only messages that match this condition, such as \"color = 'red' AND sys.DeliveryCount > 3\" (see parley docs filters)")
	cmd.Flags().StringArrayVar(&c.Params, "param", nil, "value of an @name in --where: name=text, name:=9, name:=true, name:=5m, or name:=@2030-01-01T00:00:00Z")
}

// check validates the flags before connecting, with errors that name them.
func (c *condition) check() error {
	if c.Where == "" && len(c.Params) > 0 {
		return usage("--param supplies values to --where: add a condition, such as --where \"size > @limit\"")
	}
	if c.Where == "" {
		return nil
	}
	parameters, err := api.ParseParameters(c.Params)
	if err != nil {
		return usage("--param: %v", err)
	}
	if _, err := filter.CompileSQL(c.Where, parameters); err != nil {
		return usage("--where: %v", err)
	}
	return nil
}

// warnSkipped reports messages on which --where could not be evaluated.
func (c *console) warnSkipped(s api.Skipped) {
	if s.Count > 0 {
		c.warn(english.Plural(s.Count, "message")+" skipped: the condition could not be evaluated", "first", s.First)
	}
}
