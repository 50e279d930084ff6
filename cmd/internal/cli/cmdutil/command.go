package cmdutil

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/broker"
	"parley/cmd/internal/cli/term"
	"parley/internal/text/near"
)

// Deps are the parts that every command works with.
type Deps struct {
	Settings *Settings     // what the command line and the environment say
	Out      *term.Console // prints
	Conn     *Connector    // opens the broker
}

// IsParleyError tells errors of Parley, which have a code and a remedy, from those of
// libraries.
func IsParleyError(err error) bool {
	var e *broker.Error
	return errors.As(err, &e)
}

// Usagef returns an error about the command line itself. An ErrInvalid among args does not repeat its prefix.
func Usagef(format string, args ...any) error {
	text := fmt.Sprintf(format, args...)
	for _, arg := range args {
		err, _ := arg.(error)
		if errors.Is(err, broker.ErrInvalid) {
			text = strings.Replace(text, broker.ErrInvalid.Reason+": ", "", 1)
		}
	}
	return broker.ErrInvalid.With("%s", text)
}

// Group makes a command that only holds others: alone, or with a word that is
// none of them, it is a usage error.
func Group(use, short string, subs ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{Use: use, Short: short}
	cmd.AddCommand(subs...)
	RequireSubcommand(cmd)
	return cmd
}

// RequireSubcommand has a command refuse to run by itself, and name the commands below it.
func RequireSubcommand(cmd *cobra.Command) {
	cmd.Args = cobra.ArbitraryArgs
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		if len(args) > 0 {
			return UnknownCommand(cmd, args[0])
		}
		return Usagef("name a command: %s", strings.Join(commandNames(cmd), ", "))
	}
}

// commandNames are the commands right below cmd.
func commandNames(cmd *cobra.Command) []string {
	var names []string
	for _, s := range cmd.Commands() {
		names = append(names, s.Name())
	}
	return names
}

// UnknownCommand names the command that may have been meant.
func UnknownCommand(cmd *cobra.Command, name string) error {
	names := commandNames(cmd)
	otherwise := "use one of " + strings.Join(names, ", ")
	switch {
	case cmd.Flags().Lookup(name) != nil: // such as version
		otherwise = fmt.Sprintf("did you mean --%s?", name)
	case !cmd.HasParent():
		otherwise = cmd.Name() + " help lists the commands"
	}
	return Usagef("unknown command %q; %s", cmd.CommandPath()+" "+name, near.Hint(name, names, otherwise))
}
