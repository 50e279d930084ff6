package cli

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/broker"
)

// trace shows what became of a message, without any collector.
func (g watchCommands) trace() *cobra.Command {
	return &cobra.Command{
		Use:   "trace MESSAGE_ID|TRACE_ID",
		Short: "Trace a message: its attempts, effects and current location",
		Long: `Trace a message: its attempts, the messages its handlers sent and their outcomes, and its current location, with the
command to act on it.

Attempts that did not commit are kept for 24 hours, about 10,000 per queue. Committed attempts and sends are kept only
if their trace is sampled, which requires a collector or OTEL_TRACES_SAMPLER=always_on on hosts and senders. A waiting
or dead-lettered message is always found, with its last ten failures.`,
		Args: exactly("MESSAGE_ID|TRACE_ID"),
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			l := life{client: c, id: args[0]}
			if err := l.gather(cmd.Context()); err != nil {
				return err
			}
			if len(l.steps) == 0 && len(l.now) == 0 {
				return broker.ErrUnknownMessage.With("nothing is known of %s: it committed unsampled, or that was more than 24 hours ago; parley trace --help says what is kept", args[0])
			}
			p := g.out.rows(cmd, "WHAT", "TIME", "OUTCOME", "ERROR", "WHAT TO DO")
			lines := l.lines()
			for i, line := range lines {
				p.row(line, branch(lines, i)+line.what, time.Time(line.Time), line.Outcome+line.Status, line.Text, line.Command)
			}
			return p.end("")
		}),
	}
}

// branch stands in front of what line i says, below something else: the lines of a tree.
func branch(lines []traceJSON, i int) string {
	b := ""
	for depth := 1; depth <= lines[i].Depth; depth++ {
		own := depth == lines[i].Depth
		switch goesOn := another(lines[i+1:], depth); {
		case own && goesOn:
			b += "├─ "
		case own:
			b += "└─ "
		case goesOn:
			b += "│  "
		default:
			b += "   "
		}
	}
	return b
}

// another reports whether a line of that depth follows below the same one.
func another(rest []traceJSON, depth int) bool {
	for i := range rest {
		if rest[i].Depth <= depth {
			return rest[i].Depth == depth
		}
	}
	return false
}

// life is what is known of messages that come of each other.
type life struct {
	client *connection
	id     string // of a message or a trace
	steps  []broker.Step
	now    map[messageKey]broker.Message // those that are still there

	spans, senders map[string]bool // spans of sends; of those who sent
	messages       map[messageKey]bool
}

// messageKey names a message, whatever number it has.
type messageKey struct{ queue, id string }

// gather finds the steps that belong to the id, and to what came of these, and where the messages are.
func (l *life) gather(ctx context.Context) error {
	l.spans, l.senders, l.messages, l.now = map[string]bool{}, map[string]bool{}, map[messageKey]bool{}, map[messageKey]broker.Message{}
	since := time.Now().Add(-broker.KeptFor)
	for found := -1; found < len(l.steps); {
		found, l.steps = len(l.steps), l.steps[:0]
		if err := l.client.trail.Steps(ctx, since, func(s *broker.Step) bool {
			if l.belongs(s) {
				l.add(s)
			}
			return true
		}); err != nil {
			return err
		}
	}
	if len(l.steps) == 0 {
		return l.search(ctx)
	}
	for i := range l.steps {
		if err := l.locate(ctx, &l.steps[i]); err != nil {
			return err
		}
		for _, sent := range l.steps[i].Sent {
			if err := l.locateSent(ctx, sent); err != nil {
				return err
			}
		}
	}
	if slices.ContainsFunc(l.steps, func(s broker.Step) bool { return s.Origin == l.id && !l.spans[s.Sender] }) {
		return l.search(ctx) // the sender recorded no step, so other messages of its trace may wait without any
	}
	return nil
}

// belongs reports whether s is of the id, or of what is known to belong to it.
func (l *life) belongs(s *broker.Step) bool {
	if s.MessageID == l.id || s.TraceID == l.id || s.Origin == l.id || s.MessageID != "" && l.messages[messageKey{s.Queue, s.MessageID}] {
		return true
	}
	if s.Sender != "" && l.spans[s.Sender] || s.Kind == broker.StepSend && l.senders[s.SpanID] {
		return true
	}
	for _, sent := range s.Sent {
		if l.senders[sent.SpanID] {
			return true
		}
	}
	return false
}

