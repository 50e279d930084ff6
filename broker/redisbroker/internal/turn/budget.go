package turn

import (
	"context"

	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

const (
	// singly is the cost, in budget entries, of a message that needs several commands of its own: one that fails, or must be read to be settled.
	singly = 4
	// worthwhileRead is the number of small messages from which a read that bypasses Lua is faster than the turn script.
	worthwhileRead = 64
)

// sizes is what a reader knows about the sizes of its queue's messages.
type sizes struct {
	bound int // upper bound on message size, from the last reply
	usual int // mean of the last ones received
}

func (s *sizes) observe(t *turnReply) {
	s.bound = t.entrySize
	if len(t.units) == 0 {
		return
	}
	bytes := 0
	for _, u := range t.units {
		bytes += u.size
	}
	s.usual = bytes / len(t.units)
}

// limitRead reduces q's free slots to what one XREADGROUP may return. It leaves q alone and returns false when a few large messages would
// keep the reads of many small ones short: the turn script then uses the actual sizes.
func (s *sizes) limitRead(q *Request) bool {
	n := record.Fitting(record.ReadBytes, s.bound, min(len(q.Free), record.BudgetEntries))
	if n < min(len(q.Free), worthwhileRead) && n*s.usual < record.BudgetBytes/8 {
		return false
	}
	q.Free, q.Empty = q.Free[:n], min(q.Empty, n)
	return true
}

// batch adds up what the settlements of one call cost Redis.
type batch struct {
	settlements, entries, bytes int
	assumedSize                 int // of a message whose unit the caller did not pass
}

// add reports whether s still fits. The first one always does: a unit is atomic, whatever its size.
func (b *batch) add(s *model.Settlement) bool {
	messages, bytes := 1, b.assumedSize
	if s.Unit != nil {
		messages, bytes = len(s.Unit.Messages), 0
		for i := range s.Unit.Messages {
			bytes += len(s.Unit.Messages[i].Body)
		}
	}
	switch {
	case s.Verdict != model.VerdictCommit:
		messages *= singly
	case s.Unit != nil && len(s.Effects) == 0 && !record.IsDialogGroup(s.Unit.Group): // deleted without being read
		bytes /= record.ReadBytes / record.BudgetBytes
	}
	for i := range s.Effects {
		bytes += s.Effects[i].Message.Size() + len(s.Effects[i].Value)
		if s.Effects[i].Kind == model.EffectRetry {
			messages, bytes = messages+singly, bytes+len(s.Effects[i].Text)
		}
		if commit := s.Effects[i].Journal; commit != nil {
			bytes += len(commit.Page) + len(commit.Result)
			messages += len(commit.Read)
		}
	}
	b.settlements, b.entries, b.bytes = b.settlements+1, b.entries+messages+len(s.Effects), b.bytes+bytes
	return b.settlements == 1 || b.entries <= record.BudgetEntries && b.bytes <= record.BudgetBytes
}

// turnInBatches settles in as many calls as the budget requires, and receives with the last. When a call fails after others succeeded, their
// results still count: the remaining units are reported lost, and the next turn returns the error.
func (r *Reader) turnInBatches(ctx context.Context, req model.TurnRequest) (model.TurnReply, error) {
	var done model.TurnReply
	for rest := req.Settle; len(rest) > 0; {
		var cost batch
		n := 0
		for n < len(rest) && (cost.add(&rest[n]) || sameRun(rest, n)) { // never split a run; the host bounds what one stages
			n++
		}
		part := req
		if part.Settle = rest[:n]; n < len(rest) {
			part.Free, part.Empty = nil, 0
		}
		rep, err := r.turn(ctx, part)
		switch {
		case err != nil && done.Results == nil:
			return rep, err
		case err != nil:
			r.unreported, done.Again = err, true
			for i := range rest {
				done.Results = append(done.Results, model.SettleResult{Unit: rest[i].Unit, Consequence: model.Lost, Err: err})
			}
			return done, nil
		case done.Results != nil:
			rep.Results = append(done.Results, rep.Results...)
		}
		done, rest = rep, rest[n:]
	}
	return done, nil
}
