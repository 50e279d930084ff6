package admin

import (
	"context"
	"fmt"
	"strings"

	"parley/broker"
	"parley/internal/english"
)

// workflowService precedes the name of a job queue in the service name of its workflows.
const workflowService = "parley/workflow/"

// poisonForecast says what further failures of the message that turned a queue OFF would do. It is "" once that message is gone.
func (a *Admin) poisonForecast(ctx context.Context, q *broker.QueueInfo) (string, error) {
	found, err := a.broker.Peek(ctx, q.Name, q.Disabled.SequenceNumber, 1)
	if err != nil || len(found) == 0 || found[0].SequenceNumber != q.Disabled.SequenceNumber {
		return "", err
	}
	m := &found[0]
	failures, outcome := max(q.MaxDelivery-m.DeliveryCount, 1), "it is dead-lettered"+afterDeadLetter(q, m)
	if q.Poison.On && q.Poison.Rollbacks < failures {
		failures, outcome = q.Poison.Rollbacks, "the queue turns OFF again"
	}
	return fmt.Sprintf("Message %d is still there, and will be delivered again. After %s %s.",
		m.SequenceNumber, english.Plural(failures, "more failure"), outcome), nil
}

func afterDeadLetter(q *broker.QueueInfo, m *broker.Message) string {
	switch {
	case q.Jobs.On() || m.Conversation == "" && m.SessionID == "":
		return ""
	case q.OnDeadLetter == "park":
		return ", and the messages behind it wait until it is resubmitted or purged"
	case m.Conversation == "":
		return ", and its session goes on without it"
	case q.OnDeadLetter == "end", strings.HasPrefix(m.FarService, workflowService):
		return ", and its conversation ends. " + m.FarService + " then receives Error 127"
	}
	return ", and its conversation goes on without it. " + m.FarService + " is not told, unless you end the conversation with an error or set on_dead_letter: end"
}
