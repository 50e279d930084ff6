package cmdutil

import (
	"github.com/spf13/cobra"

	"parley/api"
	"parley/internal/model/filter"
)

// ConditionFlags holds the flags --where and --param.
type ConditionFlags struct{ api.Condition }

// Flag registers --where and --param on cmd.
func (c *ConditionFlags) Flag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&c.Where, "where", "", "only messages that match this condition, such as \"color = 'red' AND sys.DeliveryCount > 3\" (see parley docs filters)")
	cmd.Flags().StringArrayVar(&c.Params, "param", nil, "value of an @name in --where: name=text, name:=9, name:=true, name:=5m, or name:=@2030-01-01T00:00:00Z")
	Selects(cmd, "where", "param")
}

// Check validates the flags before connecting, with errors that name them.
func (c *ConditionFlags) Check() error {
	if c.Where == "" && len(c.Params) > 0 {
		return Usagef("--param supplies values to --where: add a condition, such as --where \"size > @limit\"")
	}
	if c.Where == "" {
		return nil
	}
	parameters, err := api.ParseParameters(c.Params)
	if err != nil {
		return Usagef("--param: %v", err)
	}
	if _, err := filter.CompileSearch(c.Where, parameters); err != nil {
		return Usagef("--where: %v", err)
	}
	return nil
}
