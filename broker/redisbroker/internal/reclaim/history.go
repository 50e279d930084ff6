package reclaim

import (
	"cmp"
	"context"
	"slices"
	"time"

	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
)

// How many finished jobs one round lists.
const (
	roundJobs    = 10_000
	minQueueJobs = 4
	maxQueueJobs = 500
	queuesAtOnce = 100 // per pipeline
)

// history has the oldest finished jobs of each queue of a node, by key prefix.
type history map[string]queueHistory

type queueHistory struct {
	jobs   []finishedJob // those that may be evicted now, oldest first
	nextIn time.Duration // until the job after them may be; negative if there is none
	bytes  int64         // of all its finished jobs
}

type finishedJob struct{ ended, bytes int64 }

// evict deletes the jobs of some queues that ended by a time in ms, or none for 0, and lists their next ones. It fails only if every queue does.
func (h history) evict(ctx context.Context, c *conn.Client, prefixes []string, until int64) (failed error) {
	listed := min(max(roundJobs/len(prefixes), minQueueJobs), maxQueueJobs)
	for some := range slices.Chunk(prefixes, queuesAtOnce) {
		for i, answer := range c.CallMany(ctx, "job_evict", some, c.Now(), until, listed) {
			if answer.Err != nil {
				failed = cmp.Or(failed, answer.Err)
				delete(h, some[i])
				continue
			}
			h[some[i]] = parseHistory(conn.ToStrings(answer.Value))
		}
	}
	if len(h) > 0 {
		return ctx.Err()
	}
	return c.Fault("evict finished jobs", failed)
}

func parseHistory(reply []string) queueHistory {
	if len(reply) < 4 {
		return queueHistory{nextIn: -1}
	}
	count, size, inputs := record.Int(reply[0]), record.Int(reply[1]), record.Int(reply[2])
	overhead := record.JobRecordBytes + inputs/max(count, 1)
	q := queueHistory{nextIn: time.Duration(record.Int(reply[3])) * time.Millisecond, bytes: size + count*overhead}
	var ended int64
	for job := range slices.Chunk(reply[4:], 2) {
		ended = max(ended, record.Int(job[0])) // jobs go in the list's order, also if the clock was set back
		q.jobs = append(q.jobs, finishedJob{ended: ended, bytes: record.Int(job[1]) + overhead})
	}
	return q
}

func (h history) bytes() (sum int64) {
	for _, q := range h {
		sum += q.bytes
	}
	return sum
}

// nextEvictable returns how soon a job that is spared now may be evicted, or 0 if there is none.
func (h history) nextEvictable() (soonest time.Duration) {
	for _, q := range h {
		if q.nextIn > 0 && (soonest == 0 || q.nextIn < soonest) {
			soonest = q.nextIn
		}
	}
	return soonest
}

// nextToYield is oldest among the queues with much history, so that one queue's flood does not take the others' few jobs. Those go only if
// the large queues have nothing to evict yet, and if that makes the room.
func (h history) nextToYield(bytes int64) (until int64, prefixes []string) {
	large, small, queues := history{}, history{}, int64(0)
	for _, q := range h {
		if q.bytes > 0 {
			queues++
		}
	}
	halfOfAverage := h.bytes() / max(2*queues, 1)
	for prefix, q := range h {
		if q.bytes >= halfOfAverage {
			large[prefix] = q
		} else {
			small[prefix] = q
		}
	}
	if until, prefixes = large.oldest(bytes); len(prefixes) > 0 || small.bytes() < bytes {
		return until, prefixes
	}
	return small.oldest(bytes)
}

// oldest returns the time by which the oldest jobs with about so many bytes ended, and their queues. It stops at the end of a queue's list
// if that queue has more, since those may be older than the other queues' next jobs.
func (h history) oldest(bytes int64) (until int64, prefixes []string) {
	type candidate struct {
		finishedJob
		prefix   string
		endsList bool
	}
	var all []candidate
	for prefix, q := range h {
		for i, job := range q.jobs {
			all = append(all, candidate{job, prefix, q.nextIn == 0 && i == len(q.jobs)-1})
		}
	}
	slices.SortStableFunc(all, func(a, b candidate) int { return cmp.Compare(a.ended, b.ended) })
	for _, job := range all {
		if bytes <= 0 {
			break
		}
		until, prefixes, bytes = job.ended, append(prefixes, job.prefix), bytes-job.bytes
		if job.endsList {
			break
		}
	}
	slices.Sort(prefixes)
	return until, slices.Compact(prefixes)
}
