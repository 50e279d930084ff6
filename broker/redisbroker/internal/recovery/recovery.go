package recovery

import (
	"context"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/transmit"
)

// drainLimit lets the lease of a dead transmitter end. It keeps a stream that never empties from holding the fence.
const drainLimit = transmit.TransmitLease + time.Second

// recovery implements broker.Recovery for the servers that ran when it began.
type recovery struct {
	*Fences
	database string
	marks    map[string]mark // by key prefix
}

// isBehind reports whether some queue has not been swept on its current server.
func (r *recovery) isBehind() bool {
	for _, m := range r.marks {
		if m.isBehind {
			return true
		}
	}
	return false
}

// ApplyReceipts implements broker.Recovery.
func (r *recovery) ApplyReceipts(ctx context.Context, receipts []broker.QueueReceipt) (applied int, locked bool, err error) {
	applied, locked, err = r.receipts.ApplyInOrder(ctx, receipts, r.marks[r.conn.Keys().Prefix(receipts[0].Queue)].server)
	for i := range applied {
		if queue := receipts[i].Queue; r.dir.Now().Topics.Is(queue) {
			r.published(queue)
		}
	}
	return applied, locked, err
}

// End implements broker.Recovery. On a Cluster, a receipt's cancel must reach its job before that job's timer may fire.
func (r *recovery) End(ctx context.Context) error {
	if err := r.advance(ctx, applied); err != nil {
		return err
	}
	giveUp := time.Now().Add(drainLimit)
	for prefix, m := range r.marks {
		if !m.hasInbox {
			continue
		}
		if err := r.transmitter.Drain(ctx, prefix, giveUp); err != nil {
			return err
		}
	}
	return r.advance(ctx, swept)
}

// advance records the sweep's progress on all queues. It fails if one of their servers has changed again.
func (r *recovery) advance(ctx context.Context, verb string) error {
	byServer := map[string][]string{}
	for prefix, m := range r.marks {
		byServer[m.server] = append(byServer[m.server], prefix)
	}
	for server, prefixes := range byServer {
		if _, err := r.mark(ctx, r.database, verb, server, prefixes); err != nil {
			return err
		}
	}
	return nil
}
