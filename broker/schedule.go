package broker

import (
	"errors"
	"time"
	"unicode/utf8"
)

// RuntimeSchedule is a schedule that an application sets while it runs. No config file defines it, and Apply leaves it alone.
type RuntimeSchedule struct {
	Name, Cron string
	Zone       string // an IANA time zone; "" is UTC
	Queue      string // a queue or topic
	Overlap    string // as in Schedule

	// The message of each run. Body and properties together have at most MaxScheduleBody bytes.
	Type, Body    string
	Properties    map[string]string
	PropertyTypes map[string]PropertyType // types of the non-string properties
}

// MaxRuntimeScheduleName is the longest name of a RuntimeSchedule, in characters. It keeps NAME@PLANNED-TIME a valid message id.
const MaxRuntimeScheduleName = 100

// MaxRuntimeSchedules is the most RuntimeSchedules that send to one queue or topic. It is per queue, because that is what a token's scope covers.
const MaxRuntimeSchedules = 100_000

// Message returns what each run sends, without its id and the system's properties.
func (s *RuntimeSchedule) Message() Outgoing {
	return Outgoing{Type: s.Type, Body: []byte(s.Body), Properties: s.Properties, PropertyTypes: s.PropertyTypes}
}

// Check returns what is wrong with s whatever its queue, except for its cron spec and time zone.
func (s *RuntimeSchedule) Check() error {
	m := s.Message()
	if n := m.Size(); n > MaxScheduleBody {
		return ErrMessageSize.With("the body and properties of a schedule have %d bytes, and the limit is %d; send a reference to the data", n, MaxScheduleBody)
	}
	errs := []error{checkLoose("schedule", s.Name, MaxRuntimeScheduleName), checkOverlap(s.Name, s.Overlap), CheckPlainType(s.Type), CheckOutgoing(&m, MaxScheduleBody)}
	if s.Queue == "" {
		errs = append(errs, ErrInvalid.With("a schedule needs a queue or topic to send to"))
	}
	if !utf8.ValidString(s.Body) {
		errs = append(errs, ErrInvalid.With("the body of a schedule must be UTF-8; encode binary data, for example as base64"))
	}
	for name, value := range s.Properties {
		if !utf8.ValidString(value) {
			errs = append(errs, ErrPropertyValue.With("the property %.100q of a schedule must be UTF-8", name))
		}
	}
	return errors.Join(errs...)
}

func checkOverlap(schedule, overlap string) error {
	if overlap != "" && overlap != OverlapAllow && overlap != OverlapSkip {
		return ErrInvalid.With("schedule %.100q: overlap must be allow or skip, got %.100q", schedule, overlap)
	}
	return nil
}

// SkippingSchedule is one that has skipped at least three runs in a row, by OverlapSkip. The run that blocked them may have ended since.
type SkippingSchedule struct {
	Name           string
	Skipped        int64
	Last           time.Time // planned time of that run
	SequenceNumber int64     // of its message; 0 on a job queue
}
