package convert

import (
	"cmp"

	"parley/api"
	"parley/broker"
)

// Endpoint converts e.
func Endpoint(e *broker.Endpoint) api.Endpoint {
	j := api.Endpoint{
		ConversationHandle: e.Handle, ConversationID: e.ConversationID, ConversationGroupID: e.Group, State: string(e.State),
		StateDescription: e.State.Description(), Queue: e.Queue, ServiceName: e.Service, FarServiceName: e.FarService,
		FarHandle: e.FarHandle, Contract: e.Contract, IsInitiator: e.Initiator, Priority: e.Priority,
		CreatedTime: api.Time(e.CreatedAt), ExpiresAt: api.Time(e.ExpiresAt), ClosedTime: api.Time(e.ClosedAt),
		TimerDue: api.Time(e.TimerDue), TimerCron: e.TimerCron,
		Waiting: e.Waiting, InTransmission: e.InTransmission, Skipped: e.Skipped, UnansweredSince: api.Time(e.UnansweredSince),
	}
	if !e.Ended() {
		j.NextSend, j.NextReceive = &e.NextSend, &e.NextReceive
	}
	return j
}

// Timer returns the timer of e.
func Timer(e *broker.Endpoint) api.Timer {
	return api.Timer{ConversationHandle: e.Handle, TimerDue: api.Time(e.TimerDue), TimerCron: e.TimerCron}
}

// Dialog converts a conversation. The requested side comes first in sides.
func Dialog(sides []broker.DialogSide) api.Dialog {
	j := api.Dialog{DialogSide: newDialogSide(&sides[0]), Sides: sides}
	if near := &sides[0]; near.JobID != "" {
		j.Job = &api.JobRef{Queue: near.JobQueue, ID: near.JobID, UID: near.JobUID}
	}
	if len(sides) > 1 {
		j.FarSide = new(newDialogSide(&sides[1]))
	}
	for i := range sides {
		for _, list := range [][]broker.Message{sides[i].Messages, sides[i].Transit} {
			for k := range list {
				noteWorst(&j, &list[k])
			}
		}
	}
	for i := range sides {
		j.TraceID = cmp.Or(j.TraceID, sides[i].TraceID)
	}
	return j
}

// noteWorst records m's error and trace if it has failed more often than earlier messages.
func noteWorst(j *api.Dialog, m *broker.Message) {
	if j.TraceID == "" || m.DeliveryCount > j.Attempts {
		j.TraceID = TraceID(m)
	}
	if m.LastError != "" && (j.LastError == "" || m.DeliveryCount > j.Attempts) {
		j.LastError = m.LastError
	}
	j.Attempts = max(j.Attempts, m.DeliveryCount)
}

func newDialogSide(s *broker.DialogSide) api.DialogSide {
	return api.DialogSide{
		Endpoint: Endpoint(&s.Endpoint), QueueStatus: string(s.QueueStatus), ParkedBy: append([]int64{}, s.ParkedBy...), GroupState: State(s.GroupState),
		Messages:     All(s.Messages, newWaitingMessage),
		Transmission: api.Transmission{Waiting: s.InTransmission, Status: s.TransmitStatus, NextTry: api.Time(s.NextTry), Messages: All(s.Transit, newWaitingMessage)},
	}
}

// newWaitingMessage converts m, without its body.
func newWaitingMessage(m *broker.Message) api.WaitingMessage {
	return api.WaitingMessage{
		SequenceNumber: m.SequenceNumber, MessageSequenceNumber: m.MessageSeq, MessageID: m.MessageID, MessageType: m.Type, Status: string(m.Status),
		EnqueuedTime: api.Time(m.EnqueuedAt), DeliveryCount: m.DeliveryCount, RollbackCount: m.PoisonCount,
		LastError: m.LastError, TraceID: TraceID(m),
	}
}
