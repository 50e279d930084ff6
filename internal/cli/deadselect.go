package cli

import (
	"cmp"
	"time"

	"github.com/spf13/cobra"

	"parley/api"
)

// selection is the flags that choose dead letters: by when they died, by their properties, and by their group.
type selection struct {
	where               condition
	since, until, group string

	filter api.DeadLetterFilter // set by read
}

// flags adds them to cmd.
func (s *selection) flags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&s.since, "since", "", "only those dead-lettered since this time: a duration (15m), a time of day (02:30) or a timestamp (2026-01-31T02:00:00Z)")
	f.StringVar(&s.until, "until", "", "only those dead-lettered before this time; same formats as --since")
	s.where.flag(cmd)
}

// groupFlag adds --group.
func (s *selection) groupFlag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&s.group, "group", "", "only those in this group (see parley deadletter groups)")
}

// read compiles them before anything is asked of the broker.
func (s *selection) read() (err error) {
	if s.group != "" && !api.IsGroupID(s.group) {
		return usage("--group must be a ten-digit group id such as 3f09a1c2d4 (see parley deadletter groups), got %q", s.group)
	}
	now := time.Now()
	if s.filter.Since, err = instantOf("--since", s.since, now); err != nil {
		return err
	}
	if s.filter.Until, err = instantOf("--until", s.until, now); err != nil {
		return err
	}
	if !s.filter.Until.IsZero() && !s.filter.Until.After(s.filter.Since) {
		return usage("--until %s is not after --since %s, so the time range is empty", s.until, s.since)
	}
	s.filter.Condition, s.filter.Group = s.where.Condition, s.group
	return s.where.check()
}

// instantOf is the instant that a flag says; zero when it says none.
func instantOf(flag, text string, now time.Time) (time.Time, error) {
	ago, at, err := api.ParsePastTime(flag, text, now)
	if err == nil && ago > 0 {
		at = now.Add(-ago)
	}
	return at, err
}

// given reports whether a flag chooses, read or not.
func (s *selection) given() bool {
	return cmp.Or(s.where.Where, s.group, s.since, s.until) != "" || len(s.where.Params) > 0
}
