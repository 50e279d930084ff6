package receipts

import (
	"context"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/effect"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// ErrServerChanged ends a sweep that must begin again.
var ErrServerChanged = broker.ErrUnreachable.With("Redis has restarted or failed over during the sweep of receipts")

// The bounds of one call, beyond its first receipt. Setting a script up costs as much as applying a small receipt.
const (
	receiptsPerCall = 32
	bytesPerCall    = 256 << 10
)

// noJob stands for the arguments that effect.JobOfReceipt returns for a job.
var noJob = []any{"", "", "", ""}

// Apply implements model.Receipts.ApplyReceipt.
func (rs *Receipts) Apply(ctx context.Context, queue string, r *model.DatabaseReceipt) (bool, error) {
	applied, _, err := rs.ApplyInOrder(ctx, []model.QueueReceipt{{Queue: queue, DatabaseReceipt: *r}}, "")
	return applied == 1, err
}

// ApplyInOrder implements model.Recovery.ApplyReceipts. It passes the recovery fence if the server has the replication id serverID.
func (rs *Receipts) ApplyInOrder(ctx context.Context, receipts []model.QueueReceipt, serverID string) (applied int, locked bool, err error) {
	args, err := rs.arguments(receipts, serverID)
	if err != nil {
		return 0, false, err
	}
	queue := receipts[0].Queue
	reply, err := rs.conn.Repeat(ctx, "receipt", rs.conn.Keys().Prefix(queue)+"meta", args...)
	for err == nil && reply == "MORE" {
		reply, err = rs.conn.Repeat(ctx, "receipt", rs.conn.Keys().Prefix(queue)+"meta", args...)
	}
	if err != nil {
		return 0, false, rs.conn.Fault("apply a receipt on queue "+queue, err)
	}
	outcomes := strings.Fields(conn.ToStrings(reply)[0])
	for _, outcome := range outcomes {
		if outcome == "OK" || outcome == "APPLIED" {
			applied++
		}
	}
	switch outcomes[0] {
	case "NOENT":
		return 0, false, broker.ErrUnknownEntity.With("queue %q has committed receipts but does not exist: create it again", queue)
	case "CHANGED":
		return 0, false, ErrServerChanged
	}
	return applied, outcomes[0] == "LOCKED", nil
}

// arguments encodes as many of the first receipts as fit into one call.
func (rs *Receipts) arguments(receipts []model.QueueReceipt, serverID string) ([]any, error) {
	flags := rs.conn.Direct()
	reachesAllQueues := flags != ""
	if serverID != "" {
		flags += "@" + serverID
	}
	args, size := []any{rs.conn.Now(), flags, record.Escape(rs.conn.Namespace())}, 0
	for i := range min(len(receipts), receiptsPerCall) {
		r := &receipts[i]
		var list effect.List
		err := list.AddReceipt(1, &r.DatabaseReceipt)
		list.AddHandled(1, &r.DatabaseReceipt)
		size += len(r.Effects)
		isReachable := reachesAllQueues || r.Queue == receipts[0].Queue
		switch {
		case i == 0 && err != nil:
			return nil, err
		case i > 0 && (err != nil || !isReachable || size > bytesPerCall):
			return args, nil
		case i > 0:
			args = append(args, rs.conn.Keys().Prefix(r.Queue))
		}
		job := effect.JobOfReceipt(&r.DatabaseReceipt)
		if job == nil {
			job = noJob
		}
		args = append(append(append(args, list.Neffects), list.Effects...), job...)
	}
	return args, nil
}
