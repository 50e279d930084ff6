package cmdutil

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/internal/text/near"
)

// BadFlag says once what is wrong with a flag: its name, what it wants and what
// it has.
func BadFlag(cmd *cobra.Command, err error) error {
	var bad *pflag.InvalidValueError
	var unknown *pflag.NotExistError
	var empty *pflag.ValueRequiredError
	given := cmd.Flags().Args()
	switch {
	case cmd.HasSubCommands() && len(given) > 0: // the flag is that of the command that was meant
		return UnknownCommand(cmd, given[0])
	case errors.As(err, &bad):
		return Usagef("--%s %s", bad.GetFlag().Name, wanted(bad))
	case errors.As(err, &unknown):
		return unknownFlag(cmd, unknown)
	case errors.As(err, &empty):
		return Usagef("--%s requires a value", empty.GetFlag().Name)
	}
	return Usagef("%v (see --help)", err)
}

// wanted says what a flag wants and what it has.
func wanted(bad *pflag.InvalidValueError) string {
	flag := bad.GetFlag()
	wants := "a " + flag.Value.Type()
	switch flag.Value.Type() {
	case "int", "int64", "uint64":
		wants = "a whole number such as 10"
	case "bool":
		wants = "true or false"
	default:
		if why := errors.Unwrap(bad).Error(); strings.HasPrefix(why, "must be ") {
			return why
		}
	}
	return fmt.Sprintf("must be %s, got %q", wants, bad.GetValue())
}

// unknownFlag names the flag that may have been meant.
func unknownFlag(cmd *cobra.Command, err *pflag.NotExistError) error {
	var known []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) { known = append(known, "--"+f.Name) })
	said, whole := "--"+err.GetSpecifiedName(), err.GetSpecifiedName()
	if letters := err.GetSpecifiedShortnames(); letters != "" {
		said, whole = "-"+letters, letters
	}
	otherwise := cmd.CommandPath() + " --help lists the flags"
	switch {
	case whole == "json":
		return Usagef("unknown flag %s; use -o json", said)
	case cmd.Flags().Lookup(whole) != nil:
		return Usagef("%s needs two dashes: --%s", said, whole)
	}
	return Usagef("unknown flag %s; %s", said, near.Hint("--"+whole, known, otherwise))
}
