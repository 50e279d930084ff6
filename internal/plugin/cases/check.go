package cases

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"parley/host/guest"
	"parley/internal/config"
)

// check validates the cases, and loads the bodies that are in separate files.
func (f *File) check() error {
	if len(f.Cases) == 0 {
		return f.doc.Refuse(errors.New("cases is missing or empty: a list of cases, each with a name and steps"), "cases")
	}
	names := map[string]int{}
	for i := range f.Cases {
		c, at := &f.Cases[i], []any{"cases", i}
		switch before, twice := names[c.Name]; {
		case c.Name == "":
			return f.refuse(errors.New("the case has no name"), at)
		case twice:
			return f.refuse(fmt.Errorf("the name %q is already used in line %d", c.Name, f.doc.Line("cases", before)), at, "name")
		case len(c.Steps) == 0:
			return f.refuse(fmt.Errorf("the case %q has no steps: a list of units of work, such as - messages: [{body: hello}]", c.Name), at)
		}
		names[c.Name] = i
		if err := f.checkSeen(c, at); err != nil {
			return err
		}
		for j := range c.Steps {
			if err := f.checkStep(&c.Steps[j], j == 0, append(slices.Clone(at), "steps", j)); err != nil {
				return err
			}
		}
	}
	return nil
}

// refuse adds to err the line of the value at path, relative to at.
func (f *File) refuse(err error, at []any, path ...any) error {
	return f.doc.Refuse(err, append(slices.Clone(at), path...)...)
}

// checkSeen validates and loads what a handler can read besides its own messages.
func (f *File) checkSeen(c *Case, at []any) error {
	if m := c.Steps[0].Messages; len(c.State)+len(c.StateBase64) > 0 && len(m) > 0 && m[0].group() == "" {
		return f.refuse(errors.New("a plain message has no state: give the messages of the first step a session_id or conversation_handle"), at, "state")
	}
	for _, queue := range slices.Sorted(maps.Keys(c.Queues)) {
		for i := range c.Queues[queue] {
			if err := f.content(&c.Queues[queue][i].Content, append(slices.Clone(at), "queues", queue, i)); err != nil {
				return err
			}
		}
	}
	for i := range c.Mocks {
		if err := c.Mocks[i].check(); err != nil {
			return f.refuse(err, at, "mocks", i)
		}
	}
	for i := range c.Retained {
		if err := f.content(&c.Retained[i].Content, append(slices.Clone(at), "retained", i)); err != nil {
			return err
		}
	}
	return nil
}

func (f *File) checkStep(s *Step, first bool, at []any) error {
	if err := s.checkEvent(first); err != nil {
		return f.refuse(err, at)
	}
	for i := range s.Messages {
		if err := f.content(&s.Messages[i].Content, append(slices.Clone(at), "messages", i)); err != nil {
			return err
		}
	}
	if err := oneUnit(s.Messages); err != nil {
		return f.refuse(err, at, "messages")
	}
	for _, what := range slices.Sorted(maps.Keys(s.Refuse)) {
		if err := checkRefusal(what, s.Refuse[what]); err != nil {
			return f.refuse(err, at, "refuse", what)
		}
	}
	for i := range s.HTTP {
		if err := s.HTTP[i].check(); err != nil {
			return f.refuse(err, at, "http", i)
		}
	}
	for i := range s.SQL {
		if err := s.SQL[i].check(); err != nil {
			return f.refuse(err, at, "sql", i)
		}
	}
	if s.Want == nil {
		return nil
	}
	return f.checkWant(s.Want, append(slices.Clone(at), "want"))
}

// oneUnit rejects messages that a broker would never deliver in one unit.
func oneUnit(all []Message) error {
	for i := range all {
		m, before := &all[i], &all[max(i-1, 0)]
		switch {
		case m.SessionID != "" && m.ConversationHandle != "":
			return errors.New("a message belongs to a session or to a conversation, not to both")
		case m.group() != before.group():
			return errors.New("the messages of a step must all be plain, or share one session or conversation group: split the step")
		}
	}
	return nil
}

// group is the lock name of the message's group; "" for a plain message.
func (m *Message) group() string {
	switch {
	case m.ConversationHandle != "":
		return "g:" + cmp.Or(m.ConversationGroupID, m.ConversationHandle)
	case m.SessionID != "":
		return "s:" + m.SessionID
	}
	return ""
}

// refusable returns the ABI functions whose effects a broker can reject.
func refusable() []string {
	names := slices.AppendSeq([]string{endError, timerCron, "queue_peek", "dialog_retained"}, maps.Values(functions))
	slices.Sort(names)
	return names
}

func checkRefusal(what, code string) error {
	function, _, _ := strings.Cut(what, " ")
	if !slices.Contains(refusable(), function) {
		return fmt.Errorf("refuse %q: the broker can refuse %s", what, strings.Join(refusable(), ", "))
	}
	if guest.RefusalOf(code) == nil {
		return fmt.Errorf("refuse %s: %q is not a broker error code: use one of %s", what, code, strings.Join(guest.Refusals(), ", "))
	}
	return nil
}

// checkWant validates and loads a step's expected result.
func (f *File) checkWant(w *Want, at []any) error {
	if outcomes := []string{"", Committed, RolledBack, DeadLettered, Released, Postponed}; !slices.Contains(outcomes, w.Outcome) {
		return f.refuse(fmt.Errorf("outcome must be one of %s, got %q", strings.Join(outcomes[1:], ", "), w.Outcome), at, "outcome")
	}
	if w.Result != "" && w.ResultBase64 != nil {
		return f.refuse(errors.New("state only one of result and result_base64"), at, "result_base64")
	}
	known := slices.AppendSeq([]string{endError, timerCron}, maps.Values(functions))
	known = slices.DeleteFunc(known, func(name string) bool { return strings.HasPrefix(name, "state_") })
	slices.Sort(known)
	for i := range w.Effects {
		e := &w.Effects[i]
		if !slices.Contains(known, e.Effect) {
			return f.refuse(fmt.Errorf("effect must be one of %s, got %q", strings.Join(known, ", "), e.Effect), at, "effects", i, "effect")
		}
		e.MessageType = typeSaid(e.MessageType)
		if err := f.content(&e.Content, append(slices.Clone(at), "effects", i)); err != nil {
			return err
		}
	}
	return nil
}

// content loads a body from its body_file.
func (f *File) content(c *Content, at []any) error {
	stated := 0
	for _, there := range []bool{c.Body != "", c.BodyBase64 != nil, c.BodyFile != ""} {
		if there {
			stated++
		}
	}
	if stated > 1 {
		return f.refuse(errors.New("give one of body, body_base64 and body_file"), at)
	}
	if c.BodyFile == "" {
		return nil
	}
	body, err := config.ReadFile(f.beside(c.BodyFile), config.MaxFileBytes)
	if err != nil {
		return f.refuse(fmt.Errorf("body_file %s cannot be read: %w", c.BodyFile, err), at, "body_file")
	}
	c.setBody(body)
	return nil
}
