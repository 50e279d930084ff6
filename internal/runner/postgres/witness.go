package postgres

import (
	"cmp"
	"context"
	"time"
)

// forgottenBefore is the pseudo receipt number for which the broker returns the time up to which it has forgotten receipts.
const forgottenBefore = 0

// witness is the last applied of a queue's deleted receipts. Redis loses only its latest writes, so if it knows this one, it has the
// effects of all of them.
type witness struct {
	Queue      string
	Number     *int64 // nil once its loss is reported
	AppliedAt  time.Time
	LostLately bool
}

const witnessesSQL = "SELECT queue, n, applied_at, lost_lately FROM parley.list_witnesses()"

// isMissing reports whether Redis neither has w nor has forgotten it.
func (d *Database) isMissing(ctx context.Context, source string, w *witness) (bool, error) {
	if w.Number == nil {
		return false, nil
	}
	known, err := d.broker.AppliedAt(ctx, w.Queue, source, []int64{*w.Number, forgottenBefore})
	return err == nil && known[0].IsZero() && !known[1].After(w.AppliedAt), err
}

// hasLostReceipts reports whether a queue has lost writes older than the horizon, whether or not a sweep has noticed.
func (d *Database) hasLostReceipts(ctx context.Context, queue string) (bool, error) {
	found, source, err := collectAll[witness](ctx, d, witnessesSQL+" WHERE queue = $1", queue)
	if err != nil || len(found) == 0 {
		return false, err
	}
	if found[0].LostLately {
		return true, nil
	}
	return d.isMissing(ctx, source, &found[0])
}

// checkWitnesses reports each queue for which Redis has lost writes older than the horizon. It returns how many did in the last day.
func (s *sweeper) checkWitnesses(ctx context.Context) (rewound int64, err error) {
	witnesses, source, err := collectAll[witness](ctx, s.Database, witnessesSQL)
	for _, w := range witnesses {
		lost, failed := s.checkWitness(ctx, source, &w)
		if lost || w.LostLately {
			rewound++
		}
		err = cmp.Or(err, failed)
	}
	return rewound, err
}

func (s *sweeper) checkWitness(ctx context.Context, source string, w *witness) (lost bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if missing, err := s.isMissing(ctx, source, w); !missing {
		return false, err
	}
	if err := s.broker.ReportLostReceipts(ctx, s.opt.Name, w.Queue, w.AppliedAt); err != nil {
		return true, err
	}
	s.opt.Log.Error("Redis has lost more than the horizon: effects of committed transactions are gone", "queue", w.Queue, "until", w.AppliedAt)
	_, err = s.pool.Exec(ctx, s.opt.schema.in("SELECT parley.note_loss($1, $2)"), w.Queue, *w.Number)
	return true, err
}