func (l *life) add(s *broker.Step) {
	l.steps = append(l.steps, *s)
	if s.Sender != "" && s.Kind == broker.StepAttempt {
		l.senders[s.Sender] = true
	}
	if s.Kind == broker.StepSend {
		l.spans[s.SpanID] = true
	} else if s.MessageID != "" {
		l.messages[messageKey{s.Queue, s.MessageID}] = true
	}
	for _, sent := range s.Sent {
		l.spans[sent.SpanID] = true
	}
}

// locate looks whether the message of s is still there: in its queue, or among the dead letters.
func (l *life) locate(ctx context.Context, s *broker.Step) error {
	key := messageKey{s.Queue, s.MessageID}
	if _, known := l.now[key]; known || s.Number == 0 || isHandle(s.Queue) {
		return nil
	}
	waiting, err := l.client.Peek(ctx, s.Queue, s.Number, 1)
	if err != nil || startsWith(waiting, s.Number) {
		return l.is(key, waiting, err)
	}
	dead, err := l.client.dead.List(ctx, s.Queue, s.Number, 1)
	if err == nil && !startsWith(dead, s.Number) {
		return nil
	}
	return l.is(key, dead, err)
}

// is notes where a message is. One of a queue that is gone, or of a topic, is nowhere.
func (l *life) is(key messageKey, found []broker.Message, err error) error {
	if err != nil && broker.ExitCode(err) == broker.ExitUnreachable {
		return err
	}
	if err == nil && found[0].MessageID == key.id {
		l.now[key] = found[0]
	}
	return nil
}

// locateSent looks for what a handler sent and nobody has attempted yet, among the first messages of the target.
func (l *life) locateSent(ctx context.Context, sent broker.SentStep) error {
	if isHandle(sent.To) || slices.ContainsFunc(l.steps, func(s broker.Step) bool { return s.Sender == sent.SpanID }) {
		return nil
	}
	waiting, err := l.client.Peek(ctx, sent.To, 0, pageSize)
	if err != nil && broker.ExitCode(err) == broker.ExitUnreachable {
		return err
	}
	for i := range waiting {
		if sentIn(&waiting[i], sent.SpanID) {
			l.now[messageKey{sent.To, waiting[i].MessageID}] = waiting[i]
		}
	}
	return nil
}

// sentIn reports whether a span sent m.
func sentIn(m *broker.Message, span string) bool {
	return span != "" && strings.Contains(m.Properties[broker.PropertyTraceparent], "-"+span+"-")
}

// isHandle reports whether a message was sent to a conversation, not to a queue of that name.
func isHandle(to string) bool { return len(to) == 36 && strings.Count(to, "-") == 4 }

// search looks through all queues for a message that never failed, or did so long ago.
func (l *life) search(ctx context.Context) error {
	queues, err := l.client.admin.Queues(ctx)
	if err != nil {
		return err
	}
	wanted := func(m *broker.Message) bool {
		return m.MessageID == l.id || len(l.id) == 32 && strings.Contains(m.Properties[broker.PropertyTraceparent], l.id)
	}
	for _, queue := range queues {
		note := func(m *broker.Message) bool { l.now[messageKey{queue, m.MessageID}] = *m; return true }
		err := pages(0, searchedMost, wanted, func(from int64, n int) ([]broker.Message, error) {
			return l.client.Peek(ctx, queue, from, n)
		}, func(m *broker.Message) { note(m) })
		if err == nil {
			err = l.client.many.WalkDead(ctx, queue, broker.DeadLetterWalk{Wanted: wanted, Most: searchedMost}, note)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// searchedMost is how many messages of one queue search finds.
const searchedMost = 100

// startsWith reports whether the first of what was found from seq on has that number.
func startsWith(found []broker.Message, seq int64) bool {
	return len(found) > 0 && found[0].SequenceNumber == seq
}
