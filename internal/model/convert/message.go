package convert

import (
	"cmp"
	"encoding/base64"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
)

// newAttempts converts a message's attempt history.
func newAttempts(all []broker.Attempt) []api.Attempt {
	var out []api.Attempt
	for _, a := range all {
		out = append(out, api.Attempt{Time: api.Time(a.At), Host: a.Host, Outcome: a.Outcome, Text: a.Text, Digest: a.Digest, TraceID: a.TraceID})
	}
	return out
}

// rawFields pairs the names and values of the raw fields.
func rawFields(raw [][]byte) []api.RawField {
	var out []api.RawField
	for i := 1; i < len(raw); i += 2 {
		out = append(out, api.RawField{Name: raw[i-1], Value: raw[i]})
	}
	return out
}

// Message converts m. The body is always present as base64, and also as text if it is valid UTF-8.
func Message(m *broker.Message) api.Message {
	j := api.Message{
		SequenceNumber: m.SequenceNumber, MessageID: m.MessageID, SessionID: m.SessionID, MessageType: m.Type,
		ConversationHandle: m.Conversation, ConversationGroupID: m.Group, MessageSequenceNumber: m.MessageSeq,
		ServiceName: m.Service, FarServiceName: m.FarService, Contract: m.Contract, Validation: m.Validation,
		Priority: m.Priority, Status: string(m.Status), EnqueuedTime: api.Time(m.EnqueuedAt), ExpiresAt: api.Time(m.ExpiresAt),
		ScheduledTime: dueTime(m), DeliveryCount: m.DeliveryCount, RollbackCount: m.PoisonCount, LastError: m.LastError,
		StandardProperties: api.StandardProperties(m.StandardProperties), BodyBase64: base64.StdEncoding.EncodeToString(m.Body),
		Parked: m.Parked, AttemptHistory: newAttempts(m.Attempts), Stored: m,
	}
	addProperties(&j, m)
	if m.Holder != nil {
		j.HeldBy = new(newHolder(m.Holder))
	}
	if utf8.Valid(m.Body) {
		j.Body = new(string(m.Body))
	}
	if d := m.Dead; d != nil {
		j.AttemptHistory = newAttempts(d.Attempts)
		j.DeadLetter, j.LastError = &api.DeadLetter{
			Reason: d.Reason, Description: d.Description, Source: d.Source, Target: d.Target, DeadLetteredTime: api.Time(d.At), RawFields: rawFields(d.Raw),
			Parks: d.Parks,
		}, d.LastError
		if d.TTL > 0 {
			j.TimeToLive = d.TTL.String()
		}
	}
	return j
}

// TraceID returns the trace id in m's traceparent property, or "".
func TraceID(m *broker.Message) string {
	if parts := strings.Split(m.Properties["traceparent"], "-"); len(parts) >= 4 && len(parts[1]) == 32 {
		return parts[1]
	}
	return ""
}

func newHolder(h *broker.Holder) api.Holder {
	return api.Holder{Name: h.Name, Kind: HolderKind(h), Messages: h.Messages, Since: api.Time(h.Since), Until: api.Time(h.Until)}
}

// HolderKind returns "host" for a host, and "client" for a receiver with lock tokens.
func HolderKind(h *broker.Holder) string {
	if h.Host {
		return "host"
	}
	return "client"
}

// addProperties copies user and system properties to j.
func addProperties(j *api.Message, m *broker.Message) {
	j.Properties, j.PropertiesBase64, j.PropertyTypes = map[string]any{}, map[string][]byte{}, map[string]string{}
	for k, text := range m.Properties {
		if t := m.PropertyTypes[k]; t != broker.PropertyText {
			j.PropertyTypes[k] = t.String()
		}
		if v, ok := m.PropertyJSON(k); ok {
			j.Properties[k] = v
		} else {
			j.PropertiesBase64[k] = []byte(text)
		}
	}
}

func dueTime(m *broker.Message) api.Time {
	if m.WaitsWithoutDeadline() {
		return api.Time{}
	}
	return api.Time(m.ScheduledAt)
}

// MessagePage builds a page of size messages, or of api.DefaultPageSize for 0. It asks each for one more, which only marks where the next page starts.
func MessagePage(size int, each func(most int, yield func(api.Message) bool) (api.Skipped, error)) (api.MessagePage, error) {
	if size < 0 {
		return api.MessagePage{}, broker.ErrInvalid.With("max must be at least 1, got %d", size)
	}
	size = cmp.Or(size, api.DefaultPageSize)
	messages := []api.Message{}
	skipped, err := each(size+1, func(m api.Message) bool {
		messages = append(messages, m)
		return true
	})
	if len(messages) > size {
		return api.MessagePage{Messages: messages[:size], Next: messages[size].SequenceNumber, Skipped: skipped}, err
	}
	return api.MessagePage{Messages: messages, Skipped: skipped}, err
}

var outcomes = map[model.Consequence]string{
	model.Committed: "completed", model.RolledBack: "abandoned", model.DeadLettered: "dead_lettered", model.QueueTurned: "queue_disabled",
	model.Released: "released", model.Refused: "refused", model.Postponed: "postponed", model.Deferred: "deferred",
}

// Outcome names the result of a settlement.
func Outcome(c model.Consequence) string { return cmp.Or(outcomes[c], "lost") }

// Receipt converts r.
func Receipt(r model.Receipt) api.Receipt {
	return api.Receipt{SequenceNumber: r.SequenceNumber, MessageID: r.MessageID, Duplicate: r.Duplicate, Unrouted: r.Unrouted}
}

// IsDeadLetterPath reports whether path names a dead-letter queue or a transfer dead-letter queue.
func IsDeadLetterPath(path string) bool { return broker.ParsePath(path).Sub != broker.SubNone }

// DeadLetterPath returns the dead-letter queue of an entity. The path of a sub-queue is returned unchanged.
func DeadLetterPath(path string) string {
	p := broker.ParsePath(path)
	if p.Sub == broker.SubNone {
		p.Sub = broker.SubDeadLetter
	}
	return p.String()
}

// State converts the state of a session or a conversation group, and sorts it by key.
func State(state broker.GroupState) []api.SessionState {
	values := make([]api.SessionState, len(state))
	for i, key := range slices.Sorted(maps.Keys(state)) {
		values[i] = api.SessionState{Key: key, ValueBase64: state[key]}
		if text := string(state[key]); utf8.ValidString(text) {
			values[i].Value = &text
		}
	}
	return values
}

// DeadLetterError returns the text that best explains a dead letter: its description if somebody chose to dead-letter it, else its last error.
func DeadLetterError(d *broker.DeadLetter) string {
	if n := len(d.Attempts); n > 0 && d.Attempts[n-1].Outcome == model.OutcomeDeadLettered || d.Reason == model.ReasonEdited {
		return d.Description
	}
	return cmp.Or(d.LastError, d.Description)
}

// Resubmitted is the result for dead letter seq.
func Resubmitted(seq int64, r model.Receipt, err error) api.Resubmitted {
	result := api.Resubmitted{SequenceNumber: r.SequenceNumber, MessageID: r.MessageID, DeadLetter: seq, Err: err}
	if err != nil {
		result.Error = new(Error(err))
	}
	return result
}

// DeadLetterCounts returns how many dead letters q has, by the paths of its dead-letter queue and its transfer dead-letter queue.
func DeadLetterCounts(q *broker.QueueInfo) map[string]int64 {
	return map[string]int64{broker.FormatDeadLetterPath(q.Name): q.Counts.DeadLetter, broker.FormatTransferDeadLetterPath(q.Name): q.Counts.TransferDeadLetter}
}
