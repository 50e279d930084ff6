package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/test/swarm/internal/program"
)

// With the feature turns, busy sessions occupy every reader of a queue, and quiet ones wait behind their backlogs. The check counts the messages that
// pass a quiet one. Each queue has a single consumer, so that the order does not depend on the speed of another.
const (
	handledTurns  = "swarm-turns"
	receivedTurns = "swarm-turns-received" // by lock tokens
	turnMarks     = "swarm-turns-marks"

	quietPrefix   = "quiet-"
	quietSessions = 3

	unitsPerTurn = 64 // of a handler, by docs/concepts/sessions.md; a worker's turn is one receive
	busyMessages = 3 * unitsPerTurn
)

func (p *plan) addTurnQueues() {
	if p.has["turns"] {
		p.addNamed(handledTurns, messageQueue).plugin["max_queue_readers"] = 1
		p.addNamed(receivedTurns, sink)
		p.addNamed(turnMarks, sink)
	}
}

// checkTurns follows a run that has settled.
func (w *world) checkTurns() []string {
	if !w.has["turns"] {
		return nil
	}
	d := newDice(w.seed, "turns")
	handled := w.sendSessions(d, handledTurns, d.between(1, 2))
	readers := d.between(1, 3)
	w.sendSessions(d, receivedTurns, readers)
	return slices.Concat(turnProblems(receivedTurns, 1, w.receiveInRounds(readers)), turnProblems(handledTurns, unitsPerTurn, w.awaitTurnMarks(handled)))
}

// sendSessions stores all messages with one call, those of the quiet sessions last, and returns their number.
func (w *world) sendSessions(d dice, queue string, busy int) int {
	var sessions []string
	for i := range busy * busyMessages {
		sessions = append(sessions, fmt.Sprint("busy-", i%busy))
	}
	if d.chance(50) {
		slices.Sort(sessions)
	}
	for i := range quietSessions {
		sessions = append(sessions, fmt.Sprint(quietPrefix, i))
	}
	action := &program.Action{Sends: []string{turnMarks}, Millis: pick(d, 0, 5, 5)}
	var all []broker.Outgoing
	for _, id := range sessions {
		all = append(all, broker.Outgoing{SessionID: id, Body: program.Encode(program.Program{ID: id, Action: action})})
	}
	w.insist("send the busy and quiet sessions", func() error {
		_, err := w.broker.SendWith(w.ctx, queue, broker.SendOptions{IdempotencyKey: "turns", IdempotencyWindow: w.keyWindow}, all...)
		return err
	})
	if d.chance(70) { // the search for a session files all unread messages, so that no place for new arrivals helps the quiet ones
		_, _ = w.broker.Receive(w.ctx, queue, model.ReceiveOptions{Max: 1, Top: 1, Session: "absent"})
	}
	return len(all)
}

// receiveInRounds acts as a worker until each quiet session is served, and returns its deliveries. The rest is purged with the sinks.
func (w *world) receiveInRounds(readers int) (served []program.Mark) {
	for quiet := map[string]bool{}; len(quiet) < quietSessions; {
		w.insist("receive from the busy and quiet sessions", func() error {
			round, err := w.broker.Receive(w.ctx, receivedTurns, model.ReceiveOptions{Max: readers, Top: 1, Wait: time.Second})
			if len(round) == 0 {
				return cmp.Or(err, fmt.Errorf("%q delivers nothing", receivedTurns))
			}
			for _, d := range round {
				m := &d.Unit.Messages[0]
				served = append(served, program.Mark{Session: m.SessionID, Failures: m.DeliveryCount})
				if strings.HasPrefix(m.SessionID, quietPrefix) {
					quiet[m.SessionID] = true
				}
				w.insist("complete a message", func() error {
					_, err := w.broker.Settle(w.ctx, receivedTurns, d.Token, model.Settlement{Verdict: model.VerdictCommit})
					if model.Unanswered(err) {
						return err
					}
					return nil // any other failure has freed the message
				})
			}
			return nil
		})
	}
	return served
}

// awaitTurnMarks returns the handler's commits in their order.
func (w *world) awaitTurnMarks(count int) []program.Mark {
	w.insist("wait for the busy and quiet sessions", func() error {
		info, err := w.broker.Queue(w.ctx, turnMarks)
		if err == nil && info.Counts.Ready != int64(count) {
			err = fmt.Errorf("%d of %d messages have committed", info.Counts.Ready, count)
		}
		return err
	})
	return w.mustCollect().marks[turnMarks]
}

// turnProblems checks that each quiet session had its first delivery within two turns of each busy one.
func turnProblems(queue string, perTurn int, served []program.Mark) []string {
	passed, most := map[string]int{}, 0
	for _, mark := range served {
		switch {
		case !strings.HasPrefix(mark.Session, quietPrefix):
			passed[mark.Session]++
			most = max(most, passed[mark.Session])
		case mark.Failures == 0 && most > 2*perTurn:
			return []string{fmt.Sprintf("rule 7: in %q the session %s waited for %v messages, and two turns have at most %d", queue, mark.Session, passed, 2*perTurn)}
		}
	}
	return nil
}
