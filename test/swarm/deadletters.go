package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/test/swarm/internal/program"
)

const rejectedReason = "Rejected"

// reportFault records a violation that no later event can excuse.
func (w *world) reportFault(q *entity, format string, args ...any) {
	w.history.add(event{verb: sawFault, subject: q.name, begin: time.Now(), detail: fmt.Sprintf(format, args...)})
}

func (h *history) reportedFaults() (problems []string) {
	for _, e := range h.every(sawFault) {
		problems = append(problems, fmt.Sprintf("rule 6: in %q %s", e.subject, e.detail))
	}
	return slices.Compact(problems)
}

// handleDeadLetters resubmits the dead letters of a queue that the plan explains, unless it forwards them, and reports the others. It deletes those
// that cannot be resubmitted only after the faults, because a loss could give their numbers to other messages.
func (w *world) handleDeadLetters(q *entity, faultsEnded bool) {
	paths := []string{q.name + "/$Transfer/$DeadLetterQueue"}
	if info, err := w.broker.Queue(w.ctx, q.name); err == nil && info.ForwardDeadTo == "" {
		paths = append(paths, q.name+"/$DeadLetterQueue")
	}
	for _, path := range paths {
		letters, _ := w.broker.List(w.ctx, path, 0, 1000)
		for i := range letters {
			m := &letters[i]
			if q.is(orderQueue|warehouseQueue) && isLoansLetter(m) {
				_ = w.broker.DeleteMessage(w.ctx, path, m.SequenceNumber) // the next round tries again
				continue
			}
			if q.name == program.Warehouse && w.isWarehousesLetter(m) {
				if !w.clearWarehousesLetter(path, m) {
					break // they must be resubmitted in order
				}
				continue
			}
			if problem := w.explain(q, m); problem != "" {
				w.reportFault(q, "the dead letter %q (%s: %.200s; %.200s) %s", m.MessageID, m.Dead.Reason, m.Dead.Description, m.Dead.LastError, problem)
				continue
			}
			if v, subject := w.hopeless(m); v == "" {
				if err := w.resubmit(path, m); errors.Is(err, broker.ErrQuota) {
					w.makeRoomFor(m)
					break
				}
			} else if faultsEnded {
				_ = w.record(v, func() error { return w.broker.DeleteMessage(w.ctx, path, m.SequenceNumber) }, subject) // the next round tries again
			}
		}
	}
}

// letterBody has fields of a program and of a mark.
type letterBody struct {
	ID, Attempt string
	Action      *program.Action
}

func bodyOf(m *broker.Message) (body letterBody) {
	_ = json.Unmarshal(m.Body, &body) // the checker misses what is neither
	return body
}

func isForJob(m *broker.Message) bool {
	return m.Properties["parley.signal"] != "" || m.Properties["parley.cancel"] != ""
}

// hopeless returns the event that records the deletion of a dead letter that cannot be resubmitted, or "".
func (w *world) hopeless(m *broker.Message) (v verb, subject string) {
	if m.Dead.Reason == model.ReasonNoConversation {
		return discarded, bodyOf(m).Attempt
	}
	isLate := m.Dead.Reason == model.ReasonJobEnded
	if isForJob(m) && !isLate { // its target was full or disabled
		j, err := w.broker.Job(w.ctx, m.Dead.Target, m.MessageID, "")
		isLate = err == nil && isFinal(&j)
	}
	if !isLate {
		return "", ""
	}
	_ = json.Unmarshal(m.Body, &subject) // a cancel has no value
	return lateSignal, subject
}

func (w *world) resubmit(path string, m *broker.Message) error {
	if body := bodyOf(m); !m.Dead.Parks {
		w.history.add(event{verb: reordered, subject: body.ID + body.Attempt, begin: time.Now()})
	}
	return w.record(resubmitted, func() error {
		_, err := w.broker.Resubmit(w.ctx, path, m.SequenceNumber)
		return err
	}, fmt.Sprintf("%q of %s (%s: %.200s)", m.MessageID, path, m.Dead.Reason, m.Dead.LastError+m.Dead.Description))
}

