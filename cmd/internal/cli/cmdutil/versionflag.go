package cmdutil

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"parley/api"
)

// VersionFlag adds the filter --version, which sets prefix.
func VersionFlag(cmd *cobra.Command, prefix *string, usage string) {
	cmd.Flags().Var(versionValue{prefix}, "version", usage)
	Selects(cmd, "version")
}

type versionValue struct{ prefix *string }

func (v versionValue) String() string { return *v.prefix }
func (versionValue) Type() string     { return "string" }

// Set rejects an empty value, because a shell variable that is not set must not widen a purge.
func (v versionValue) Set(text string) error {
	if *v.prefix != "" {
		return errors.New("must be given only once: run one command for each version")
	}
	if _, err := (api.JobFilter{Version: text}).Compile(); err != nil || text == "" {
		return fmt.Errorf("must be the first 4 to 64 digits of a module's SHA-256 in lower case, as parley plugin history shows it, got %.80q", text)
	}
	*v.prefix = text
	return nil
}
