package cli

import (
	"time"

	"parley/host/config"
)

// span is a flag that takes a duration in the notation of the configuration file.
type span struct{ to *time.Duration }

func (s span) String() string {
	if s.to == nil || *s.to <= 0 {
		return ""
	}
	return s.to.String()
}

func (s span) Set(text string) error {
	d, err := config.ParseDuration(text)
	if err == nil {
		*s.to = d
	}
	return err
}

func (s span) Type() string { return "duration" }
