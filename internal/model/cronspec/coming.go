package cronspec

import (
	"strings"
	"time"
)

// Coming returns the next n firing instants after after, fewer when there are no more.
func (s Schedule) Coming(after time.Time, n int) []time.Time {
	var all []time.Time
	for range n {
		next, _ := s.Next(after)
		if next.IsZero() {
			break
		}
		all, after = append(all, next), next
	}
	return all
}

// Preview formats the next n firing times after now in s's zone, to show users what a spec means. It includes seconds if the spec has any.
func (s Schedule) Preview(now time.Time, n int) string {
	form := "Mon 2006-01-02 15:04"
	all := s.Coming(now, n)
	for i := range all {
		all[i] = all[i].In(s.zone)
		if all[i].Second() != 0 {
			form = "Mon 2006-01-02 15:04:05"
		}
	}
	texts := make([]string, len(all))
	for i := range all {
		texts[i] = all[i].Format(form)
	}
	return strings.Join(texts, ", ") + " (" + s.Zone() + ")"
}
