package api

import (
	"fmt"
	"regexp"
	"time"

	"parley/broker"
	"parley/broker/filter"
)

// Condition selects messages with the SQL filter language of subscription rules. The zero value selects all.
type Condition struct {
	Where  string   `json:"where,omitempty"`
	Params []string `json:"params,omitempty"` // values of @names in Where: name=text, name:=9, name:=true, name:=5m or name:=@timestamp
}

// Skipped counts the messages that were left out because a condition could not be evaluated on them.
type Skipped struct {
	Count int    `json:"count"`
	First string `json:"first"` // which message was first, and why
}

// Matcher is a compiled Condition or DeadLetterFilter. It is not safe for concurrent use.
type Matcher struct {
	Skipped Skipped

	where *filter.Filter
	dead  *DeadLetterFilter
}

// Compile validates c and prepares it for matching.
func (c Condition) Compile() (*Matcher, error) {
	if c.Where == "" {
		if len(c.Params) > 0 {
			return nil, invalid("parameters need a condition that uses them, such as size > @limit")
		}
		return &Matcher{}, nil
	}
	parameters, err := ParseParameters(c.Params)
	if err != nil {
		return nil, invalid("parameter %v", err)
	}
	where, err := filter.CompileSQL(c.Where, parameters)
	if err != nil {
		return nil, invalid("where: %v", err)
	}
	return &Matcher{where: where}, nil
}

// Match reports whether m is selected. It does not read the body.
func (s *Matcher) Match(m *broker.Message) bool {
	if s.dead != nil && !s.dead.matchDeath(m) {
		return false
	}
	if s.where == nil {
		return true
	}
	verdict, err := s.where.Evaluate(filter.Of(m))
	if err != nil {
		if s.Skipped.Count++; s.Skipped.Count == 1 {
			s.Skipped.First = fmt.Sprintf("message %d: %v", m.SequenceNumber, err)
		}
	}
	return verdict == filter.True
}

// Func returns Match, or nil if every message matches, which lets the broker skip reading headers.
func (s *Matcher) Func() func(*broker.Message) bool {
	if s.where == nil && s.dead == nil {
		return nil
	}
	return s.Match
}

// DeadLetterFilter selects dead letters. The zero value selects all.
//
// A resubmit job stores its filter as JSON, and release eba9ce2 ignores fields that it does not know. A new field therefore needs a
// stored form that the release rejects.
type DeadLetterFilter struct {
	Condition
	Group string    `json:"group,omitempty"` // the id of a DeadLetterGroup
	Since time.Time `json:"since,omitzero"`  // dead-lettered at or after this time
	Until time.Time `json:"until,omitzero"`  // dead-lettered before this time
}

// IsZero reports whether f selects every dead letter.
func (f DeadLetterFilter) IsZero() bool {
	return f.Where == "" && len(f.Params) == 0 && f.Group == "" && f.Since.IsZero() && f.Until.IsZero()
}

var groupID = regexp.MustCompile(`^[0-9a-f]{10}$`)

// IsGroupID reports whether text has the form of a dead-letter group's id.
func IsGroupID(text string) bool { return groupID.MatchString(text) }

// Compile validates f and prepares it for matching.
func (f DeadLetterFilter) Compile() (*Matcher, error) {
	if f.Group != "" && !IsGroupID(f.Group) {
		return nil, invalid("group must be a ten-digit group id such as 3f09a1c2d4, got %q", f.Group)
	}
	if !f.Until.IsZero() && !f.Until.After(f.Since) {
		return nil, invalid("until is not after since, so the time range is empty")
	}
	matcher, err := f.Condition.Compile()
	if err == nil && !f.IsZero() {
		matcher.dead = &f
	}
	return matcher, err
}

func (f *DeadLetterFilter) matchDeath(m *broker.Message) bool {
	if d := m.Dead; d == nil || d.At.Before(f.Since) || !f.Until.IsZero() && !d.At.Before(f.Until) {
		return false
	}
	return f.Group == "" || broker.GroupOf(m).ID == f.Group
}
