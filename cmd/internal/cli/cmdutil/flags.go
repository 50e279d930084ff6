package cmdutil

import (
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/internal/config"
)

// DurationFlag is a flag that takes a duration in the notation of the config file, such as 7d.
type DurationFlag struct{ To *time.Duration }

// String implements pflag.Value.
func (s DurationFlag) String() string {
	if s.To == nil || *s.To <= 0 {
		return ""
	}
	return s.To.String()
}

// Set implements pflag.Value.
func (s DurationFlag) Set(text string) error {
	d, err := config.ParseDuration(text)
	if err == nil {
		*s.To = d
	}
	return err
}

// Type implements pflag.Value.
func (s DurationFlag) Type() string { return "duration" }

// HandleFlag is a flag that takes a conversation handle in either case, since SQL Server prints them in capitals.
type HandleFlag struct{ To *string }

// String implements pflag.Value.
func (h HandleFlag) String() string { return *h.To }

// Set implements pflag.Value.
func (h HandleFlag) Set(text string) error {
	*h.To = strings.ToLower(text)
	return nil
}

// Type implements pflag.Value.
func (HandleFlag) Type() string { return "string" }

// lowerHandles does the same for the arguments that a command calls HANDLE.
func lowerHandles(cmd *cobra.Command, args []string) {
	for i := range args {
		if argumentName(cmd, i) == "HANDLE" {
			args[i] = strings.ToLower(args[i])
		}
	}
}
