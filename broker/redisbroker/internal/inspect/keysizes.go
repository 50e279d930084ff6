package inspect

import (
	"cmp"
	"context"
	"strings"

	"parley/broker/redisbroker/internal/layout"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// How many keys of a family are measured. A thorough sample also finds a few large keys among many small ones.
const (
	QuickSample    = 500
	ThoroughSample = 50_000

	bytesPerSampledKey = 4 << 10 // a sample of larger keys ends sooner
	sharedStateSample  = 16_384  // at least, for the sessions of a queue to which several plugins may send
)

// keyFamily is the keys of one queue whose names are equal up to the first colon, and have as many colons, up to two.
type keyFamily struct {
	column *int64
	count  int64
	sample []string // in the order of SCAN, which is that of their hashes

	measured, measuredBytes int64
	bySender                map[string]int64 // of the measured bytes
}

// scannedQueue collects the keys of a queue that usage.lua does not count.
type scannedQueue struct {
	memory   *Usage
	families map[string]*keyFamily
	sample   int
	isShared bool // it is no plugin's, in a namespace with templates
}

// isCountedByUsage reports whether usage.lua estimates a key from the queue's counters.
func isCountedByUsage(name string) bool {
	switch name {
	case "sch", "schm", "schn", "events", "trail", "archive", "archive:ends", "archive:order", "archive:spans", "d:s:5", "d:s:sys", "t:s:5", "t:s:sys",
		layout.KeyEarly, layout.KeyFinished, layout.KeyIDs, layout.KeyStates, layout.KeyStarts:
		return true
	}
	return strings.HasPrefix(name, "s:") || strings.HasPrefix(name, layout.KeyRecord) || isJobIndex(name)
}

func isJobIndex(name string) bool {
	switch index, isOfJobs := strings.CutPrefix(name, layout.KeyIndex); index {
	case layout.IndexScheduled, layout.IndexActive, layout.IndexWaiting, layout.IndexCompleted, layout.IndexFailed, layout.IndexCancelled:
		return isOfJobs
	}
	return false
}

// columnOf returns the figure that a family counts in. State is the default, so that no new key goes uncounted.
func columnOf(m *model.QueueMemory, family string) *int64 {
	switch family {
	case "tx", "b", "bw", "bp", "ready", "retry", "lock", "att", "ex", "df", "fair", layout.KeyEarly:
		return &m.Backlog
	case "rt", "archive":
		return &m.History
	case "failures":
		return &m.Logs
	case "d", "t":
		return &m.DeadLetters
	}
	return &m.State
}

func (q *scannedQueue) add(name string) {
	if isCountedByUsage(name) {
		return
	}
	family, _, _ := strings.Cut(name, ":")
	if name == "d:meta" || name == "t:meta" { // a queue without dead letters has these too
		family = "meta"
	}
	shape := family + "::"[:min(strings.Count(name, ":"), 2)] // an index such as early:all is far larger than the many keys beside it
	f := q.families[shape]
	if f == nil {
		f = &keyFamily{column: columnOf(&q.memory.QueueMemory, family), bySender: map[string]int64{}}
		q.families[shape] = f
	}
	f.count++
	if len(f.sample) < q.sample || q.isShared && family == "st" && len(f.sample) < sharedStateSample {
		f.sample = append(f.sample, name)
	}
}

// addScannedKeys adds all keys that usage.lua leaves out. Only a scan finds them: nothing lists the sessions that have state, for example.
func (qs *Queues) addScannedKeys(ctx context.Context, all []Usage, sample int) error {
	byPrefix, known := map[string]*scannedQueue{}, qs.dir.Now()
	for i := range all {
		byPrefix[qs.conn.Keys().Prefix(all[i].Queue)] = &scannedQueue{
			memory: &all[i], families: map[string]*keyFamily{}, sample: sample,
			isShared: known.HasTemplates() && !known.IsPlugin(all[i].Queue),
		}
	}
	failed := qs.conn.EachKey(ctx, qs.conn.Keys().Queues(), func(keys []string) error {
		for _, key := range keys {
			// The longest prefix wins, since that of a subscription begins with its topic's.
			for end := strings.LastIndexByte(key, ':'); end >= 0; end = strings.LastIndexByte(key[:end], ':') {
				if q := byPrefix[key[:end+1]]; q != nil {
					q.add(key[end+1:])
					break
				}
			}
		}
		return nil
	})
	for prefix, q := range byPrefix {
		if err := qs.measureSamples(ctx, prefix, q); err != nil {
			return cmp.Or(failed, err)
		}
		for _, f := range q.families {
			*f.column += f.measuredBytes * f.count / f.measured
			for sender, bytes := range f.bySender {
				q.memory.BySender[sender] += bytes * f.count / f.measured
			}
		}
	}
	return failed
}

// senderOfState relies on the prefix that a template's plugin gets for its sessions in other queues.
func senderOfState(key string) (plugin string, ok bool) {
	session, isState := strings.CutPrefix(key, "st:s:")
	plugin, _, hasPrefix := strings.Cut(session, ":")
	return plugin, isState && hasPrefix
}

func (qs *Queues) measureSamples(ctx context.Context, prefix string, q *scannedQueue) error {
	for {
		args := []any{qs.conn.Now()}
		var owners []*keyFamily
		for _, f := range q.families {
			for _, name := range f.sample[f.measured:] {
				if f.measuredBytes < int64(max(q.sample, len(f.sample)/8))*bytesPerSampledKey && len(owners) < record.BudgetEntries {
					args, owners = append(args, name), append(owners, f)
				}
			}
		}
		if len(owners) == 0 {
			return nil
		}
		sizes, err := qs.conn.RepeatStrings(ctx, "key_sizes", prefix+"meta", args...)
		if err != nil {
			return err
		}
		for i, size := range sizes {
			f := owners[i]
			if sender, ok := senderOfState(f.sample[f.measured]); ok {
				f.bySender[sender] += record.Int(size)
			}
			f.measured++
			f.measuredBytes += record.Int(size)
		}
	}
}
