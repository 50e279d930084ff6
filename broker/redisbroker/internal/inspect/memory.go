package inspect

import (
	"cmp"
	"context"
	"slices"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/layout"
	"parley/broker/redisbroker/internal/record"
)

// evictionCauses are those of job/jobevict.lua, in the order of the script measure.
var evictionCauses = []string{"max_finished", "max_finished_bytes", "max_size", "maxmemory"}

// inputOnly counts the jobs that stayed but lost their input; see job/jobinput.lua.
const inputOnly = "input_only"

func evictionsByCause(counts []string) map[string]int64 {
	byCause := map[string]int64{}
	for i, cause := range evictionCauses {
		byCause[cause] = record.Int(counts[i])
	}
	return byCause
}

func (qs *Queues) finishedJobs(ctx context.Context, queue string) (broker.FinishedJobs, error) {
	prefix, fields := qs.conn.Keys().Prefix(queue), []string{layout.MetaFinishedBytes, layout.MetaInputBytes, layout.MetaEvicted + inputOnly}
	for _, cause := range evictionCauses {
		fields = append(fields, layout.MetaEvicted+cause)
	}
	var meta *redis.SliceCmd
	var count *redis.IntCmd
	var first *redis.StringSliceCmd
	_, err := qs.conn.Redis().Pipelined(ctx, func(pipe redis.Pipeliner) error {
		meta = pipe.HMGet(ctx, prefix+"meta", fields...)
		count, first = pipe.LLen(ctx, prefix+layout.KeyFinished), pipe.LRange(ctx, prefix+layout.KeyFinished, 0, 0)
		return nil
	})
	if err != nil {
		return broker.FinishedJobs{}, qs.conn.Fault("look at queue "+queue, err)
	}
	values := conn.ToStrings(meta.Val())
	finished := broker.FinishedJobs{Count: count.Val(), Bytes: record.Int(values[0]) + record.Int(values[1]), EvictedEarly: evictionsByCause(values[3:])}
	if dropped := record.Int(values[2]); dropped > 0 {
		finished.EvictedEarly[inputOnly] = dropped
	}
	for _, entry := range first.Val() {
		finished.Oldest, _ = record.ParseFinished(entry)
	}
	return finished, nil
}

// Mark is what scripts/lazy/outgrown.lua does to a template's plugin.
type Mark int

// The marks.
const (
	Unmarked Mark = iota
	Closed        // its queue takes only its own sends
	Stopped       // and delivers nothing
	OnTrial       // it delivers again
)

// Usage is the memory of a queue, with what package memoryshare needs besides.
type Usage struct {
	broker.QueueMemory
	FinishedJobs int64            // the part of History that is evicted when Redis needs it
	BySender     map[string]int64 // what templates' plugins have caused, if that is a notable part; it may have other names too
	Mark         Mark
}

// Usage estimates the memory of every queue, from that many keys of each kind. One that cannot be read is omitted and reported in the error.
func (qs *Queues) Usage(ctx context.Context, sample int) (all []Usage, failed error) {
	names, err := qs.dir.QueueNames(ctx)
	if err != nil {
		return nil, err
	}
	answers := qs.askEach(ctx, names, "usage", qs.conn.Now(), record.JobRecordBytes)
	for _, name := range names {
		prefix := qs.conn.Keys().Prefix(name)
		failed = cmp.Or(failed, qs.conn.Fault("estimate the memory of queue "+name, answers[prefix].Err))
		reply := conn.ToStrings(answers[prefix].Value)
		if len(reply) < 7 {
			continue
		}
		usage := Usage{FinishedJobs: record.Int(reply[2]), BySender: map[string]int64{}, Mark: map[string]Mark{"closed": Closed, "stopped": Stopped, "tried": OnTrial}[reply[6]]}
		usage.QueueMemory = broker.QueueMemory{
			Queue: name, Server: qs.conn.HomeOf(ctx, prefix), Backlog: record.Int(reply[0]), Workflows: record.Int(reply[1]),
			History: usage.FinishedJobs + record.Int(reply[3]), DeadLetters: record.Int(reply[4]), Logs: record.Int(reply[5]),
		}
		for sender := range slices.Chunk(reply[7:], 2) {
			usage.BySender[record.Unescape(sender[0])] = record.Int(sender[1])
		}
		all = append(all, usage)
	}
	return all, cmp.Or(failed, qs.addScannedKeys(ctx, all, sample))
}
