package cli

import (
	"cmp"
	"regexp"
	"time"

	"github.com/spf13/cobra"

	"parley/broker"
)

// selection is the flags that choose dead letters: by when they died, by their properties, and by their group.
type selection struct {
	where               condition
	since, until, group string
	notBefore, notAfter time.Time
}

// flags adds them to cmd.
func (s *selection) flags(out *console, cmd *cobra.Command) {
	s.where.out = out
	f := cmd.Flags()
	f.StringVar(&s.since, "since", "", "only those dead-lettered since this time: a duration (15m), a time of day (02:30) or a timestamp (2026-01-31T02:00:00Z)")
	f.StringVar(&s.until, "until", "", "only those dead-lettered before this time; same formats as --since")
	s.where.flag(cmd)
}

// groupFlag adds --group.
func (s *selection) groupFlag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&s.group, "group", "", "only those in this group (see parley deadletter groups)")
}

// groupName is what GroupOf makes.
var groupName = regexp.MustCompile(`^[0-9a-f]{10}$`)

// read compiles them before anything is asked of the broker.
func (s *selection) read() (err error) {
	if s.group != "" && !groupName.MatchString(s.group) {
		return usage("--group must be a ten-digit group id such as 3f09a1c2d4 (see parley deadletter groups), got %q", s.group)
	}
	now := time.Now()
	if s.notBefore, err = instantOf("--since", s.since, now); err != nil {
		return err
	}
	if s.notAfter, err = instantOf("--until", s.until, now); err != nil {
		return err
	}
	if !s.notAfter.IsZero() && !s.notAfter.After(s.notBefore) {
		return usage("--until %s is not after --since %s, so the time range is empty", s.until, s.since)
	}
	return s.where.compile()
}

// instantOf is the instant that a flag says; zero when it says none.
func instantOf(flag, text string, now time.Time) (time.Time, error) {
	ago, at, err := pastTime(flag, text, now)
	if err == nil && ago > 0 {
		at = now.Add(-ago)
	}
	return at, err
}

// given reports whether a flag chooses, read or not.
func (s *selection) given() bool {
	return cmp.Or(s.where.text, s.group, s.since, s.until) != "" || len(s.where.params) > 0
}

// all reports whether every dead letter is meant.
func (s *selection) all() bool {
	return cmp.Or(s.where.text, s.group) == "" && s.notBefore.IsZero() && s.notAfter.IsZero()
}

// wanted is what a walk asks of each dead letter; nil when all are meant.
func (s *selection) wanted() func(*broker.Message) bool {
	if s.all() {
		return nil
	}
	return func(m *broker.Message) bool {
		if d := m.Dead; d == nil || d.At.Before(s.notBefore) || !s.notAfter.IsZero() && !d.At.Before(s.notAfter) {
			return false
		}
		return (s.group == "" || broker.GroupOf(m).ID == s.group) && s.where.selects(m)
	}
}
