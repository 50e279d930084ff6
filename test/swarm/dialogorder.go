package main

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// drawDialogEvents gives some dialogs a timer on the client's side, and some an Error from the far side. Nobody receives from the clients' queue
// during the run, so both wait there with the replies.
func (p *plan) drawDialogEvents() {
	for _, c := range p.clients {
		if c.style != dialog || p.operates(c.queue, "recreate") { // which ends dialogs by itself
			continue
		}
		if d := newDice(p.seed, "timer "+c.name); p.has["dialog-timers"] && d.chance(70) {
			c.timer = d.between(1, 600)
		}
		c.endsWithError = p.has["dialog-errors"] && newDice(p.seed, "error "+c.name).chance(60)
	}
}

func (w *world) setTimer(c *client) {
	if w.has["token-timers"] && w.setTimerUnderLock(c) {
		return
	}
	call := func() error { return w.broker.Timer(w.ctx, w.dialogs[c].Handle, millis(c.timer), "", "", time.Second) }
	_ = w.record(setTimer, call, c.name) // the history has the answer
}

// setTimerUnderLock holds a reply meanwhile, and reports whether one came. It then releases the reply, which must not take the timer back.
func (w *world) setTimerUnderLock(c *client) (hadReply bool) {
	handle := w.dialogs[c].Handle
	held, _ := w.broker.Receive(w.ctx, w.home.name, model.ReceiveOptions{Max: 1, Top: 1, Wait: 2 * time.Second, Lock: lease, Conversation: handle})
	if len(held) == 0 {
		return false
	}
	set := func() error { return w.broker.TimerUnderLock(w.ctx, held[0].Token, handle, millis(c.timer), "", "") }
	err := w.record(setTimer, set, c.name)
	isCalm := len(w.faults) == 0 && !w.has["move"] // a loss can take the lock away, or bring it back
	if isCalm && isAny(err, []error{broker.ErrLockLost, broker.ErrGroupLocked}) && time.Until(held[0].LockedUntil) > roundingMicros*time.Microsecond {
		w.reportFault(w.home, "the lock holder could not set the timer of %q: %v", c.name, err)
	}
	result, err := w.broker.Settle(w.ctx, w.home.name, held[0].Token, model.Settlement{Verdict: model.VerdictRelease})
	if isReleased := err == nil && result.Err == nil; isCalm && isReleased && set() == nil {
		w.reportFault(w.home, "a settled lock token set the timer of %q", c.name)
	}
	return true
}

// checkDialogs follows a run that has settled, and consumes the replies. It receives only when all messages wait, so their order does not
// depend on when they came.
func (w *world) checkDialogs() (problems []string) {
	clients := slices.DeleteFunc(slices.Clone(w.clients), func(c *client) bool { return c.timer == 0 && !c.endsWithError })
	if len(clients) == 0 {
		return nil
	}
	hasError := map[*client]bool{}
	for _, c := range clients {
		side := w.awaitSide(c, "its timer to fire", func(side broker.Endpoint) bool { return side.TimerDue.IsZero() })
		if hasError[c] = c.endsWithError && w.failFarSide(c, side.ConversationID); hasError[c] {
			w.awaitSide(c, "its Error", func(side broker.Endpoint) bool { return side.State == broker.StateError })
		}
	}
	byHandle := w.receiveReplies()
	for _, c := range clients {
		delivered := byHandle[w.dialogs[c].Handle]
		if problem := cmp.Or(w.timerProblem(c, delivered), dialogOrderProblem(delivered, hasError[c])); problem != "" {
			problems = append(problems, fmt.Sprintf("rule 1: the dialog %q %s", c.name, problem))
		}
	}
	return problems
}

// awaitSide waits until the client's side of its dialog meets a condition, and returns it.
func (w *world) awaitSide(c *client, what string, condition func(broker.Endpoint) bool) (side broker.Endpoint) {
	w.insist(fmt.Sprintf("the dialog %q waits for %s", c.name, what), func() (err error) {
		if side, err = w.broker.Endpoint(w.ctx, w.dialogs[c].Handle); err == nil && !condition(side) {
			err = fmt.Errorf("it is %+v", side)
		}
		return err
	})
	return side
}

