package turn

import (
	"context"
	"slices"

	"parley/broker/redisbroker/internal/server"
	"parley/internal/model"
)

// makeGroup recreates a lane's lost consumer group. A failure is saved for the next turn, because this turn has already succeeded.
func (r *Reader) makeGroup(ctx context.Context) {
	r.noGroup = r.readers.promoter.Rebuild(ctx, r.Prefix)
}

// mend retries, before a turn, the consumer group creation that failed after the last one.
func (r *Reader) mend(ctx context.Context) error {
	if r.noGroup != nil {
		r.makeGroup(ctx)
	}
	return r.noGroup
}

// withReturns appends to settle the units that r itself releases or dead-letters.
func (r *Reader) withReturns(settle []model.Settlement) []model.Settlement {
	if len(r.returns) == 0 && len(r.aside) == 0 {
		return settle
	}
	all := append(slices.Clone(settle), r.aside...)
	r.aside = nil
	for _, u := range r.returns {
		all = append(all, model.Settlement{Unit: u, Verdict: model.VerdictRelease})
		for _, follower := range u.Following {
			all = append(all, model.Settlement{Unit: follower, Verdict: model.VerdictRelease})
		}
	}
	r.returns = nil
	return all
}

// triesInALease is how many calls can go unanswered in a row before the lease ends.
const triesInALease = 3

// try bounds one try of a call that the lease depends on: a connection that went silent must leave time for another.
func (r *Reader) try(ctx context.Context) (context.Context, context.CancelFunc) {
	if r.lease <= 0 || r.lease >= triesInALease*server.CallTimeout {
		return ctx, func() {} // the client's own timeout applies
	}
	return context.WithTimeout(ctx, r.lease/triesInALease)
}

// run calls a script once, for as long as one try may take.
func (r *Reader) run(ctx context.Context, name, key string, args ...any) (any, error) {
	ctx, cancel := r.try(ctx)
	defer cancel()
	return r.readers.conn.Run(ctx, name, key, args...)
}
