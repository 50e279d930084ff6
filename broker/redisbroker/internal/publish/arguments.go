package publish

import (
	"crypto/sha1"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// part is a message with the range of subscriptions whose copies one call stores, usually all of them.
type part struct {
	*Message
	from, to int    // half-open range of subscription indexes
	next     string // the last subscription of this part if more follow; "" if the message is then complete
}

// whole returns the part that covers all subscriptions.
func (t *topic) whole(m *Message) part { return part{Message: m, to: len(t.subs)} }

// call collects the arguments of the script publish.
type call struct {
	topic  *topic
	places map[int]string // subscription → its index in names
	names  []any
	parts  []any
	n      int    // messages
	ids    []byte // for duplicate detection
	keys   []any  // idempotency keys, five arguments each
	before *form  // the previous message's form
}

func (t *topic) newCall() *call { return &call{topic: t, places: map[int]string{}} }

// add adds a message, or what is left of it.
func (c *call) add(p part) {
	s := c.topic.share(p.Message)
	c.n++
	if !p.Unnamed && p.ref == "" {
		c.ids = append(c.ids, record.Escape(p.MessageID)...)
	}
	c.ids = append(c.ids, '|')
	if c.alike(p, s) {
		c.parts = append(c.parts, "=", &s.forms[0].rest, p.storedBytes()) // a pointer costs no allocation
		return
	}
	at := len(c.parts) + 5
	c.parts = append(c.parts, p.entry(), p.done, p.next, c.topic.unroutedNote(p.Message, s), p.storedBytes(), 0)
	forms := 0
	for i := range s.forms {
		f := &s.forms[i]
		if to := c.targets(f.to, p.from, p.to); to != "" {
			c.parts = append(c.parts, f.owner, f.rest, f.ttl, f.reason, f.text, to)
			c.before = f
			forms++
		}
	}
	if s.copies == 0 && p.done == "" && p.Properties[model.PropertyDeadLetterSource] != "" {
		c.keepDead(p.Message)
		forms++
	}
	c.parts[at] = forms
}

// unroutedNote is the script's argument that says whether no subscription selected m, and what to report if it is dropped.
func (t *topic) unroutedNote(m *Message, s *sharing) string {
	if !s.unrouted || m.done != "" || s.copies > 0 || m.Properties[model.PropertyDeadLetterSource] != "" {
		return record.Flag(s.unrouted && m.done == "")
	}
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(m.Properties)), func(name string) bool { return broker.SystemProperty(name) || broker.TraceProperty(name) })
	note := record.Escape(m.MessageID) + "|" + record.Escape(fmt.Sprintf("%.500s", strings.Join(names, ", "))) + "|"
	sender := sampledParent.FindStringSubmatch(m.Properties[broker.PropertyTraceparent])
	if sender == nil {
		return note + "|"
	}
	step, _ := json.Marshal(broker.Step{Kind: model.StepUnrouted, At: m.at, Queue: t.name, MessageID: m.MessageID, Origin: sender[1], Sender: sender[2]}) // nothing here can fail
	return note + "traceparent=" + sender[0] + "|" + string(step)
}

var sampledParent = regexp.MustCompile(`^[0-9a-f]{2}-([0-9a-f]{32})-([0-9a-f]{16})-[0-9a-f][13579bdf]`)

// entry identifies a message that waits at the topic, and is "" for any other. A reference alone repeats after Redis has lost writes.
func (m *Message) entry() string {
	if m.ref == "" {
		return ""
	}
	return fmt.Sprintf("%s:%x", m.ref, sha1.Sum([]byte(m.header)))
}

// topicItself is the subscription index that means the topic itself.
const topicItself = "0"

// keepDead stores a forwarded dead letter that matches no subscription as a dead letter of the topic, since its source
// queue has already deleted it.
func (c *call) keepDead(m *Message) {
	f := c.topic.form(m, &m.Outgoing, "")
	text := record.EscapeReason("no subscription wants this dead letter of " + m.Properties[model.PropertyDeadLetterSource])
	c.parts = append(c.parts, f.owner, f.rest, f.ttl, model.ReasonNoSubscription, text, topicItself)
	c.before = nil
}

// alike reports whether a message that never waited differs from the previous form only in its content. Most do, and are stored faster that way.
func (c *call) alike(p part, s *sharing) bool {
	if c.before == nil || len(s.forms) != 1 || s.unrouted || p.ref != "" {
		return false
	}
	f := &s.forms[0]
	return f.reason == "" && f.owner == c.before.owner && f.ttl == c.before.ttl && slices.Equal(f.to, c.before.to)
}

// targets encodes those of subs whose indexes are in the range from, to.
func (c *call) targets(subs []int, from, to int) string {
	var out strings.Builder
	for _, i := range subs {
		if i < from || i >= to {
			continue
		}
		if c.places[i] == "" {
			c.names = append(c.names, record.Escape(c.topic.subs[i].name))
			c.places[i] = strconv.Itoa(len(c.names))
		}
		if out.Len() > 0 {
			out.WriteByte(' ')
		}
		out.WriteString(c.places[i])
	}
	return out.String()
}

// arguments returns the publish script's arguments. producer is "" for messages that waited at the topic; caughtUp is the number or the id up to which
// the entries there need not be fanned out first.
func (c *call) arguments(now, producer string, counter int64, caughtUp string) []any {
	args := make([]any, 0, 9+len(c.names)+len(c.parts)+len(c.keys))
	args = append(args, now, producer, counter, c.n, c.topic.version, caughtUp, c.ids, len(c.keys)/5, len(c.names))
	return append(append(append(args, c.names...), c.parts...), c.keys...)
}