// failFarSide ends the far side with an error, and reports whether there was one. It appears only with the first message.
func (w *world) failFarSide(c *client, conversationID string) (hasEnded bool) {
	var handle string
	w.insist("find the far side of a dialog", func() error {
		return w.broker.Endpoints(w.ctx, c.queue.name, "", func(far broker.Endpoint) bool {
			if far.ConversationID == conversationID && !far.Ended() {
				handle = far.Handle
			}
			return handle == ""
		})
	})
	if handle == "" {
		return false
	}
	w.insist("end a dialog with an error", func() error {
		if far, err := w.broker.Endpoint(w.ctx, handle); err != nil || far.Ended() { // by a call that got no answer
			return err
		}
		return w.broker.End(w.ctx, handle, model.Ending{Code: 1, Text: "on purpose"}, time.Second)
	})
	return true
}

// receiveReplies empties the clients' queue as a reader does, and returns the messages of each conversation in the order of their first delivery.
// It takes one of each at a time, because Parley sorts those of one call again.
func (w *world) receiveReplies() map[string][]broker.Message {
	byHandle, seen := map[string][]broker.Message{}, map[int64]bool{}
	for isEmpty := false; !isEmpty; {
		w.insist("receive the replies", func() error {
			info, err := w.broker.Queue(w.ctx, w.home.name)
			if isEmpty = err == nil && info.Counts == (broker.Counts{}); isEmpty || err != nil {
				return err
			}
			deliveries, err := w.broker.Receive(w.ctx, w.home.name, model.ReceiveOptions{Max: len(w.dialogs), Top: 1, Wait: time.Second})
			if len(deliveries) == 0 {
				return cmp.Or(err, fmt.Errorf("%q has %+v, but delivers nothing", w.home.name, info.Counts))
			}
			for _, d := range deliveries {
				if m := d.Unit.Messages[0]; !seen[m.SequenceNumber] {
					seen[m.SequenceNumber], byHandle[m.Conversation] = true, append(byHandle[m.Conversation], m)
				}
				_, _ = w.broker.Settle(w.ctx, w.home.name, d.Token, model.Settlement{Verdict: model.VerdictCommit}) // or else it comes again
			}
			return nil
		})
	}
	return byHandle
}

func ofKind(messages []broker.Message, k broker.Kind) []broker.Message {
	return slices.DeleteFunc(slices.Clone(messages), func(m broker.Message) bool { return m.Kind != k })
}

// timerProblem checks that a timer fired once, and not early.
func (h *history) timerProblem(c *client, delivered []broker.Message) string {
	set, call := h.happened(setTimer, c.name)
	fired := ofKind(delivered, broker.KindDialogTimer)
	due := call.begin.Add(millis(c.timer))
	switch {
	case len(fired) > 1, len(fired) == 1 && c.timer == 0:
		return fmt.Sprintf("has %d timer messages, which is more than its client set", len(fired))
	case len(fired) == 0 && set != never && !h.excused(h.doubtOf(&call), c.name):
		return fmt.Sprintf("lacks the message of its timer, which was set at %s", clock(call.end))
	case len(fired) == 1 && fired[0].EnqueuedAt.UnixMicro()+roundingMicros < due.UnixMicro():
		return fmt.Sprintf("has a timer that fired at %s, before %s", clock(fired[0].EnqueuedAt), clock(due))
	}
	return ""
}

// dialogOrderProblem checks G6 for messages that all waited before the first was delivered.
func dialogOrderProblem(delivered []broker.Message, hasError bool) string {
	if errs := len(ofKind(delivered, broker.KindError)); hasError && errs != 1 {
		return fmt.Sprintf("was ended with an error, and has %d Errors", errs)
	}
	urgency := map[broker.Kind]int{broker.KindDialogTimer: 2, broker.KindError: 1}
	for i := 1; i < len(delivered); i++ {
		before, next := &delivered[i-1], &delivered[i]
		if cmp.Or(cmp.Compare(urgency[next.Kind], urgency[before.Kind]), cmp.Compare(before.MessageSeq, next.MessageSeq)) > 0 {
			return fmt.Sprintf("delivered its message %d (%s) before %d (%s)", before.MessageSeq, before.Type, next.MessageSeq, next.Type)
		}
	}
	return ""
}
