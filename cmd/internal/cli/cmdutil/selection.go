package cmdutil

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

const (
	changesAnnotation = "parley:changes"
	selectsAnnotation = "parley:selects"
)

// Changes declares that cmd deletes, consumes, moves, starts or grants something, and returns it. Its arguments and its selecting flags must
// then be neither blank nor repeated, because an unset shell variable would widen the operation or aim it elsewhere. flags are passed to Selects.
func Changes(cmd *cobra.Command, flags ...string) *cobra.Command {
	if cmd.Annotations == nil {
		cmd.Annotations = map[string]string{}
	}
	cmd.Annotations[changesAnnotation] = "yes"
	Selects(cmd, flags...)
	return cmd
}

// Selects declares flags that give a filter, id, target, time, file or role, as opposed to content such as a body or a note.
func Selects(cmd *cobra.Command, flags ...string) {
	for _, name := range flags {
		if err := cmd.Flags().SetAnnotation(name, selectsAnnotation, []string{}); err != nil {
			panic(err)
		}
	}
}

func isBlank(value string) bool { return strings.TrimSpace(value) == "" }

// valuesOf returns what the command line or else the environment has given to a flag.
func (s *Settings) valuesOf(name string) []string {
	if value, _ := s.inEnvironment(name); s.FromEnv[name] { // Prepare has reported the error
		return []string{value}
	}
	return s.given[name]
}

// checkSelection enforces Changes and Selects.
func (s *Settings) checkSelection(cmd *cobra.Command, args []string) error {
	if err := s.checkTarget(); err != nil || cmd.Annotations[changesAnnotation] == "" {
		return err
	}
	for i, arg := range args {
		if name := argumentName(cmd, i); isBlank(arg) && name != "VALUE" {
			return Usagef("%s is empty: give it a value, and check that your shell variables are set", name)
		}
	}
	for _, f := range selectingFlags(cmd) {
		if slices.ContainsFunc(s.valuesOf(f.Name), isBlank) {
			return s.blankFlag(f.Name)
		}
	}
	return s.CheckRepeats(cmd)
}

// checkTarget rejects a blank flag that would send the command to another server or namespace. The last value counts, so that a script can
// override the flags of its wrapper. Like an empty variable, a blank --redis or --namespace that hides nothing means the default.
func (s *Settings) checkTarget() error {
	for _, name := range []string{"remote", "env", "redis", "namespace"} {
		values := s.valuesOf(name)
		if len(values) == 0 || !isBlank(values[len(values)-1]) {
			continue
		}
		variable, err := s.inEnvironment(name)
		hidesAnother := variable != "" || err != nil || !isBlank(strings.Join(values, ""))
		hasDefault := name == "redis" || name == "namespace"
		if hidesAnother || !hasDefault {
			return s.blankFlag(name)
		}
	}
	return nil
}

func (s *Settings) blankFlag(name string) error {
	return Usagef("%s is empty: give it a value, or leave it out", s.nameOf(name))
}

// CheckRepeats rejects a selecting flag that takes one value and was given different ones.
func (s *Settings) CheckRepeats(cmd *cobra.Command) error {
	for _, f := range selectingFlags(cmd) {
		_, takesSeveral := f.Value.(pflag.SliceValue)
		if takesSeveral || len(slices.Compact(slices.Clone(s.given[f.Name]))) < 2 {
			continue
		}
		remedy := "run one command for each"
		if f.Name == "where" {
			remedy += ", or join conditions with AND or OR"
		}
		return Usagef("--%s is given twice and takes one value: %s", f.Name, remedy)
	}
	return nil
}

func selectingFlags(cmd *cobra.Command) (flags []*pflag.Flag) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Annotations[selectsAnnotation] != nil {
			flags = append(flags, f)
		}
	})
	return flags
}

// argumentName returns what the usage line calls argument i. The last name stands for any further arguments.
func argumentName(cmd *cobra.Command, i int) string {
	name := "an argument"
	for at, word := range strings.Fields(cmd.Use)[1:] {
		word = strings.Trim(word, "[].")
		if at > i || word == "|" || strings.HasPrefix(word, "-") {
			break
		}
		name = word
	}
	return name
}
