package cmdutil

import (
	"cmp"
	"time"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/internal/model"
	"parley/internal/text/timestamp"
)

// DeadLetterFlags is the flags that choose dead letters: by when they died, by their properties, version and group.
type DeadLetterFlags struct {
	where               ConditionFlags
	since, until, group string

	Filter api.DeadLetterFilter // set by read
}

// Flags adds them to cmd.
func (s *DeadLetterFlags) Flags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&s.since, "since", "", "only those dead-lettered since this time: a duration (15m), a time of day (02:30) or a timestamp (2026-01-31T02:00:00Z)")
	f.StringVar(&s.until, "until", "", "only those dead-lettered before this time; same formats as --since")
	VersionFlag(cmd, &s.Filter.Version, "only those that this version of the plugin handled last: a prefix of its digest")
	s.where.Flag(cmd)
	Selects(cmd, "since", "until")
}

// GroupFlag adds --group.
func (s *DeadLetterFlags) GroupFlag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&s.group, "group", "", "only those in this group (see parley deadletter groups)")
	Selects(cmd, "group")
}

// Read compiles them before anything is asked of the broker.
func (s *DeadLetterFlags) Read() (err error) {
	if s.group != "" && !model.IsGroupID(s.group) {
		return Usagef("--group must be a ten-digit group id such as 3f09a1c2d4 (see parley deadletter groups), got %q", s.group)
	}
	now := time.Now()
	if s.Filter.Since, err = timestamp.ParseTime("--since", s.since, now); err != nil {
		return err
	}
	if s.Filter.Until, err = timestamp.ParseTime("--until", s.until, now); err != nil {
		return err
	}
	if !s.Filter.Until.IsZero() && !s.Filter.Until.After(s.Filter.Since) {
		return Usagef("--until %s is not after --since %s, so the time range is empty", s.until, s.since)
	}
	s.Filter.Condition, s.Filter.Group = s.where.Condition, s.group
	return s.where.Check()
}

// Given reports whether a flag chooses, read or not.
func (s *DeadLetterFlags) Given() bool {
	return cmp.Or(s.where.Where, s.group, s.since, s.until, s.Filter.Version) != "" || len(s.where.Params) > 0
}
