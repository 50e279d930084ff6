package test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"parley/api"
	"parley/internal/testkit/pgtest"
)

// appendAsOlderHost archives 1,000 conversations of ten messages as releases before 0.7 do, without an index.
const appendAsOlderHost = `local body = string.rep('x', 100)
	for n = ARGV[1], ARGV[1] + 999 do
		local handle = string.format(ARGV[2], n)
		for seq = 0, 9 do
			redis.call('XADD', KEYS[1], '*', 'conversation_handle', handle, 'status', 3, 'seq', seq, 'time', 1,
				'header', handle .. '|100|' .. seq .. '||1|S|id||', 'body', body)
		end
	end
	return 1`

const numberedHandle = "00000001-0000-4000-8000-%012d"

// BenchmarkArchiveReads reads one conversation among 100,000 and among 1,000,000 messages in turns. The target for the ratio of the medians is at most 2.
func BenchmarkArchiveReads(b *testing.B) {
	server, conversations := pgtest.Start(b, "max_wal_size=4GB"), [2]int{10_000, 100_000}
	var desks [2]archiveDesk
	for i, count := range conversations {
		d := newArchiveDesk(b, server, "")
		redis := d.server.Client(b)
		for first := 0; first < count; first += 1000 {
			check(redis.Eval(d.ctx, appendAsOlderHost, []string{d.key("archive")}, first, numberedHandle).Err())
		}
		before := d.redisSeconds()
		d.list(api.ArchiveRequest{Until: time.UnixMilli(1)})
		seconds, bytes := d.redisSeconds()-before, int64(0)
		for _, key := range must(redis.Keys(d.ctx, d.key("archive:*")).Result()) {
			bytes += redis.MemoryUsage(d.ctx, key, 1000).Val()
		}
		b.Logf("the index of %d messages took %.1f s of Redis's CPU, and %d bytes for each conversation", 10*count, seconds, bytes/int64(count))
		desks[i] = d
	}
	read := func(b *testing.B) {
		var times [2][]time.Duration
		for n := 0; b.Loop(); n += 7919 {
			for i, d := range desks {
				start := time.Now()
				if got := len(d.bodies(fmt.Sprintf(numberedHandle, n%conversations[i]), 0)); got != 10 {
					b.Fatalf("read %d messages", got)
				}
				times[i] = append(times[i], time.Since(start))
			}
		}
		median := func(i int) float64 {
			return float64(slices.Sorted(slices.Values(times[i]))[len(times[i])/2].Microseconds())
		}
		b.ReportMetric(median(0), "µs/100k")
		b.ReportMetric(median(1), "µs/1M")
		b.ReportMetric(median(1)/median(0), "ratio")
	}
	b.Run("redis", read)
	for _, d := range desks {
		d.configureArchive(inDatabase)
		for must(d.movePage(d.archive)) {
		}
		d.awaitMove()
	}
	b.Run("postgres", read)
}
