package recovery

import (
	"context"
	"maps"
	"slices"

	"parley/broker/redisbroker/internal/receipts"
	"parley/internal/model"
	"parley/internal/model/fence"
)

// recovery implements model.Recovery for the servers that ran when it began.
type recovery struct {
	*Fences
	database *fence.Database
	marks    map[string]mark // by key prefix
	servers  map[string]string
}

// ApplyReceipts implements model.Recovery.
func (r *recovery) ApplyReceipts(ctx context.Context, receipts []model.QueueReceipt) (applied int, locked bool, err error) {
	applied, locked, err = r.receipts.ApplyInOrder(ctx, receipts, r.marks[r.conn.Keys().Prefix(receipts[0].Queue)].server)
	for i := range applied {
		if queue := receipts[i].Queue; r.dir.Now().Topics.Is(queue) {
			r.published(queue)
		}
	}
	return applied, locked, err
}

// AdmitCommits lets running attempts apply their own receipts again. Deliveries and timers still wait for End.
func (r *recovery) AdmitCommits(ctx context.Context) error {
	_, err := r.markApplied(ctx)
	return err
}

func (r *recovery) markApplied(ctx context.Context) (map[string]mark, error) {
	// Scripts that cannot call INFO do not notice a change during the sweep.
	servers, err := r.Fences.servers(ctx, slices.Collect(maps.Keys(r.servers)))
	if err != nil {
		return nil, err
	} else if !maps.Equal(servers, r.servers) {
		return nil, receipts.ErrServerChanged
	}
	return r.advance(ctx, applied)
}

// End implements model.Recovery. The signals and cancels that wait in transmission must reach their jobs before any timer may fire.
func (r *recovery) End(ctx context.Context) error {
	marks, err := r.markApplied(ctx)
	if err != nil {
		return err
	}
	for prefix, source := range marks {
		if !source.isTransmitting {
			continue
		}
		mayHaveReceiptSends := source.hasInbox && source.state == stateBehind
		isAwaited := func(queue string) bool {
			target := marks[r.conn.Keys().Prefix(queue)]
			// A target that lacks another database's receipts takes nothing yet, and that database's sweep drains the stream.
			return !target.lacksReceipts && (target.state == stateBehind || mayHaveReceiptSends)
		}
		if err := r.transmitter.Drain(ctx, prefix, isAwaited); err != nil {
			return err
		}
	}
	_, err = r.advance(ctx, swept)
	return err
}

// advance records the sweep's progress on all queues, and returns their new marks. It fails if one of their servers has changed again.
func (r *recovery) advance(ctx context.Context, verb string) (map[string]mark, error) {
	byServer := map[string][]string{}
	for prefix, m := range r.marks {
		byServer[m.server] = append(byServer[m.server], prefix)
	}
	marks := make(map[string]mark, len(r.marks))
	for server, prefixes := range byServer {
		onServer, err := r.mark(ctx, r.database, verb, server, prefixes)
		if err != nil {
			return nil, err
		}
		maps.Copy(marks, onServer)
	}
	return marks, nil
}
