package promote

import (
	"context"
	"slices"
	"strconv"
	"time"

	"parley/broker/redisbroker/internal/record"
)

// apiStopLookupTimeout keeps a Cluster's other shards reaping while that of the namespace's keys is down.
const apiStopLookupTimeout = time.Second

// strandedUntil returns the latest end, in ms, of a lock that was not renewed after a host last shut down its API.
// It returns "" if that is unknown, or if no dead reader is a lock token.
func (pr *Promoter) strandedUntil(ctx context.Context, prefix string, dead []string) string {
	if !slices.ContainsFunc(dead, record.IsToken) {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, apiStopLookupTimeout)
	defer cancel()
	stopped, known := pr.conn.LastAPIStop(ctx)
	if !known {
		return ""
	}
	queue, err := pr.dir.QueueEntry(ctx, pr.conn.Keys().QueueOf(prefix))
	if err != nil {
		return ""
	}
	return strconv.FormatInt(stopped.Add(queue.Settings.LockDuration).UnixMilli(), 10)
}
