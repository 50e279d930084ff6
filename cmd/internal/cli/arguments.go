package cli

import (
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/internal/cli/cmdutil"
)

// addArgumentChecks has each command without Args of its own accept the arguments that its Use line names.
func addArgumentChecks(parent *cobra.Command) {
	for _, cmd := range parent.Commands() {
		if cmd.Args == nil {
			cmd.Args = argumentsOf(cmd.Use)
		}
		addArgumentChecks(cmd)
	}
}

// argumentsOf reads a Use line, in which [NAME] is optional, and NAME... as the only argument may be repeated.
func argumentsOf(use string) cobra.PositionalArgs {
	names := argumentWords(use)
	if len(names) == 1 && strings.HasSuffix(names[0], "...") {
		return cmdutil.AtLeastOne(strings.TrimSuffix(names[0], "..."))
	}
	required, _, _ := strings.Cut(use, "[")
	return cmdutil.Between(len(argumentWords(required)), names...)
}

// argumentWords returns the words of a Use line that stand for arguments: those before the first flag.
func argumentWords(use string) []string {
	var words []string
	for _, word := range strings.Fields(use)[1:] {
		if word = strings.Trim(word, "[]"); strings.HasPrefix(word, "-") {
			break
		}
		words = append(words, word)
	}
	return words
}
