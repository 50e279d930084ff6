package inspect

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// otherReasons is the name under which the remaining dead-letter reasons are summed.
const otherReasons = "other"

// Measure reads every queue without promoting due work, which would hide that it is late. A queue that cannot be read is omitted and reported in the error.
func (qs *Queues) Measure(ctx context.Context) ([]model.QueueMeasures, error) {
	if err := qs.dir.Load(ctx); err != nil {
		return nil, err
	}
	known := qs.dir.Now()
	traces := qs.readTraces(ctx, known)
	names, unchanged := known.QueueNames(), qs.resting.unchanged(known, traces)
	changed := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return unchanged[name] != nil })
	var more map[string]conn.AnswerOf
	var both sync.WaitGroup
	both.Go(func() { more = qs.askEach(ctx, changed, "measure", qs.conn.Now(), model.LateAfter.Milliseconds()) })
	seen := qs.askEach(ctx, changed, "overview", qs.conn.Now())
	both.Wait()
	all := make([]model.QueueMeasures, 0, len(names))
	var first error
	for _, name := range names {
		if q := unchanged[name]; q != nil {
			all = append(all, q.measures)
			continue
		}
		p := qs.conn.Keys().Prefix(name)
		q, err := qs.readOverview(ctx, name, seen[p])
		if err == nil {
			err = qs.conn.Fault("look at queue "+name, more[p].Err)
		}
		if broker.ExitCode(err) == broker.ExitNotFound {
			continue // it was deleted meanwhile
		}
		if err != nil {
			first = cmp.Or(first, err)
			continue
		}
		if m, ok := parseMeasure(conn.ToStrings(more[p].Value), q); ok {
			all = append(all, m)
			qs.resting.keep(&m, traces[name])
		}
	}
	return all, first
}

// parseMeasure adds a reply of measure to what else is known of the queue; ok is false when there was no such queue.
func parseMeasure(f []string, q broker.QueueInfo) (m model.QueueMeasures, ok bool) {
	if len(f) < 8 {
		return m, false
	}
	m = model.QueueMeasures{QueueInfo: q, Arrived: record.Int(f[0]), Armed: record.Int(f[1]), Late: record.Int(f[2]), OldestDead: record.Time(f[3])}
	m.Unrouted, f = record.Int(f[len(f)-1]), f[:len(f)-1]
	if skipped, missed, hasSchedules := strings.Cut(f[len(f)-1], ","); hasSchedules {
		m.UnsentRuns = map[string]int64{"skipped": record.Int(skipped), "missed": record.Int(missed)}
	}
	f = f[:len(f)-1]
	if jobs := strings.Split(f[len(f)-1], ","); len(jobs) == storedStatuses+len(evictionCauses) {
		m.JobCounts, m.FinishedJobs.EvictedEarly = jobCounts(jobs, &q.Counts), evictionsByCause(jobs[storedStatuses:])
	}
	f = f[:len(f)-1]
	there := 5 + int(record.Int(f[4]))
	m.DeadReasons = restOfReasons(countReasons(f[5:there], f[there:]), q.Counts.DeadLetter)
	return m, true
}

// storedStatuses is how many statuses of jobs the script measure counts.
const storedStatuses = 5

// jobCounts joins those counts with the statuses that the queue's own counters have.
func jobCounts(n []string, c *broker.Counts) map[broker.JobStatus]int64 {
	return map[broker.JobStatus]int64{
		broker.JobQueued: c.Ready, broker.JobRunning: c.Locked, broker.JobRetrying: c.Retrying,
		broker.JobScheduled: record.Int(n[0]), broker.JobCompleted: record.Int(n[1]), broker.JobFailed: record.Int(n[2]), broker.JobCancelled: record.Int(n[3]),
		broker.JobWaiting: record.Int(n[4]),
	}
}

// restOfReasons keeps the first reasons and sums the rest as otherReasons. now is the current total of dead letters.
func restOfReasons(all []broker.ReasonCount, now int64) []broker.ReasonCount {
	kept := min(len(all), model.MaxMeasuredReasons)
	rest := broker.ReasonCount{Reason: otherReasons, Now: now}
	for i, c := range all {
		if i < kept {
			rest.Now -= c.Now
		} else {
			rest.Ever += c.Ever
		}
	}
	rest.Now = max(rest.Now, 0) // messages were dead-lettered between the two reads
	if rest.Now+rest.Ever == 0 {
		return all[:kept]
	}
	return append(slices.Clip(all[:kept]), rest)
}
