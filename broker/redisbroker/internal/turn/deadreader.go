package turn

import (
	"context"
	"slices"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/internal/model"
)

// readable returns the entry of the queue of path, when a host may read there.
func (rs *Readers) readable(ctx context.Context, path string) (catalog.QueueEntry, error) {
	switch p := broker.ParsePath(path); p.Sub {
	case broker.SubDeadLetter:
		return rs.dir.QueueEntry(ctx, p.Entity)
	case broker.SubTransfer:
		return catalog.QueueEntry{}, broker.ErrInvalid.With("%s has no readers of hosts", path).WithHint(": parley receive takes its messages, parley deadletter resubmit sends them again")
	}
	e, err := rs.dir.Readable(ctx, path)
	if err != nil {
		return e, err
	}
	return e, forwards(path, &e.Settings)
}

// withoutBurials turns dead-letter verdicts into failures, because the messages already are dead letters (DL-2).
func withoutBurials(settle []model.Settlement) []model.Settlement {
	settle = slices.Clone(settle)
	for i := range settle {
		if s := &settle[i]; s.Verdict == model.VerdictDeadLetter {
			s.Verdict, s.Pause = model.VerdictRollback, -1
			s.FailReason, s.FailText = model.ReasonHandlerError, broker.ErrDeadLetterAgain.Error()
		}
	}
	return settle
}

// refuseBurials sets the results of those settlements to say that the messages remain dead letters.
func refuseBurials(asked []model.Settlement, results []model.SettleResult) {
	for i := range results {
		if asked[i].Verdict == model.VerdictDeadLetter && results[i].Consequence == model.RolledBack {
			results[i].Consequence, results[i].Err = model.Refused, broker.ErrDeadLetterAgain
		}
	}
}
