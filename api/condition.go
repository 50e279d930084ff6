package api

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/filter"
	"parley/internal/text/wordmatch"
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
	Partial PartialMatches // of a DeadLetterFilter's Text

	// WholeWords makes a partial match no match. Every action sets it.
	WholeWords bool

	text   wordmatch.Term
	where  *filter.Filter
	dead   *DeadLetterFilter
	ofJobs bool

	usedDeadLetterFields []string // set with ofJobs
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
	where, err := filter.CompileSearch(c.Where, parameters)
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
	if s.text.Text == "" || s.NeedsBodies() {
		return s.matchCondition(m)
	}
	isWhole, longer := s.findText(m, nil)
	return (isWhole || longer != "") && s.matchCondition(m) && s.acceptText(isWhole, longer)
}

func (s *Matcher) matchCondition(m *broker.Message) bool {
	if s.where == nil {
		return true
	}
	verdict, err := s.evaluate(m)
	if err != nil {
		if s.Skipped.Count++; s.Skipped.Count == 1 {
			s.Skipped.First = fmt.Sprintf("message %d: %v", m.SequenceNumber, err)
			if s.ofJobs {
				s.Skipped.First = fmt.Sprintf("job %q: %v", m.MessageID, err)
			}
		}
	}
	return verdict == filter.True
}

func (s *Matcher) evaluate(m *broker.Message) (filter.Verdict, error) {
	if s.ofJobs {
		return s.evaluateJob(m)
	}
	return s.where.Evaluate(filter.Of(m))
}

// Func returns Match, or nil if every message matches, which lets the broker skip reading headers.
func (s *Matcher) Func() func(*broker.Message) bool {
	if s.where == nil && s.dead == nil {
		return nil
	}
	return s.Match
}

// DeadLetterFilter selects dead letters. The zero value selects all.
type DeadLetterFilter struct {
	Condition
	Group string    `json:"group,omitempty"` // the id of a DeadLetterGroup
	Since time.Time `json:"since,omitzero"`  // dead-lettered at or after this time
	Until time.Time `json:"until,omitzero"`  // dead-lettered before this time

	Version string `json:"version,omitempty"` // a prefix of the digest of the plugin that last handled it

	// These equal the fields of a DeadLetterGroup. NoValue selects an empty one.
	Reason string `json:"reason,omitempty"`
	Type   string `json:"message_type,omitempty"`
	SHA256 string `json:"sha256,omitempty"`
	Error  string `json:"error_pattern,omitempty"`

	// Text must occur, ignoring case, in an id, the type, the reason, an error or a property; with InBodies, the body counts too.
	// A purge or a resubmit takes only whole words: see PartialMatches.
	Text     string `json:"text,omitempty"`
	InBodies bool   `json:"in_bodies,omitempty"`
}

// NoValue stands for an empty field in a DeadLetterFilter, where "" means any value.
const NoValue = "-"

// IsZero reports whether f selects every dead letter.
func (f DeadLetterFilter) IsZero() bool {
	return f.Where == "" && len(f.Params) == 0 && f.Group == "" && f.Since.IsZero() && f.Until.IsZero() &&
		cmp.Or(f.Reason, f.Type, f.SHA256, f.Error, f.Text, f.Version) == ""
}

var digestPrefix = regexp.MustCompile(`^[0-9a-f]{4,64}$`)

// checkVersion accepts "" for any version.
func checkVersion(prefix string) error {
	if prefix != "" && !digestPrefix.MatchString(prefix) {
		return invalid("version must be the first 4 to 64 digits of a module's SHA-256 in lower case, as parley plugin history shows it, got %.80q", prefix)
	}
	return nil
}

// Compile validates f and prepares it for matching.
func (f DeadLetterFilter) Compile() (*Matcher, error) {
	if f.Group != "" && !model.IsGroupID(f.Group) {
		return nil, invalid("group must be a ten-digit group id such as 3f09a1c2d4, got %q", f.Group)
	}
	if !f.Until.IsZero() && !f.Until.After(f.Since) {
		return nil, invalid("until is not after since, so the time range is empty")
	}
	if err := checkVersion(f.Version); err != nil {
		return nil, err
	}
	matcher, err := f.Condition.Compile()
	if err == nil && !f.IsZero() {
		matcher.dead, matcher.text = &f, wordmatch.Parse(strings.ToLower(f.Text))
	}
	return matcher, err
}

func (f *DeadLetterFilter) matchDeath(m *broker.Message) bool {
	if d := m.Dead; d == nil || d.At.Before(f.Since) || !f.Until.IsZero() && !d.At.Before(f.Until) {
		return false
	}
	is := func(wanted, value string) bool { return wanted == "" || wanted == cmp.Or(value, NoValue) }
	if !is(f.Reason, m.Dead.Reason) || !is(f.Type, m.Type) {
		return false
	}
	if cmp.Or(f.Group, f.SHA256, f.Error, f.Version) == "" {
		return true
	}
	g := model.GroupOf(m)
	return is(f.Group, g.ID) && is(f.SHA256, g.Digest) && is(f.Error, g.Error) && strings.HasPrefix(g.Digest, f.Version)
}

// findText is wordmatch.Term.Find for the header of a dead letter and for body.
func (s *Matcher) findText(m *broker.Message, body []byte) (isWhole bool, longer string) {
	if m.Dead == nil {
		return false, ""
	}
	texts := []string{m.MessageID, m.SessionID, m.Conversation, m.CorrelationID, m.Subject, m.Type, m.Dead.Reason, m.Dead.Description, m.Dead.LastError, string(body)}
	for _, text := range slices.AppendSeq(append(texts, wordmatch.DecodedStrings(body)...), maps.Values(m.Properties)) {
		isWhole, word := s.text.Find(strings.ToLower(text))
		if isWhole {
			return true, ""
		}
		longer = cmp.Or(longer, word)
	}
	return false, longer
}

// acceptText counts a partial match, so it must be the last test of a message.
func (s *Matcher) acceptText(isWhole bool, longer string) bool {
	if longer == "" {
		return isWhole
	}
	s.Partial.Add(1, longer)
	return !s.WholeWords
}

// NeedsBodies reports whether a message that passes Match must also pass MatchBody.
func (s *Matcher) NeedsBodies() bool { return s.dead != nil && s.dead.Text != "" && s.dead.InBodies }

// MatchBody completes Match, for a message that was read with its body.
func (s *Matcher) MatchBody(m *broker.Message) bool {
	return !s.NeedsBodies() || s.acceptText(s.findText(m, m.Body))
}
