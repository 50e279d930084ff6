package admin

import (
	"context"
	"fmt"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/text/english"
)

// A search for a forgotten job's signals reads dead letters with their bodies, so it is bounded.
const (
	deadSignalsPage    = 20
	maxDeadSignalsRead = 2000
)

// copiesInDatabases names the receipts of a job, and an earlier history in which this process cannot erase it.
func (a *Admin) copiesInDatabases(ctx context.Context, ref api.JobRef) (left []string) {
	database, hasReceipts, err := a.broker.JobHistory().CopiesOutside(ctx, ref.Queue)
	if err != nil {
		return []string{"a database may still have the job: " + err.Error()}
	}
	if database != "" && a.histories.jobs[database] == nil {
		left = append(left, fmt.Sprintf("the queue's earlier history in database %s may still have the job, and %v", database, errNoDatabase))
	}
	if hasReceipts {
		left = append(left, "the handler's database keeps a job's result and sends in its receipts (parley.pending), which hosts delete a horizon after its end")
	}
	return left
}

// unreadSignals names the dead letters of signals that a job with ref's id never awaited. They do not say which job had the id.
func (a *Admin) unreadSignals(ctx context.Context, ref api.JobRef) (left []string) {
	path := broker.FormatTransferDeadLetterPath(ref.Queue)
	for from, read := int64(0), 0; read < maxDeadSignalsRead; read += deadSignalsPage {
		page, err := a.broker.List(ctx, path, from, deadSignalsPage)
		if err != nil {
			break
		} else if len(page) == 0 {
			return left
		}
		for i := range page {
			m := &page[i]
			from = m.SequenceNumber + 1
			if m.MessageID == ref.ID && m.Dead != nil && m.Dead.Reason == model.ReasonJobEnded {
				left = append(left, fmt.Sprintf("a signal that the job never awaited is dead letter %d of %s; delete it there", m.SequenceNumber, path))
			}
		}
	}
	return append(left, "signals that the job never awaited may be dead letters: "+english.Command("peek %s", path))
}
