package cmdutil

import (
	"strconv"

	"github.com/spf13/cobra"
)

// NoArgsButFile takes no arguments; who gives one has left out -f.
func NoArgsButFile(cmd *cobra.Command, args []string) error {
	if len(args) > 0 && !cmd.Flags().Changed("file") {
		return Usagef("missing -f before the file name: %s -f %s", cmd.CommandPath(), args[0])
	}
	return Exactly()(cmd, args)
}

// FileFlag adds -f, which every command has that takes a configuration file.
func FileFlag(cmd *cobra.Command, file *string) {
	cmd.Flags().StringVarP(file, "file", "f", "", "configuration file (YAML)")
}

// ParseSequences reads the sequence numbers that a command line ends with.
func ParseSequences(args []string) ([]int64, error) {
	seqs := make([]int64, len(args))
	for i, text := range args {
		var err error
		if seqs[i], err = ParseSequence(text); err != nil {
			return nil, err
		}
	}
	return seqs, nil
}

// ParseSequence reads a sequence number.
func ParseSequence(text string) (int64, error) {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 0 {
		return 0, Usagef("a sequence number must be a whole number, got %q", text)
	}
	return n, nil
}

// ParseSequenceArg is the PreRunE of a command whose second argument is a sequence number.
func ParseSequenceArg(seq *int64) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) (err error) {
		if *seq, err = ParseSequence(args[1]); err != nil {
			return err
		}
		return ExpectMessageIDs(cmd, *seq)
	}
}

// Exactly refuses any other number of arguments than those named, in words.
func Exactly(names ...string) cobra.PositionalArgs { return Between(len(names), names...) }

// AtLeastOne wants one argument of a name or more.
func AtLeastOne(name string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return Usagef("%s is missing: %s", name, cmd.UseLine())
		}
		return nil
	}
}

// Between accepts the first least of the named arguments up to all of them.
func Between(least int, names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		switch {
		case len(args) < least:
			return Usagef("%s is missing: %s", names[len(args)], cmd.UseLine())
		case len(args) > len(names):
			return Usagef("%q is one argument too many: %s", args[len(names)], cmd.UseLine())
		}
		return nil
	}
}

// Positive refuses a flag's number below 1.
func Positive(flag string, n int) error {
	if n < 1 {
		return Usagef("%s must be at least 1, got %d", flag, n)
	}
	return nil
}
