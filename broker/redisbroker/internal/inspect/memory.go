package inspect

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/layout"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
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
	prefix, fields := qs.conn.Keys().Prefix(queue), []string{layout.MetaFinishedBytes, layout.MetaInputBytes, layout.MetaEvicted + inputOnly, layout.MetaPlaceholders}
	for _, cause := range evictionCauses {
		fields = append(fields, layout.MetaEvicted+cause)
	}

	pipe := qs.conn.Redis().Pipeline()
	meta := pipe.HMGet(ctx, prefix+"meta", fields...)
	count, first := pipe.LLen(ctx, prefix+layout.KeyFinished), pipe.LRange(ctx, prefix+layout.KeyFinished, 0, 0)
	if _, err := pipe.Exec(ctx); err != nil {
		return broker.FinishedJobs{}, qs.conn.Fault("look at queue "+queue, err)
	}
	values := conn.ToStrings(meta.Val())
	finished := broker.FinishedJobs{
		Count: max(0, count.Val()-record.Int(values[3])), Bytes: record.Int(values[0]) + record.Int(values[1]), EvictedEarly: evictionsByCause(values[4:]),
	}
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
	model.QueueMemory
	FinishedJobs int64            // the part of History that is evicted when Redis needs it
	BySender     map[string]int64 // what templates' plugins have caused, if that is a notable part; it may have other names too
	Mark         Mark
}

const (
	notableSamples = 3 // fewer say too little about their sender
	pluginPasses   = 8 // shared by the deep queues of plugins. Each has one owner and a max_size, and plugins grow while a survey lasts
)

// passes are the replies of usage.lua for one queue.
type passes [][]string

// mean averages a figure of the replies.
func (p passes) mean(place int) (sum int64) {
	for _, reply := range p {
		sum += record.Int(reply[place])
	}
	return sum / int64(len(p))
}

func (p passes) bySender() map[string]int64 {
	bytes, samples := map[string]int64{}, map[string]int64{}
	for _, reply := range p {
		for sender := range slices.Chunk(reply[8:], 3) {
			name := record.Unescape(sender[0])
			bytes[name] += record.Int(sender[1]) / int64(len(p))
			samples[name] += record.Int(sender[2])
		}
	}
	maps.DeleteFunc(bytes, func(name string, _ int64) bool { return samples[name] < notableSamples })
	return bytes
}

// samplePasses calls usage.lua for each queue as often as its first reply asks.
func (qs *Queues) samplePasses(ctx context.Context, names []string) (byQueue map[string]passes, failed error) {
	byQueue, known := map[string]passes{}, qs.dir.Now()
	for pass := int64(0); len(names) > 0; pass++ {
		answers, again := qs.askEach(ctx, names, "usage", qs.conn.Now(), record.JobRecordBytes, pass), []string{}
		for _, name := range names {
			answer := answers[qs.conn.Keys().Prefix(name)]
			failed = cmp.Or(failed, qs.conn.Fault("estimate the memory of queue "+name, answer.Err))
			reply := conn.ToStrings(answer.Value)
			if len(reply) < 8 {
				continue
			}
			byQueue[name] = append(byQueue[name], reply)
			if pass+1 < record.Int(byQueue[name][0][7]) && (!known.IsPlugin(name) || pass <= pluginPasses/int64(len(names))) {
				again = append(again, name)
			}
		}
		names = again
	}
	return byQueue, failed
}

// Usage estimates the memory of every queue, from that many keys of each kind. One that cannot be read is omitted and reported in the error.
func (qs *Queues) Usage(ctx context.Context, sample int) (all []Usage, failed error) {
	names, err := qs.dir.QueueNames(ctx)
	if err != nil {
		return nil, err
	}
	byQueue, failed := qs.samplePasses(ctx, names)
	for _, name := range names {
		p := byQueue[name]
		if p == nil {
			continue
		}
		usage := Usage{FinishedJobs: p.mean(2), BySender: p.bySender(), Mark: map[string]Mark{"closed": Closed, "stopped": Stopped, "tried": OnTrial}[p[0][6]]}
		usage.QueueMemory = model.QueueMemory{
			Queue: name, Server: qs.conn.HomeOf(ctx, qs.conn.Keys().Prefix(name)), Backlog: p.mean(0), Workflows: p.mean(1),
			History: usage.FinishedJobs + record.Int(p[0][3]), DeadLetters: p.mean(4), Logs: record.Int(p[0][5]),
		}
		all = append(all, usage)
	}
	return all, cmp.Or(failed, qs.addScannedKeys(ctx, all, sample))
}
