package console

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"unicode/utf8"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/convert"
	"parley/internal/text/english"
	"parley/server/console/internal/view"
)

type messagePage struct {
	*api.Message // nil if it is gone
	Path         string
	Seq          int64
	View         view.Body
	Headers      []broker.Setting // the standard properties that are set
	Own          []property
	TraceID      string
	Group        string              // of a dead letter
	Outputs      []api.PluginFailure // newest first

	Resubmittable, Editable, HasConversationEnded bool
}

type property struct{ Name, Value, Type string }

// rank puts the sender's properties before those of the system.
func (p property) rank() int {
	if broker.SystemProperty(p.Name) || p.Name == broker.PropertyTraceparent {
		return 1
	}
	return 0
}

// requestedMessage returns the message that the parameters path and seq name, and where it is. A message that was dead-lettered keeps its
// number, so a link to it keeps working.
func (v *visit) requestedMessage() (m api.Message, path string, err error) {
	path = v.Param("path")
	seq, err := v.number("seq")
	if err != nil {
		return m, path, err
	}
	v.expectMessageID(seq)
	m, err = v.admin.Message(v.ctx, path, seq)
	if errors.Is(err, broker.ErrUnknownMessage) && !convert.IsDeadLetterPath(path) {
		if dead, deadErr := v.admin.DeadLetter(v.ctx, path, seq); !errors.Is(deadErr, broker.ErrUnknownMessage) {
			return dead, convert.DeadLetterPath(path), deadErr
		}
	}
	return m, path, err
}

// expectMessageID keeps a page that has been open for long from acting on a later message with the same number.
func (v *visit) expectMessageID(seq int64) {
	id, _ := url.QueryUnescape(v.Param("message_id")) // escaped once more, since a form would change its line ends
	v.ctx = broker.WithMessageIDs(v.ctx, map[int64]string{seq: id})
}

func showMessage(v *visit) error {
	m, path, err := v.requestedMessage()
	p := messagePage{Path: path}
	p.Seq, _ = v.number("seq")
	section := "queues"
	if convert.IsDeadLetterPath(path) {
		section = "deadletters"
	}
	title := fmt.Sprintf("Message %d of %s", p.Seq, broker.ParsePath(path).Entity)
	if errors.Is(err, broker.ErrUnknownMessage) {
		return v.render("message", section, title, p)
	}
	if err != nil {
		return err
	}
	stored := m.Stored
	p.Message, p.View, p.TraceID = &m, view.NewBody(stored.Body, v.Param("view")), convert.TraceID(stored)
	if last := len(m.AttemptHistory) - 1; last >= 0 { // a retry has a trace of its own, and the sender's may not be sampled
		p.TraceID = cmp.Or(m.AttemptHistory[last].TraceID, p.TraceID)
	}
	for _, name := range broker.StandardNames {
		if value := *stored.Standard(name); value != "" {
			p.Headers = append(p.Headers, broker.Setting{Key: name, Value: value})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(stored.Properties)) {
		value := stored.Properties[name]
		if !utf8.ValidString(value) {
			value = strconv.QuoteToASCII(value)
		}
		p.Own = append(p.Own, property{name, value, m.PropertyTypes[name]})
	}
	slices.SortStableFunc(p.Own, func(a, b property) int { return cmp.Compare(a.rank(), b.rank()) })
	if p.Outputs, err = v.admin.MessageFailures(v.ctx, path, stored); err != nil {
		return err
	}
	slices.Reverse(p.Outputs)
	p.Group = model.GroupOf(stored).ID
	p.Resubmittable = stored.Dead != nil && stored.Dead.Raw == nil && stored.Dead.Reason != model.ReasonEdited
	if p.Resubmittable && stored.Conversation != "" && stored.Dead.Target == "" {
		endpoint, err := v.admin.Endpoint(v.ctx, stored.Conversation)
		if err != nil && broker.KindOf(err) != broker.ErrorNotFound {
			return err
		}
		state := broker.State(endpoint.State)
		p.HasConversationEnded = err != nil || state == broker.StateDisconnectedOutbound || state == broker.StateClosed
		p.Resubmittable = !p.HasConversationEnded
	}
	p.Editable = whyNotEditable(stored) == ""
	return v.render("message", section, title, p)
}

func downloadBody(v *visit) error {
	m, _, err := v.requestedMessage()
	if err != nil {
		return err
	}
	return v.attach(fmt.Sprintf("message-%d.bin", m.SequenceNumber), m.Bytes())
}

func deadLetterMessage(v *visit) error {
	path := v.Param("path")
	seq, err := v.number("seq")
	if err != nil {
		return err
	}
	v.expectMessageID(seq)
	_, err = v.admin.DeadLetterMessage(v.ctx, api.DeadLetterMessageRequest{
		Path: path, SequenceNumber: seq, Reason: v.Param("reason"), Description: v.Param("description"),
	})
	if err != nil {
		return err
	}
	return v.done(v.returnURL(), fmt.Sprintf("Message %d is in the dead-letter queue.", seq))
}

// maxEditableBytes is the largest body that the editor opens.
const maxEditableBytes = 1 << 20

// whyNotEditable returns "" for a message that the editor can replace.
func whyNotEditable(m *broker.Message) string {
	switch {
	case m.JobUID != "":
		return "the message of a job cannot be edited; cancel the job and start it again"
	case m.Conversation != "":
		return "a message of a conversation cannot be edited"
	case m.Status == broker.StatusScheduled || m.Status == broker.StatusDeferred:
		return "a scheduled or deferred message cannot be edited"
	case m.Dead != nil && m.Dead.Reason == model.ReasonEdited:
		return "this message has already been edited and resubmitted"
	case m.Dead != nil && (m.Dead.Raw != nil || m.Dead.Target != ""):
		return "a malformed entry or a transfer dead letter cannot be edited"
	case len(m.Body) > maxEditableBytes:
		return "the editor opens bodies of up to " + english.Bytes(maxEditableBytes) + "; use parley deadletter edit --body-file"
	}
	return ""
}
