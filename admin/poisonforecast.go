package admin

import (
	"context"
	"fmt"

	"parley/broker"
	"parley/internal/diagnose/jobview"
	"parley/internal/model"
	"parley/internal/model/convert"
	"parley/internal/text/english"
)

// poisonMessage returns the message that turned a queue OFF, or nil once that is gone.
func (a *Admin) poisonMessage(ctx context.Context, q *broker.QueueInfo) (*broker.Message, error) {
	found, err := a.broker.Peek(ctx, q.Name, q.Disabled.SequenceNumber, 1)
	if err != nil || len(found) == 0 || found[0].SequenceNumber != q.Disabled.SequenceNumber {
		return nil, err
	}
	return &found[0], nil
}

// poisonRepair says what to do before the queue is enabled. m is its poison message, or nil if that is not known.
func poisonRepair(q *broker.QueueInfo, m *broker.Message) string {
	switch {
	case m == nil || m.Conversation == "":
		return "fix the handler or remove the message"
	case !jobview.IsWorkflowService(m.FarService):
		return "fix the handler or end its conversation with " + english.Command("dialog end %s --error 127 --description TEXT", m.Conversation)
	case m.Kind == broker.KindError:
		return "fix the handler, since the service does not compensate without this Error"
	}
	repair := "fix the handler, or have the service compensate and the workflow undone with " + english.Command("message dead-letter %s %s", q.Name, m.SequenceNumber)
	if q.OnDeadLetter == "park" {
		repair += " and, " + asManager + english.Command("message delete %s %s", convert.DeadLetterPath(q.Name), m.SequenceNumber)
	}
	return repair
}

// poisonForecast says what further failures of the message that turned a queue OFF would do. It is "" once that message is gone.
func (a *Admin) poisonForecast(ctx context.Context, q *broker.QueueInfo) (string, error) {
	m, err := a.poisonMessage(ctx, q)
	if m == nil {
		return "", err
	}
	failures, outcome := max(q.MaxDelivery-m.DeliveryCount, 1), "it is dead-lettered"+afterDeadLetter(q, m)
	if q.Poison.On && q.Poison.Rollbacks < failures {
		failures, outcome = q.Poison.Rollbacks, "the queue turns OFF again"
	}
	return fmt.Sprintf("Message %d is still there, and will be delivered again. After %s %s.",
		m.SequenceNumber, english.Plural(failures, "more failure"), outcome), nil
}

func parksByDefault(m *broker.Message) bool {
	return m.Conversation == "" || m.Kind == broker.KindApp && !jobview.IsWorkflowService(m.FarService) && m.Properties[model.PropertyCall] == ""
}

func afterDeadLetter(q *broker.QueueInfo, m *broker.Message) string {
	switch {
	case q.Jobs.On() || m.Conversation == "" && m.SessionID == "":
		return ""
	case q.OnDeadLetter == "park", q.AfterDeadLetter() == "park" && parksByDefault(m):
		return ", and the messages behind it wait until it is resubmitted or purged"
	case m.Conversation == "":
		return ", and its session goes on without it"
	case m.Kind == broker.KindError && jobview.IsWorkflowService(m.FarService):
		return ", and its conversation ends. It is the Error on which the service compensates, so the service will not compensate"
	case m.Kind == broker.KindEndDialog && jobview.IsWorkflowService(m.FarService):
		return ", and its conversation ends"
	case q.OnDeadLetter == "end", jobview.IsWorkflowService(m.FarService):
		return ", and its conversation ends. " + m.FarService + " then receives Error 127"
	}
	return ", and its conversation goes on without it. " + m.FarService + " is not told, unless you end the conversation with an error or set on_dead_letter: end"
}
