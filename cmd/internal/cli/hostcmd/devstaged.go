package hostcmd

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// stagedTexts says what a handler asked for, in its order; what it asked for several times in a row stands there once.
func stagedTexts(s *model.Settlement) []string {
	var all []string
	last, times := "", 0
	for i := range s.Effects {
		text := stagedText(s.Unit, &s.Effects[i])
		if text == last {
			times++
			all[len(all)-1] = fmt.Sprintf("%s (%d times)", text, times)
			continue
		}
		all, last, times = append(all, text), text, 1
	}
	return all
}

// stagedText is one effect in words.
func stagedText(u *model.Unit, e *model.Effect) string {
	switch e.Kind {
	case model.EffectSend:
		if e.To != "" {
			return "sent " + cmp.Or(e.Message.Type, broker.TypeDefault) + " to " + e.To
		}
		return "answered with " + e.Message.Type
	case model.EffectBegin:
		return "began a dialog with " + e.To
	case model.EffectEnd:
		if e.Code > 0 {
			return fmt.Sprintf("ended the dialog with error %d: %s", e.Code, e.Text)
		}
		return "ended the dialog"
	case model.EffectSendTo:
		return "sent to " + e.Queue
	case model.EffectTimer:
		if e.Cron != "" {
			return "set a timer for " + e.Cron
		}
		return "set a timer for " + e.After.Round(time.Millisecond).String()
	case model.EffectCancelTimer:
		return "cancelled the timer"
	case model.EffectMove:
		return "moved the dialog to group " + e.Group
	case model.EffectPutState:
		return "state " + e.Key + " set"
	case model.EffectDeleteState:
		return "state " + e.Key + " deleted"
	case model.EffectJobResult:
		return fmt.Sprintf("result of %d bytes", len(e.Value))
	case model.EffectJournal:
		if e.Journal.Outcome != "" {
			return "the workflow has ended as " + string(e.Journal.Outcome)
		}
		return "next: " + cmp.Or(e.Journal.WaitsFor, "the workflow goes on")
	case model.EffectChild:
		return "asked a child on " + e.Queue + " to " + strings.Replace(e.Text, model.ChildWait, model.ChildStart, 1)
	case model.EffectSignal:
		return fmt.Sprintf("sent signal %q to job %s of %s", e.Text, e.Message.MessageID, e.Queue)
	case model.EffectCancelJob:
		return "cancelled job " + e.Message.MessageID + " of " + e.Queue
	case model.EffectCommandEnd:
		return "ended a dialog of " + e.Queue
	case model.EffectCommandEnable:
		return "turned queue " + e.Queue + " on"
	case model.EffectDeadLetter:
		return fmt.Sprintf("message %d dead-lettered: %s: %s", u.Messages[e.Index].SequenceNumber, e.Reason, e.Text)
	case model.EffectRetry:
		return fmt.Sprintf("message %d failed alone: %s", u.Messages[e.Index].SequenceNumber, e.RetryText())
	case model.EffectDefer:
		return fmt.Sprintf("message %d deferred", u.Messages[e.Index].SequenceNumber)
	}
	return "asked for something"
}
