package cronspec

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/robfig/cron/v3"
)

// MaxSpec is the longest accepted spec, in bytes, zone prefix included.
const MaxSpec = 256

// horizon is how far ahead a spec must be able to fire, in years.
const horizon = 5

var (
	// ErrSpec is returned by Parse for a spec that is not one of the accepted forms. The text says which part and why.
	ErrSpec = errors.New("the cron spec is refused")
	// ErrZone is returned by Parse for a time zone that is unknown, differs from host to host, or is given twice.
	ErrZone = errors.New("the time zone is refused")
	// ErrNever is returned by Parse for a spec that cannot fire within the next five years.
	ErrNever = errors.New("the cron spec cannot fire within 5 years")
	// ErrTooOften is returned by Parse for an interval below one second.
	ErrTooOften = errors.New("the interval is shorter than 1 s")
)

// library takes fields only: prefixes and @every are read here, since its handling of them is unsafe.
var library = cron.NewParser(cron.SecondOptional | cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow | cron.Descriptor)

// Parse reads a spec in a time zone; an empty timeZone means UTC. The zone may instead stand in the spec, as TZ= or
// CRON_TZ=; both must agree when both are given. now is the present, from which the five years count: this package reads no
// clock. Errors wrap ErrSpec, ErrZone, ErrNever or ErrTooOften; their text begins with the spec or the zone.
func Parse(spec, timeZone string, now time.Time) (Schedule, error) {
	s, err := parse(spec, timeZone, now)
	if r := new(refusal); errors.As(err, &r) && r.kind != ErrZone {
		r.text = fmt.Sprintf("cron %.80q: %s", spec, r.text)
	}
	return s, err
}

// refusal is an error that wraps a sentinel but has its own complete text.
type refusal struct {
	kind error
	text string
}

func refuse(kind error, format string, args ...any) error {
	return &refusal{kind, fmt.Sprintf(format, args...)}
}

func (r *refusal) Error() string { return r.text }
func (r *refusal) Unwrap() error { return r.kind }

func parse(spec, timeZone string, now time.Time) (Schedule, error) {
	if err := checkText(spec); err != nil {
		return Schedule{}, err
	}
	name, words, err := splitZone(strings.Fields(spec), timeZone)
	if err != nil {
		return Schedule{}, err
	}
	zone, err := loadZone(name)
	if err != nil {
		return Schedule{}, err
	}
	s := Schedule{spec: strings.Join(words, " "), zone: zone}
	if len(words) == 0 {
		return Schedule{}, refuse(ErrSpec, "it is empty")
	}
	if words[0] == "@every" {
		s.every, err = parseEvery(words[1:])
	} else {
		s.plan, err = parsePlan(words)
	}
	if err != nil {
		return Schedule{}, err
	}
	if s.every == 0 {
		next, _ := s.Next(now)
		if next.IsZero() || next.After(now.AddDate(horizon, 0, 0)) {
			return Schedule{}, refuse(ErrNever, "it cannot fire within %d years: the date does not come", horizon)
		}
	}
	return s, nil
}

// checkText rejects a spec with characters other than printable ASCII, space and tab.
func checkText(spec string) error {
	if len(spec) > MaxSpec {
		return refuse(ErrSpec, "it has %d bytes, at most %d are allowed", len(spec), MaxSpec)
	}
	for i, r := range spec {
		if r != '\t' && (r < ' ' || r > '~') {
			return refuse(ErrSpec, "character %q at byte %d; only ASCII letters, digits, spaces and * , - / ? @ are allowed", r, i)
		}
	}
	return nil
}

// parseEvery reads the duration of @every, which the library would cut to whole seconds and raise to one second.
func parseEvery(words []string) (time.Duration, error) {
	if len(words) != 1 {
		return 0, refuse(ErrSpec, "@every takes one duration, such as @every 1h30m")
	}
	d, err := time.ParseDuration(words[0])
	switch {
	case err != nil:
		return 0, refuse(ErrSpec, "%s is not a duration such as 90s or 1h30m", words[0])
	case d < time.Second:
		return 0, refuse(ErrTooOften, "%s is shorter than 1s", words[0])
	case d%time.Second != 0:
		return 0, refuse(ErrSpec, "%s: only whole seconds are allowed", words[0])
	case d > horizon*365*24*time.Hour:
		return 0, refuse(ErrNever, "%s is longer than %d years", words[0], horizon)
	}
	return d, nil
}

// parsePlan reads fields or a descriptor into a schedule in UTC, which has no clock changes.
func parsePlan(words []string) (*cron.SpecSchedule, error) {
	if err := checkWords(words); err != nil {
		if advice := eventBridgeAdvice(words); advice != "" {
			return nil, refuse(ErrSpec, "%s", advice)
		}
		return nil, err
	}
	spec := strings.Join(words, " ")
	parsed, err := library.Parse(spec)
	if err != nil {
		return nil, refuse(ErrSpec, "%s", err)
	}
	plan, ok := parsed.(*cron.SpecSchedule)
	if !ok {
		return nil, refuse(ErrSpec, "it is not a calendar spec")
	}
	plan.Location = time.UTC
	// A field that begins with a star does not restrict (crontab(5)), whatever its step: a day must then match both day fields. The library
	// forgets the star when there is a step.
	if n := len(words); n > 1 {
		plan.Dom |= starred(words[n-dayOfMonth])
		plan.Dow |= starred(words[n-dayOfWeek])
	}
	return plan, nil
}

// starred returns the library's star bit if field begins with * or ?, and so does not restrict; else 0.
func starred(field string) uint64 {
	if strings.HasPrefix(field, "*") || strings.HasPrefix(field, "?") {
		return 1 << 63
	}
	return 0
}
