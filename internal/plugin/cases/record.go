package cases

import (
	"fmt"
	"strings"

	"parley/broker"
	"parley/internal/config"
	"parley/internal/model"
)

// Record returns a case that reproduces the last attempt at a dead letter, with its result. state is that of its conversation group or session. If no
// handler ever had the dead letter, the case has no expected result.
func Record(m *broker.Message, state broker.GroupState) *File {
	before := Undead(m)
	c := Case{Name: fmt.Sprintf("%s %d: %s", m.Dead.Source, m.SequenceNumber, m.Dead.Reason)}
	c.Queue, c.Clock, c.Jobs = m.Dead.Source, m.Dead.At.UTC(), config.Switch(before.IsJob())
	if len(state) > 0 {
		c.State, c.StateBase64 = textsOf(state)
	}
	step := Step{Messages: []Message{messageOf(&before)}}
	if n := len(m.Dead.Attempts); n > 0 {
		last := m.Dead.Attempts[n-1]
		c.Clock = last.At.UTC()
		step.Want = &Want{Outcome: RolledBack, LastError: start(m.Dead.LastError)}
		if last.Outcome == model.ReasonRemoteUnavailable && model.Postponements(m) > 0 {
			step.Want.Outcome = Postponed
		}
		if text, isRetried := strings.CutPrefix(m.Dead.LastError, model.ReasonRetried+": "); isRetried {
			step.Want = &Want{Effects: []Effect{{Effect: functions[model.EffectRetry], Message: new(0), Description: start(text)}}}
		}
		if last.Outcome == model.OutcomeDeadLettered {
			step.Want = &Want{Outcome: DeadLettered, Reason: start(m.Dead.Reason), Description: start(m.Dead.Description)}
		}
	}
	c.Steps = []Step{step}
	return &File{Cases: []Case{c}}
}

// start returns the first line of text, with a wildcard if more follows: a trap's stack trace changes with each version of a plugin.
func start(text string) string {
	line, _, more := strings.Cut(text, "\n")
	if cut, _, marked := strings.Cut(line, "… (truncated, "); marked {
		line, more = cut, true
	}
	if more {
		line += "…"
	}
	return line
}

// Undead returns a dead letter as its last attempt saw it: a live message, with one failure fewer if that attempt failed.
func Undead(m *broker.Message) broker.Message {
	b := *m
	b.Status, b.LastError, b.Dead = broker.StatusLocked, "", nil
	if n := len(m.Dead.Attempts); n > 0 && m.Dead.Attempts[n-1].Outcome != model.OutcomeDeadLettered {
		b.DeliveryCount, b.PoisonCount = max(b.DeliveryCount-1, 0), max(b.PoisonCount-1, 0)
	}
	return b
}

// messageOf converts m to the case file format.
func messageOf(m *broker.Message) Message {
	out := Message{
		SequenceNumber: int(m.SequenceNumber), ConversationHandle: m.Conversation, ConversationGroupID: m.Group, Service: m.Service, FarService: m.FarService,
		Contract: m.Contract, Priority: m.Priority, EnqueuedTime: m.EnqueuedAt.UTC(), DeliveryCount: m.DeliveryCount, RollbackCount: m.PoisonCount,
		ExpiresAt: m.ExpiresAt.UTC(),
	}
	if m.Conversation != "" {
		out.MessageSequenceNumber = new(int(m.MessageSeq))
	}
	if m.Validation != "N" {
		out.Validation = m.Validation
	}
	if m.Priority == defaultPriority {
		out.Priority = 0
	}
	out.MessageID, out.SessionID, out.MessageType = m.MessageID, m.SessionID, typeSaid(m.Type)
	out.setBody(m.Body)
	out.setProperties(m.Properties, m.PropertyTypes, m.StandardProperties)
	return out
}
