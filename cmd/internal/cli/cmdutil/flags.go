package cmdutil

import (
	"time"

	"parley/host/config"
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
