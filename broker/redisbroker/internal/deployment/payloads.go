package deployment

import (
	"cmp"
	"context"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
)

const (
	payloadsPerCheck = 50
	collectEvery     = time.Minute
	scanEvery        = 24 * time.Hour // an unlisted payload stays as long again, in case the node with the list is restored
)

// payloadMark begins the id in a payload's hash tag. No queue's tag has it, because it is escaped there.
const payloadMark = "="

func (ds *Deployments) payloadKey(id string) string {
	return ds.conn.Keys().Queues() + payloadMark + id + "}:payload"
}

// FreePayloads follows the removal of a module, so that its payload goes at once. What it leaves, a Collector removes.
func (ds *Deployments) FreePayloads(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	_, _ = ds.collect(ctx)
}

// collect checks some of the due payloads, and deletes those that nothing needs. A node that fails does not stop the others.
func (ds *Deployments) collect(ctx context.Context) (hasMore bool, err error) {
	reply, err := ds.conn.RepeatStrings(ctx, "payload_collect", ds.conn.Keys().Key("version"), ds.conn.Now(), payloadsPerCheck)
	if err != nil {
		return false, err
	}
	for _, id := range reply[1:] {
		failed := ds.conn.Redis().Unlink(ctx, ds.payloadKey(id)).Err()
		if failed == nil {
			failed = ds.conn.Redis().ZRem(ctx, ds.conn.Keys().Key("due_payloads"), id).Err()
		}
		err = cmp.Or(err, failed)
	}
	return record.Int(reply[0]) == payloadsPerCheck, ds.conn.Fault("remove unused modules", err)
}

// listStrays lists the payloads that are on no list, because one node of a Cluster has gone back to an earlier state. One client scans each day.
func (ds *Deployments) listStrays(ctx context.Context) error {
	rdb, keys := ds.conn.Redis(), ds.conn.Keys()
	isMine, err := rdb.SetNX(ctx, keys.Key("hosts:payload_scan"), "", scanEvery).Result()
	if err != nil || !isMine {
		return err
	}
	now, err := ds.conn.TimeWithin(ctx, keys.Key(""), conn.FreshClock)
	if err != nil {
		return err
	}
	prefix := keys.Queues() + payloadMark
	return ds.conn.EachKey(ctx, prefix, func(found []string) error {
		all := make([]redis.Z, len(found))
		for i, key := range found {
			id, _, _ := strings.Cut(strings.TrimPrefix(key, prefix), "}")
			all[i] = redis.Z{Member: id, Score: float64(now.Add(scanEvery).UnixMilli())}
		}
		return rdb.ZAddNX(ctx, keys.Key("due_payloads"), all...).Err()
	})
}

// Collector is the maintenance task that removes the modules and payloads which an interrupted command has left.
type Collector struct {
	deployments *Deployments
	hasPlugins  func() bool
	isDue       atomic.Bool
}

// NewCollector returns a Collector that is first due in a minute. hasPlugins reports whether templates have any: only then does it scan.
func NewCollector(ds *Deployments, hasPlugins func() bool) *Collector {
	c := &Collector{deployments: ds, hasPlugins: hasPlugins}
	c.rest()
	return c
}

func (c *Collector) rest() {
	c.isDue.Store(false)
	time.AfterFunc(collectEvery, func() { c.isDue.Store(true) })
}

// Due implements maintain.NamespaceTask.
func (c *Collector) Due() bool { return c.isDue.Load() }

// Run implements maintain.NamespaceTask.
func (c *Collector) Run(ctx context.Context) (err error) {
	defer c.rest()
	for hasMore := true; hasMore && err == nil; {
		hasMore, err = c.deployments.collect(ctx)
	}
	if err != nil || !c.hasPlugins() {
		return err
	}
	if err = c.deployments.listStrays(ctx); server.IsFull(err) {
		return nil
	}
	return c.deployments.conn.Fault("scan for unused modules", err)
}

// PayloadBytes returns the sizes of the payloads that each packed module needs, by its digest and then by their ids.
func (ds *Deployments) PayloadBytes(ctx context.Context) (map[string]map[string]int64, error) {
	records, err := ds.scanHash(ctx, "payloads", "*")
	sizes := map[string]map[string]int64{}
	for id, text := range records {
		fields := strings.Split(text, "|")
		if len(fields) != 3 { // it counts deltas
			continue
		}
		digest, base := fields[0], fields[2]
		if sizes[digest] == nil {
			sizes[digest] = map[string]int64{}
		}
		sizes[digest][id] = record.Int(fields[1])
		if ofBase := strings.Split(records[base], "|"); len(ofBase) == 3 {
			sizes[digest][base] = record.Int(ofBase[1])
		}
	}
	return sizes, ds.conn.Fault("measure the modules", err)
}
