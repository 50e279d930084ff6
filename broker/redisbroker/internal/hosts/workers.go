package hosts

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"parley/broker/redisbroker/internal/record"
)

// WorkerReport is what a host knows of one external worker on one queue.
type WorkerReport struct {
	Queue, Name, Client string
	Running             int       // negative if the worker does not say
	LastPoll            time.Time // only in a listing
}

const (
	maxWorkers      = 2000 // reports per namespace, and unwritten ones per host; further ones are dropped
	workersPerWrite = 200
	workerFlush     = time.Second // a host writes at most this often, however many requests it serves
	workerTimeout   = 10 * time.Second
)

// pendingWorkers are the reports that are not yet in Redis, by queue|name.
type pendingWorkers struct {
	mu      sync.Mutex // guards reports
	reports map[string]pendingWorker
}

type pendingWorker struct {
	state  string // running|client
	polled bool
	ttl    time.Duration
}

func (hs *Hosts) workerKeys() []string {
	return []string{hs.conn.Keys().Key("hosts:workers"), hs.conn.Keys().Key("hosts:worker_reports")}
}

// NoteWorker lists a worker for ttl. It does not wait for Redis.
func (hs *Hosts) NoteWorker(w WorkerReport, polled bool, ttl time.Duration) {
	id, pending := record.Escape(w.Queue)+"|"+record.Escape(w.Name), &hs.workers
	pending.mu.Lock()
	defer pending.mu.Unlock()
	if pending.reports == nil {
		pending.reports = map[string]pendingWorker{}
		time.AfterFunc(workerFlush, hs.flushWorkers)
	}
	if old, known := pending.reports[id]; known || len(pending.reports) < maxWorkers {
		pending.reports[id] = pendingWorker{strconv.Itoa(w.Running) + "|" + record.Escape(w.Client), polled || old.polled, ttl}
	}
}

// writeWorkers stores reports as last poll|running|client. KEYS: workerKeys. ARGV 1: maxWorkers, then id, state, polled and ttl of each.
const writeWorkers = `local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local function int(n) return string.format('%.0f', n) end
local expired = redis.call('ZRANGEBYSCORE', KEYS[1], '-inf', int(now), 'LIMIT', '0', '200')
redis.call('ZREM', KEYS[1], '', unpack(expired))
redis.call('HDEL', KEYS[2], '', unpack(expired))
for i = 2, #ARGV, 4 do
  local id, state, polled, ttl = ARGV[i], ARGV[i + 1], ARGV[i + 2] == '1', ARGV[i + 3]
  local old = redis.call('HGET', KEYS[2], id)
  if old or redis.call('ZCARD', KEYS[1]) < tonumber(ARGV[1]) then
    redis.call('HSET', KEYS[2], id, (polled and int(now) or string.match(old or '', '^%d*')) .. '|' .. state)
    redis.call('ZADD', KEYS[1], int(now + ttl), id)
  end
end
redis.call('PEXPIRE', KEYS[1], '600000')
return redis.call('PEXPIRE', KEYS[2], '600000')`

// flushWorkers drops what it cannot write, since each worker's next request repeats it.
func (hs *Hosts) flushWorkers() {
	hs.workers.mu.Lock()
	reports := hs.workers.reports
	hs.workers.reports = nil
	hs.workers.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), workerTimeout)
	defer cancel()
	for ids := range slices.Chunk(slices.Collect(maps.Keys(reports)), workersPerWrite) {
		args := []any{maxWorkers}
		for _, id := range ids {
			args = append(args, id, reports[id].state, record.Flag(reports[id].polled), reports[id].ttl.Milliseconds())
		}
		if hs.conn.Redis().Eval(ctx, writeWorkers, hs.workerKeys(), args...).Err() != nil {
			return
		}
	}
}

// readWorkers returns id|report of each live worker. KEYS: workerKeys.
const readWorkers = `local time = redis.call('TIME')
local live = redis.call('ZRANGEBYSCORE', KEYS[1], string.format('(%.0f', time[1] * 1000 + math.floor(time[2] / 1000)), '+inf')
if #live == 0 then return live end
for i, report in ipairs(redis.call('HMGET', KEYS[2], unpack(live))) do live[i] = live[i] .. '|' .. (report or '') end
return live`

// ListWorkers returns the reports that have not expired, by queue and name.
func (hs *Hosts) ListWorkers(ctx context.Context) ([]WorkerReport, error) {
	lines, err := hs.conn.Redis().Eval(ctx, readWorkers, hs.workerKeys()).StringSlice()
	slices.Sort(lines)
	var workers []WorkerReport
	for _, line := range lines {
		if f := strings.Split(line, "|"); len(f) >= 5 {
			running, _ := strconv.Atoi(f[3])
			workers = append(workers, WorkerReport{record.Unescape(f[0]), record.Unescape(f[1]), record.Unescape(f[4]), running, record.Time(f[2])})
		}
	}
	return workers, hs.conn.Fault("list workers", err)
}
