package publish

import (
	"context"
	"errors"
	"maps"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
	"parley/internal/model/filter"
)

// Message is a message on its way to the subscriptions of a topic.
type Message struct {
	broker.Outgoing           // with a message id
	at              time.Time // when the topic accepted it
	Unnamed         bool      // its id is not the sender's, so no queue further on may drop a copy as a duplicate
	UID             string    // stored with every copy; each subscription derives its own from it
	Delivery        string    // see record.WithDelivery

	Stored  record.Body // takes the place of Body in every copy if it is compressed
	omitted int         // size of the original body if Body is left out

	number int64  // at the topic; 0 when it does not wait there
	ref    string // where it waits at the topic; "" when it does not
	header string // of its entry there
	after  string // the last entry before it that is left to maintenance; "0" none
	done   string // the last subscription that has its copy already; "" none

	shared *sharing // routing result under the latest known rules; nil: not evaluated yet
}

// size is the message size that limits and rules see. It includes a body that was left out.
func (m *Message) size() int { return m.Size() + m.omitted }

func (m *Message) originalBody() ([]byte, error) {
	if m.omitted > 0 && m.Stored.IsCompressed() {
		return m.Stored.Original()
	}
	return m.Body, nil
}

// storedBytes is the body of each copy.
func (m *Message) storedBytes() []byte {
	if m.Stored.IsCompressed() {
		return m.Stored.Bytes
	}
	return m.Body
}

// sharing is a message's routing result: which subscriptions get which form of it.
type sharing struct {
	version  string
	forms    []form
	copies   int
	unrouted bool // no subscription matched
}

// form is a message as some subscriptions get it.
type form struct {
	owner, rest, ttl string
	reason, text     string // dead-letter reason and description; no reason: not a dead letter
	to               []int  // subscriptions of the topic
}

// Reason of the dead letter that a copy becomes when an action makes its properties larger than any message may have them (DL-5).
const headerSizeExceeded = "HeaderSizeExceeded"

// onlyCounted, in the place of a reason, has the script count a filter error and store nothing.
const onlyCounted = "-"

// share routes m by the rules of t, unless the result is cached. Each message is prepared once for all rules.
func (t *topic) share(m *Message) *sharing {
	if m.shared != nil && m.shared.version == t.version {
		return m.shared
	}
	s := &sharing{version: t.version, forms: []form{t.form(m, &m.Outgoing, "")}}
	seen := t.seenByRules(m)
	for i := range t.subs {
		copies, refused := filter.Route(t.subs[i].rules, seen)
		for _, c := range copies {
			if c.Rule == "" && !t.lacksSession(i, &s.forms[0]) {
				s.forms[0].to = append(s.forms[0].to, i)
				s.copies++
				continue
			}
			f := t.changed(m, c.Message, c.Rule)
			if f.reason == "" && t.lacksSession(i, &f) {
				f.noSession()
			}
			s.add(f, i)
		}
		if t.subs[i].dropFailures {
			if len(refused) > 0 {
				s.forms = append(s.forms, form{reason: onlyCounted, to: []int{i}})
			}
			continue
		}
		for _, r := range refused {
			f := t.form(m, &m.Outgoing, r.Rule)
			f.reason, f.text = record.EscapeReason(r.Failure.Reason), record.EscapeReason(ruleFailure(r.Rule, r.Failure.Description))
			s.add(f, i)
		}
	}
	if s.unrouted = s.copies == 0; s.unrouted && t.rest >= 0 {
		if t.lacksSession(t.rest, &s.forms[0]) {
			s.forms[0].noSession()
		}
		s.forms[0].to = append(s.forms[0].to, t.rest)
		s.copies++
	}
	if len(s.forms[0].to) == 0 {
		s.forms = s.forms[1:]
	}
	m.shared = s
	return s
}

func (t *topic) seenByRules(m *Message) *filter.Message {
	seen := filter.Sent(&m.Outgoing, m.at)
	if m.omitted > 0 {
		seen.SetSystem(filter.Size, filter.Int(int64(m.size())))
	}
	if t.bodyPaths != nil {
		seen.SetBody(t.bodyPaths, m.originalBody)
	}
	if t.azure {
		seen.UseAzureDialect(m.number)
	}
	return seen
}

