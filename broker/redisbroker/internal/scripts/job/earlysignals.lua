-- link: lazy
-- earlysignals: signals and cancels that wait for their job. Each has a sequence number of the queue.
-- early: number → arrival time, wait in ms, rest of the header and body, a line each. early:all has the numbers in order,
-- early:due by their next check, and early:job:<id> those of one job. meta.early and meta.earlybytes count them.
-- lib: delivery
local SOONEST_CHECK, LATEST_CHECK = 1000, 60000 -- ms. Checks find jobs that a receipt restored

local function numbers_key(c, id) return c.P .. JOB_KEY.early_of_job .. id end

function early_signal(c, number)
  local stored = call('HGET', c.P .. JOB_KEY.early, number) or ''
  charge(SINGLY, #stored)
  local _, last, arrived, wait, rest = find(stored, '^(%d+)\n(%d+)\n([^\n]*)\n')
  return last and {
    owner = '', ttl = wait, rest = rest, body = sub(stored, last + 1), arrived = tonumber(arrived), expires = arrived + wait,
  }
end

local function check_at(c, number, time)
  call('ZADD', c.P .. JOB_KEY.early_due, int(time), number)
  setdue(c, time)
end

local function count_early(c, bytes)
  local signals = call('HLEN', c.P .. JOB_KEY.early)
  c.dirty = true
  if signals == 0 then return call('HDEL', c.P .. 'meta', JOB_META.early_count, JOB_META.early_bytes) end
  call('HSET', c.P .. 'meta', JOB_META.early_count, int(signals))
  call('HINCRBY', c.P .. 'meta', JOB_META.early_bytes, int(bytes))
end

-- index_early_signal puts a cancel ahead of the job's signals, so that no number of them lets the job begin.
function index_early_signal(c, number, m)
  call('ZADD', c.P .. JOB_KEY.early_all, number, number)
  call('ZADD', numbers_key(c, signal_job_id(m)), signal_name(m) and number or '0', number)
  check_at(c, number, the_time + SOONEST_CHECK)
end

function is_early_signal_indexed(c, number, m)
  return call('ZSCORE', c.P .. JOB_KEY.early_due, number) and call('ZSCORE', numbers_key(c, signal_job_id(m)), number)
end

function keep_early_signal(c, m)
  local new = number(c, nil)
  call('HSET', c.P .. JOB_KEY.early, new, table.concat({the_time_text, m.ttl, m.rest, m.body}, '\n'))
  index_early_signal(c, new, m)
  count_early(c, signal_size(m))
  c.jobs.has_early = true
end

-- remove_early_signal takes no m if the signal's record is lost.
function remove_early_signal(c, number, m)
  call('HDEL', c.P .. JOB_KEY.early, number)
  call('ZREM', c.P .. JOB_KEY.early_all, number)
  call('ZREM', c.P .. JOB_KEY.early_due, number)
  if m then call('ZREM', numbers_key(c, signal_job_id(m)), number) end
  count_early(c, m and -signal_size(m) or 0)
end

local function expire_signal(c, m)
  local description = 'no job ' .. signal_job_id(m) .. ' was started within ' .. int(math.ceil(m.ttl / 1000)) .. ' s'
  undelivered(c, the_time, c.name, m, 'JobNotFound', description)
end

-- release_early_signals gives the job with that id its early signals in order. If there is no such job, it dead-letters
-- the expired ones. It reports whether none is left; maintenance does what exceeds the budget.
function release_early_signals(c, id)
  local key, job = numbers_key(c, id), c.jobs and job_with_id(c, id)
  local first = call('ZRANGE', key, '0', '0')[1]
  while first do
    local m = early_signal(c, first)
    if m and not job and m.expires > the_time then return false end
    remove_early_signal(c, first, m)
    if not m then
      call('ZREM', key, first)
    elseif not is_repeated_signal(c, m) then
      if job then apply_signal(c, job, m) else expire_signal(c, m) end
    end
    first = call('ZRANGE', key, '0', '0')[1]
    if first and exhausted() then
      check_at(c, first, the_time)
      return false
    end
  end
  return true
end

-- check_early_signal is for a member of early:due that is due.
function check_early_signal(c, number)
  local m = early_signal(c, number)
  if not m then return remove_early_signal(c, number) end
  local pause = math.min(the_time - m.arrived, m.expires - the_time, LATEST_CHECK)
  check_at(c, number, the_time + math.max(pause, SOONEST_CHECK))
  release_early_signals(c, signal_job_id(m))
end

-- purge_early_signals deletes at most limit of those up to a number. It returns how many, and whether more may be left.
function purge_early_signals(c, up_to, limit)
  local numbers = call('ZRANGEBYSCORE', c.P .. JOB_KEY.early_all, '-inf', up_to, 'LIMIT', '0', int(limit))
  for i, number in ipairs(numbers) do
    local signal = early_signal(c, number)
    if signal then forget_delivery_of_rest(c, signal.rest) end
    remove_early_signal(c, number, signal)
    if i == limit or exhausted() then return i, true end
  end
  return #numbers, false
end
