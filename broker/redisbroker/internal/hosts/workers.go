package hosts

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"parley/broker/redisbroker/internal/record"
	"parley/internal/model/workernote"
)

const (
	maxWorkers      = 2000 // reports per namespace, and unwritten ones per host; further ones are dropped
	workersPerWrite = 100
	workerFlush     = time.Second // a host writes at most this often, however many requests it serves
	workerTimeout   = 10 * time.Second
	workerLinger    = time.Minute // for which an unresponsive worker stays listed
	maxSilence      = 10 * time.Minute
)

// pendingWorkers are the notes that are not yet in Redis, by queue|name.
type pendingWorkers struct {
	mu    sync.Mutex // guards notes
	notes map[string]pendingWorker
}

// pendingWorker is the sum of a worker's notes. IsPoll, Wait and polledAt are those of the last poll.
type pendingWorker struct {
	workernote.Note
	seenAt, polledAt time.Time
}

func (hs *Hosts) workerKeys() (expiries, reports, byQueue string) {
	keys := hs.conn.Keys()
	return keys.Key("hosts:workers"), keys.Key("hosts:worker_reports"), keys.Key("hosts:queue_workers")
}

// NoteWorker records a worker's request. It does not wait for Redis: notes are written in the background, once a second.
func (hs *Hosts) NoteWorker(note workernote.Note) {
	id, pending, now := record.Escape(note.Queue)+"|"+record.Escape(note.Name), &hs.workers, time.Now()
	pending.mu.Lock()
	defer pending.mu.Unlock()
	if pending.notes == nil {
		pending.notes = map[string]pendingWorker{}
		time.AfterFunc(workerFlush, hs.flushWorkers)
	}
	old, isKnown := pending.notes[id]
	hasNoRoom, isLate := !isKnown && len(pending.notes) >= maxWorkers, old.HasLeft && note.Wait == 0
	if hasNoRoom || isLate {
		return
	}
	sum := pendingWorker{note, now, now}
	if !note.IsPoll {
		sum.IsPoll, sum.Wait, sum.polledAt = old.IsPoll, old.Wait, old.polledAt
	}
	if note.IsRunningStale && isKnown {
		sum.Running, sum.IsRunningStale = old.Running, old.IsRunningStale
	}
	pending.notes[id] = sum
}

// writeWorkers merges notes into the reports, which are last poll|end of the open poll|last seen|end of the silence|running|client, or
// left|time. Hosts write their notes in any order, so each note has its age. KEYS: workerKeys.
// ARGV 1: now in ms, or empty for the server's  2: maxWorkers  3: workerLinger, then the arguments of merge for each note.
const writeWorkers = `local NAMES_PER_QUEUE = 5
local LEFT_FOR = 3000 -- ms in which other hosts may still write notes from before a worker left
local JITTER = 100 -- ms by which the times of two hosts' notes may be wrong
local time = redis.call('TIME')
local now = tonumber(ARGV[1]) or time[1] * 1000 + math.floor(time[2] / 1000)
local function int(n) return string.format('%.0f', n) end

-- index keeps name|until| of a queue's most recent workers.
local function index(id, online_until)
  local queue, name = string.match(id, '^([^|]*)|(.*)$')
  local kept = {online_until > now and name .. '|' .. int(online_until) .. '|' or nil}
  for other, ends in string.gmatch(redis.call('HGET', KEYS[3], queue) or '', '([^|]*)|(%d+)|') do
    if other ~= name and tonumber(ends) > now and #kept < NAMES_PER_QUEUE then kept[#kept + 1] = other .. '|' .. ends .. '|' end
  end
  if #kept > 0 then redis.call('HSET', KEYS[3], queue, table.concat(kept)) else redis.call('HDEL', KEYS[3], queue) end
end

local function store(id, report, online_until, listed_until)
  redis.call('HSET', KEYS[2], id, report)
  redis.call('ZADD', KEYS[1], int(listed_until), id)
  index(id, online_until)
end

local function merge(id, flags, age, silence, poll_age, wait, running, client)
  local old, seen, polled = redis.call('HGET', KEYS[2], id), now - age, string.find(flags, 'p') and now - poll_age
  local is_anonymous = not polled and running == '-1' -- it need not be from a worker
  if not old and (is_anonymous or redis.call('ZCARD', KEYS[1]) >= tonumber(ARGV[2])) then return end
  if string.find(flags, 'l') then return store(id, 'left|' .. int(seen), 0, now + LEFT_FOR) end
  local left_at = tonumber(string.match(old or '', '^left|(%d+)') or '')
  local polls_again = left_at and polled and wait ~= '0' and polled > left_at
  if left_at and not polls_again then return end

  local last_poll, poll_until, last_seen, silent_until, last_running = string.match(old or '', '^(%d+)|(%d+)|(%d+)|(%d+)|([^|]*)')
  last_poll, poll_until, last_seen = tonumber(last_poll or 0), tonumber(poll_until or 0), tonumber(last_seen or 0)
  if polled and wait ~= '0' then
    poll_until = math.max(poll_until, polled + wait)
  elseif polled and polled > last_poll + JITTER then
    poll_until = 0
  end
  if seen < last_seen or string.find(flags, 's') then running = last_running or running end
  silent_until = seen < last_seen and tonumber(silent_until) or seen + silence
  local online_until = math.max(poll_until, silent_until)
  local report = {int(math.max(last_poll, polled or 0)), int(poll_until), int(math.max(last_seen, seen)), int(silent_until), running, client}
  store(id, table.concat(report, '|'), online_until, online_until + ARGV[3])
end

local expired = redis.call('ZRANGEBYSCORE', KEYS[1], '-inf', int(now), 'LIMIT', '0', '100')
redis.call('ZREM', KEYS[1], '', unpack(expired))
redis.call('HDEL', KEYS[2], '', unpack(expired))
for _, id in ipairs(expired) do index(id, 0) end
for i = 4, #ARGV, 8 do merge(unpack(ARGV, i, i + 7)) end
for _, key in ipairs(KEYS) do redis.call('PEXPIRE', key, '900000') end
return 0`

// flushWorkers drops what it cannot write, since each worker's next request repeats it.
func (hs *Hosts) flushWorkers() {
	hs.workers.mu.Lock()
	notes := hs.workers.notes
	hs.workers.notes = nil
	hs.workers.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), workerTimeout)
	defer cancel()
	expiries, reports, byQueue := hs.workerKeys()
	for ids := range slices.Chunk(slices.Collect(maps.Keys(notes)), workersPerWrite) {
		args := []any{hs.conn.Now(), maxWorkers, workerLinger.Milliseconds()}
		for _, id := range ids {
			n := notes[id]
			args = append(args, id, n.flags(), time.Since(n.seenAt).Milliseconds(), min(n.Silence, maxSilence).Milliseconds(),
				time.Since(n.polledAt).Milliseconds(), min(n.Wait, maxSilence).Milliseconds(), strconv.Itoa(n.Running), record.Escape(n.Client))
		}
		if hs.conn.Redis().Eval(ctx, writeWorkers, []string{expiries, reports, byQueue}, args...).Err() != nil {
			return
		}
	}
}

func (n *pendingWorker) flags() (letters string) {
	if n.IsPoll {
		letters += "p"
	}
	if n.IsRunningStale {
		letters += "s"
	}
	if n.HasLeft {
		letters += "l"
	}
	return letters
}