// Wants reports whether any subscription of a topic would get m, even as a dead letter, if it were sent now. The body may be missing, unless ReadsBody.
func (p *Publisher) Wants(ctx context.Context, name string, m *broker.Message) (bool, error) {
	t, err := p.topic(ctx, name)
	if err != nil {
		return false, err
	}
	at, err := p.Now(ctx, name)
	if err != nil {
		return false, err
	}
	one := Message{Outgoing: outgoing(m), at: at}
	if m.Dead != nil {
		one.TTL = m.Dead.TTL
	}
	if m.Body == nil {
		one.omitted = m.Omitted
	}
	return t.share(&one).copies > 0, nil
}

// outgoing converts a stored message back to an Outgoing.
func outgoing(m *broker.Message) broker.Outgoing {
	return broker.Outgoing{
		MessageID: m.MessageID, SessionID: m.SessionID, Type: m.Type, Properties: m.Properties, PropertyTypes: m.PropertyTypes, Body: m.Body,
		StandardProperties: m.StandardProperties,
	}
}

// lacksSession reports whether a subscription cannot take a message because it belongs to no session (SS-2).
func (t *topic) lacksSession(sub int, f *form) bool { return t.subs[sub].sessions && f.owner == "" }

// noSession turns f into a dead letter for lacking a session id.
func (f *form) noSession() {
	f.reason, f.text = record.Escape(model.ReasonNoSession), record.Escape("the subscription takes only messages that have a session id")
}

func (s *sharing) add(f form, to int) {
	f.to = []int{to}
	s.forms = append(s.forms, f)
	s.copies++
}

// form returns the stored form of out, which is m or a changed copy of it. The topic's time to live applies if it is shorter
// (TL-1). A subscription may get one copy per rule with an action, so each such copy has its own uid.
func (t *topic) form(m *Message, out *broker.Outgoing, rule string) form {
	uid := m.UID
	if rule != "" {
		uid = broker.DeriveUID(uid, rule)
	}
	ttl := out.TTL
	if d := t.settings.DefaultTTL; d > 0 && (ttl == 0 || d < ttl) {
		ttl = d
	}
	f := form{rest: record.WithUID(record.WithDelivery(record.RestOf(out, out.MessageID), m.Delivery), uid), ttl: record.Duration(ttl)}
	if out.Properties[model.PropertyHops] != "" {
		f.rest = record.RestOfForwarded(*out, uid, m.Delivery)
	}
	if m.Unnamed && out.MessageID == m.MessageID || out.Properties[model.PropertyDeadLetterSource] != "" { // no queue further on may drop it as a duplicate
		f.rest = record.Unnamed(f.rest)
	}
	f.rest, f.owner = m.Stored.Mark(f.rest), record.OwnerOf(out.SessionID)
	return f
}

// changed returns the copy that a rule's action made. If that copy is invalid, the original message becomes a dead letter of the subscription.
func (t *topic) changed(m *Message, seen *filter.Message, rule string) form {
	out, err := t.applied(m, seen)
	if err == nil {
		return t.form(m, &out, rule)
	}
	f := t.form(m, &m.Outgoing, rule)
	f.reason, f.text = filter.RuleActionException, record.EscapeReason(ruleFailure(rule, err.Error()))
	if errors.Is(err, broker.ErrHeaderSize) || errors.Is(err, broker.ErrMessageSize) {
		f.reason = headerSizeExceeded
	}
	return f
}

// applied returns m with the changes that an action made to seen.
func (t *topic) applied(m *Message, seen *filter.Message) (broker.Outgoing, error) {
	out, err := seen.Changed(&m.Outgoing)
	if err == nil {
		err = t.check(m, out)
	}
	if err == nil && out.MessageID == "" { // an action has removed it
		out.MessageID = m.MessageID
	}
	return out, err
}

// check validates a changed copy of m as a send would. It ignores system properties that m already had, such as those from forwarding.
func (t *topic) check(m *Message, out broker.Outgoing) error {
	if m.ref != "" { // only a message that waited at the topic can have system properties
		out.Properties = maps.Clone(out.Properties)
		maps.DeleteFunc(out.Properties, func(name, value string) bool {
			was, had := m.Properties[name]
			return had && was == value && broker.SystemProperty(name)
		})
	}
	limit := t.settings.MaxMessageSize
	if err := model.CheckOutgoing(&out, limit); err != nil || m.omitted == 0 {
		return err
	}
	if size := out.Size() + m.omitted; size > limit {
		return broker.ErrMessageSize.With("body and properties have %d bytes, and the queue takes %d: send less, or raise its max_message_size", size, limit)
	}
	return nil
}
