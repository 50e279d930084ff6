package cmdutil

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// ReadCommandLine records every value of every flag, of which pflag keeps only the last. It runs before cobra parses args, and rejects a flag
// that has taken another flag as its value, as --note does in --note $UNSET --shadow.
func (s *Settings) ReadCommandLine(root *cobra.Command, args []string) (*cobra.Command, error) {
	s.given = map[string][]string{}
	cmd, args, err := root.Find(args)
	if err != nil {
		return root, nil // cobra reports it
	}
	cmd.InitDefaultHelpFlag()
	flags := cmd.Flags()
	var swallowed error
	_ = flags.ParseAll(args, func(f *pflag.Flag, value string) error { // cobra reports the other errors
		s.given[f.Name] = append(s.given[f.Name], value)
		name, _, _ := strings.Cut(value, "=")
		if flagNamed(flags, name) != nil && follows(flags, args, f, value) {
			swallowed = Usagef("--%s has no value, so it would take the flag %s as one; give it a value, or write --%[1]s=%[2]s if that is the value", f.Name, name)
		}
		return swallowed
	})
	return cmd, swallowed
}

// flagNamed returns the flag that a word such as --file or -f names, or nil.
func flagNamed(flags *pflag.FlagSet, word string) *pflag.Flag {
	if name, isLong := strings.CutPrefix(word, "--"); isLong {
		return flags.Lookup(name)
	}
	if len(word) == 2 && word[0] == '-' {
		return flags.ShorthandLookup(word[1:])
	}
	return nil
}

// follows reports whether value is a word of its own after f, as opposed to the end of --flag=value.
func follows(flags *pflag.FlagSet, args []string, f *pflag.Flag, value string) bool {
	for i := 1; i < len(args); i++ {
		if args[i] == value && flagNamed(flags, args[i-1]) == f {
			return true
		}
	}
	return false
}

// CheckOneFile rejects an -f that a later one replaces. Other tools would merge those files.
func (s *Settings) CheckOneFile() error {
	files := s.given["file"]
	for _, path := range files {
		if last := files[len(files)-1]; path != "" && path != last {
			return Usagef("-f is given twice, and only %s would be read, not %s; run the command for each, or see parley docs configuration", last, path)
		}
	}
	return nil
}
