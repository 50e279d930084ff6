package workflow

import (
	"context"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/workflow/journal"
	"parley/sdk/abi"
)

// Between two steps in a row, a job is usually just as this host's last checkpoint left it. So the Dispatcher does not read it for such a reply,
// and the next checkpoint verifies the prediction. A wrong one changes nothing, but the whole journal must then be read again.
const (
	maxPredictedWeight = 128 << 10 // of a journal
	cachedLockBytes    = 16 << 20
	predictionMemory   = 2 << 10 // beside its message
)

// prediction is what Locked would return for a token if nothing has happened to its job.
type prediction struct {
	model.Delivery
	queue, stamp string
}

// predictHead returns the journal's head after the checkpoint c, or nil unless one more step would just be checkpointed too.
func (t *taskRound) predictHead(c *model.JournalCommit) *broker.JournalHead {
	j := t.journal
	isUndisturbed := !t.head.HasMail && t.head.Cancel == broker.NotCancelled && !t.isPaused() && len(j.Failures) == 0
	keepsLock := t.ending == nil && !t.isPaced() && !t.hasOldCounts() && !j.nextPageEndsTurn()
	if !isUndisturbed || !keepsLock || !j.mayFeed() || j.weight() > maxPredictedWeight {
		return nil
	}
	return &broker.JournalHead{Now: t.head.Now, Pages: c.Pages, Position: c.Position, Digest: c.Digest}
}

// onlyBeginsSteps reports whether the reply leads straight to another step. No deadline then depends on the broker's exact time.
func (r *TaskReply) onlyBeginsSteps() bool {
	if r.Yield || r.Failure != nil || (r.Result != nil && (!r.Result.Fed || r.Result.Output > 0)) {
		return false
	}
	hasStep := false
	for i := range r.Calls {
		switch r.Calls[i].Kind {
		case journal.KindNames[journal.KindStep]:
			if strings.HasPrefix(r.Calls[i].Name, abi.DialogPrefix) {
				return false
			}
			hasStep = true
		case journal.KindNames[journal.KindUndo], journal.KindNames[journal.KindChanged]:
		default:
			return false
		}
	}
	return hasStep
}

// remember keeps the prediction of a round that is stored.
func (p *Dispatcher) remember(queue string, d model.Delivery, round *Round) {
	if round.nextHead == nil {
		return
	}
	m := d.Unit.Messages[0]
	m.Journal = round.nextHead
	d.Unit = &model.Unit{Messages: []broker.Message{m}}
	weight := predictionMemory + len(m.Body)
	for name, value := range m.Properties {
		weight += len(name) + len(value)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.predictions.put(d.Token, prediction{d, queue, round.Task.Stamp}, weight)
	p.predictions.shrink(cachedLockBytes)
}

// predict returns the token's delivery without a read, if that suits the reply.
func (p *Dispatcher) predict(ctx context.Context, queue, token string, reply *TaskReply) (_ model.Delivery, ok bool) {
	p.mu.Lock()
	last, found := p.predictions.take(token)
	p.mu.Unlock()
	isLatest := found && last.queue == queue && last.stamp == reply.Stamp
	if !isLatest || !reply.onlyBeginsSteps() || time.Since(last.ReceivedAt) > longestTurn {
		return model.Delivery{}, false
	}
	head := last.Unit.Messages[0].Journal
	now, err := p.Broker.QueueClock(ctx, queue) // an estimate, with which the journal's times must not go back
	clockLags := now.Before(head.Now) || (reply.Result != nil && now.UnixMilli() < reply.Result.Time)
	head.Now = now
	return last.Delivery, err == nil && !clockLags
}