// explain returns what is wrong with a dead letter, or "" if a program, a setting, the operator or a fault accounts for it.
func (w *world) explain(q *entity, m *broker.Message) string {
	action := bodyOf(m).Action
	target := q
	if i := slices.IndexFunc(w.entities, func(e *entity) bool { return e.name == m.Dead.Target || e.name == q.initial["forward_to"] }); i >= 0 {
		target = w.entities[i]
	}
	var isExplained bool
	switch m.Dead.Reason {
	case model.ReasonMaxDeliveryCount:
		return w.explainDeliveryLimit(q, m)
	case rejectedReason, "DestinationGone":
		isExplained = action != nil && action.Reject || q.batches() && w.sharesGroupWithRejected(bodyOf(m).ID)
	case model.ReasonTTLExpired:
		earliest := m.EnqueuedAt.Add(q.timeToLive())
		isExplained = q.expires && (q.initial["expire_whole_sessions"] != nil || !m.Dead.At.Before(earliest))
	case model.ReasonRemoteUnavailable:
		isExplained = q.plugin["max_postponement"] != nil || q.plugin["max_unanswered"] != nil
	case model.ReasonForwardDisabled:
		isExplained = w.operates(target, "disable", "recreate")
	case model.ReasonForwardNotFound:
		isExplained = w.operates(target, "recreate")
	case model.ReasonForwardQuota:
		isExplained = w.hasTinyQuota(target) && (q == target || !w.alwaysWaits(q))
	case model.ReasonJobBeingCancelled:
		isExplained = w.has["cancel"] || w.has["cancel-effects"]
	case model.ReasonJobEnded:
		isExplained = isForJob(m)
	case model.ReasonNoConversation:
		isExplained = w.has["database"] && (len(w.every(lostWrites)) > 0 || w.has["recreate"])
	case model.ReasonReceiptLost: // a commit raced with the deletion of its queue
		isExplained = q.database && w.operates(q, "recreate")
	}
	if !isExplained {
		return "has a reason that nothing in the plan gives"
	}
	_, isSet := q.initial["on_dead_letter"]
	if q.is(messageQueue) && !isSet && m.SessionID != "" && m.Dead.Reason == rejectedReason && !m.Dead.Parks && len(w.every(lostWrites)) == 0 {
		return "does not park its session"
	}
	if m.Dead.At.IsZero() || m.Dead.Source == "" {
		return "lacks its time or source"
	}
	return ""
}

// explainDeliveryLimit counts the attempts. A crash or an expired lock may be among them, also without a fault if the machine is slow.
func (w *world) explainDeliveryLimit(q *entity, m *broker.Message) string {
	least, most := w.deliveryLimits(q)
	byQueue := strings.Contains(m.Dead.Description, "could not be consumed") // otherwise a worker's step has its own count
	last := program.AttemptIn(m.Dead.Description)
	if byQueue {
		last = program.AttemptIn(m.Dead.LastError)
	}
	failedOtherwise := func(a broker.Attempt) bool { return program.AttemptIn(a.Text) == 0 }
	listsAll := q.is(messageQueue|jobQueue) && len(m.Dead.Attempts) < model.MaxAttempts && !slices.ContainsFunc(m.Dead.Attempts, failedOtherwise)
	switch {
	case least == usualDeliveryLimit, byQueue && m.DeliveryCount < least:
		return fmt.Sprintf("has had %d of at least %d attempts", m.DeliveryCount, least)
	case last > 0 && (last < least || last > most && !q.batches()):
		return fmt.Sprintf("came after attempt %d, although the limit is from %d to %d", last, least, most)
	case listsAll && len(m.Dead.Attempts) != m.DeliveryCount:
		return fmt.Sprintf("counts %d attempts, but lists %d", m.DeliveryCount, len(m.Dead.Attempts))
	case byQueue && m.Dead.LastError == "":
		return "lacks its last error"
	}
	return ""
}

// sharesGroupWithRejected reports whether a message's session or dialog has one that asks for a dead letter. A handler dead-letters its whole batch.
func (w *world) sharesGroupWithRejected(id string) bool {
	isIt := func(m message) bool { return m.ID == id }
	rejects := func(m message) bool { return m.Action != nil && m.Action.Reject }
	return slices.ContainsFunc(w.clients, func(c *client) bool {
		return slices.ContainsFunc(c.messages, isIt) && slices.ContainsFunc(c.messages, rejects)
	})
}
