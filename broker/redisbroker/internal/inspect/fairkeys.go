package inspect

import (
	"cmp"
	"context"
	"slices"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// fairPage is about how many readers, and at most how many keys of messages, one command reads.
const fairPage = 256

// fillLargestKeys adds the keys of a fair queue that have the most messages.
func (qs *Queues) fillLargestKeys(ctx context.Context, prefix string, i *broker.QueueInfo) (err error) {
	if i.FairKeys, err = qs.conn.Redis().ZCard(ctx, prefix+"fair:sizes").Result(); err != nil || i.FairKeys == 0 {
		return err
	}
	largest, err := qs.conn.Redis().ZRevRangeWithScores(ctx, prefix+"fair:sizes", 0, model.MaxLargestKeys-1).Result()
	if err != nil {
		return err
	}
	inFlight, err := qs.inFlightByKey(ctx, prefix)
	if err != nil {
		return err
	}
	for _, z := range largest {
		key, _ := z.Member.(string)
		held := min(inFlight[key], int64(z.Score)) // the two were read at different times
		i.LargestKeys = append(i.LargestKeys, broker.KeyBacklog{Key: record.Unescape(key), Waiting: int64(z.Score) - held, InFlight: held})
	}
	slices.SortFunc(i.LargestKeys, func(a, b broker.KeyBacklog) int {
		return cmp.Or(cmp.Compare(b.Waiting+b.InFlight, a.Waiting+a.InFlight), cmp.Compare(a.Key, b.Key))
	})
	return nil
}

// inFlightByKey counts the messages in the records of all readers and lock tokens, by escaped key.
func (qs *Queues) inFlightByKey(ctx context.Context, prefix string) (map[string]int64, error) {
	windows, err := qs.conn.ScanHash(ctx, prefix+"win", "", fairPage)
	if err != nil {
		return nil, err
	}
	var refs []string
	for _, window := range windows {
		for _, unit := range record.ParseWindow(window).Units {
			refs = append(refs, unit.Refs...)
		}
	}
	slices.Sort(refs)
	counts := map[string]int64{}
	for some := range slices.Chunk(slices.Compact(refs), fairPage) { // a message may change readers during the scan
		keys, err := qs.conn.Redis().HMGet(ctx, prefix+"fair:keys", some...).Result()
		if err != nil {
			return nil, err
		}
		for n, key := range conn.ToStrings(keys) {
			if keys[n] != nil {
				counts[key]++
			}
		}
	}
	return counts, nil
}
