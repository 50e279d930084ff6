package admin

import (
	"cmp"
	"fmt"
	"strings"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
)

// This file has the words of a trace's rows.

func unlessDefault(messageType string) string {
	if messageType == broker.TypeDefault {
		return ""
	}
	return messageType
}

// typeName shortens the types of system messages, and gives an Error its code. It is "" for DEFAULT.
func typeName(messageType string, errorCode int) string {
	switch {
	case errorCode != 0:
		return fmt.Sprint("Error ", errorCode)
	case messageType == broker.TypeError, messageType == broker.TypeEndDialog, messageType == broker.TypeDialogTimer:
		return messageType[strings.LastIndexByte(messageType, '/')+1:]
	}
	return unlessDefault(messageType)
}

func messageSummary(row *api.TraceStep) string {
	name := typeName(row.MessageType, row.ErrorCode)
	switch isNamedByHandle := row.ConversationHandle != "" && strings.HasPrefix(row.ID, row.ConversationHandle+"/"); {
	case isNamedByHandle:
		return strings.TrimSpace("dialog message "+name) + " on " + row.Queue
	case name != "":
		return fmt.Sprintf("message %s (%s) on %s", row.ID, name, row.Queue)
	}
	return fmt.Sprintf("message %s on %s", row.ID, row.Queue)
}

// attemptSummary numbers the attempts of a workflow's step. The delivery that follows the last of them has the next number, but is no attempt at that step.
func attemptSummary(s, previous *broker.Step) string {
	if len(s.Batch) > 0 {
		return fmt.Sprintf("attempt %d, in a batch of %d", s.Attempt, 1+len(s.Batch))
	}
	if s.WorkflowStep == "" {
		return strings.TrimPrefix(fmt.Sprint(typeName(s.MessageType, s.ErrorCode), ", attempt ", s.Attempt), ", ")
	}
	movesOn := s.Outcome == "committed" && previous != nil && !strings.HasPrefix(s.WorkflowStep, previous.WorkflowStep)
	if s.Attempt == 1 || movesOn {
		return s.WorkflowStep
	}
	return fmt.Sprint(s.WorkflowStep, ", attempt ", s.Attempt)
}

func effectSummary(sent broker.SentStep) string {
	to, name := cmp.Or(sent.Service, sent.To), typeName(sent.MessageType, sent.ErrorCode)
	if sent.Service != "" && sent.Kind != "" {
		to = "the dialog with " + sent.Service
	}
	switch {
	case sent.Kind == model.StepTimer:
		return "set the timer of " + to
	case sent.Kind == model.StepEnd && sent.ErrorCode != 0:
		return "sent " + name + ", which ends " + to
	case sent.Kind == model.StepEnd:
		return "ended " + to
	}
	return strings.TrimSpace("sent "+name) + " to " + to
}
