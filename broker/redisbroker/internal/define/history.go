package define

import (
	"context"

	"parley/broker"
	"parley/broker/redisbroker/internal/wake"
)

// checkNewHistory rejects a plan that gives a queue a history while an older host is live, because its scripts evict without waiting for the copy.
func (df *Definer) checkNewHistory(ctx context.Context, p *plan) error {
	for _, d := range p.named {
		q, isQueue := d.(broker.QueueSettings)
		if !isQueue || q.Jobs.History.Database == "" {
			continue
		}
		if was, exists := p.was.Queue(q.Name); exists && was.Settings.Jobs.History.Database != "" {
			continue
		}
		hasOlder, err := wake.FindOlder(ctx, df.conn)
		if err != nil || !hasOlder {
			return df.conn.Fault("check for older hosts", err)
		}
		return broker.ErrFormat.With("jobs.history of queue %q cannot be set while a host or client of an earlier release is connected, "+
			"because it would evict jobs before their copy. Upgrade or stop it, then try again; nothing was changed", q.Name)
	}
	return nil
}
