-- link: lazy
-- jobevict: the bounds on finished jobs. The list jobs:finished has "time number state size id" of each, oldest first, so that eviction reads no
-- record. meta.jobbytes is the sum of the sizes, and meta.jobs has retention in ms, max_finished and max_wait in ms.
-- lib: jobinput
local FINISHED_BYTES = 268435456 -- MaxFinishedJobBytes in package broker
local SLACK = 1000 -- ms that a job outlives its retention, so that many go at once
local FOR_WAITERS = 2000 -- ms for which max_finished and max_size spare a job, so that those who wait for it can read its result

-- job_settings are all 0 on a queue that no longer has jobs, so its finished ones go at once.
function job_settings(c)
  local stated, bytes, input_bytes = unpack(call('HMGET', c.P .. 'meta', JOB_META.settings, JOB_META.finished_bytes, JOB_META.input_bytes))
  local retention, max_finished, max_wait = string.match(stated or '', '^(%d+) (%d+) (%d+)$')
  return {
    retention = tonumber(retention or 0), max_finished = tonumber(max_finished or 0), max_wait = tonumber(max_wait or 0),
    bytes = tonumber(bytes or 0), input_bytes = tonumber(input_bytes or 0),
  }
end

-- Finished jobs get only the part of max_size that messages leave free.
local function byte_limit(c)
  if not find(c.gate or '', 'q', 1, true) then return FINISHED_BYTES end
  return math.min(FINISHED_BYTES, c.maxsize - lazy.quota_used(c))
end

-- Large inputs get only the room that results leave. trim_inputs reports whether there may be more to drop.
local function trim_inputs(c, settings, most)
  return settings.input_bytes > 0 and lazy.drop_inputs(c, settings.input_bytes, byte_limit(c) - settings.bytes, most)
end

local function delete_jobs(c, jobs)
  local journals, ids, by_state, unused = {}, {}, {}, {}
  for i, job in ipairs(jobs) do
    ids[i] = job.id
    if job.size > #job.id then journals[#journals + 1] = journal_key(job) end
    by_state[job.state] = by_state[job.state] or {}
    table.insert(by_state[job.state], job.number)
  end
  call('LPOP', c.P .. JOB_KEY.finished, int(#jobs))
  delete_records(jobs)
  if #journals > 0 then call('UNLINK', unpack(journals)) end
  for _, state in ipairs({'completed', 'cancelled', 'failed'}) do
    if by_state[state] then call('ZREM', c.P .. JOB_KEY.index .. state, unpack(by_state[state])) end
  end
  for i, current in ipairs(hmget(c.P .. JOB_KEY.ids, ids, #ids)) do
    if current == jobs[i].number then unused[#unused + 1] = ids[i] end
  end
  hdel(c.P .. JOB_KEY.ids, unused, #unused)
end

-- evict deletes, among the oldest most of count finished jobs, those that exceed a bound or ended by the time expired. It returns when to look
-- again, or 0 when none is left.
local function evict(c, settings, count, most, expired)
  local limit, jobs, again = byte_limit(c), {}, the_time
  for _, entry in ipairs(call('LRANGE', c.P .. JOB_KEY.finished, '0', int(most - 1))) do
    local time, number, state, size, id = string.match(entry, '^(%d+) (%d+) (%a+) (%d+) (.*)$')
    local fits = count <= settings.max_finished and settings.bytes <= limit
    local kept_until = tonumber(time) + (fits and settings.retention + SLACK or FOR_WAITERS)
    if tonumber(time) > expired and (fits or kept_until > the_time and settings.bytes <= FINISHED_BYTES) then
      again = kept_until
      break
    end
    jobs[#jobs + 1] = {number = number, key = record_key(c.P, number), state = state, id = id, size = tonumber(size)}
    count, settings.bytes = count - 1, settings.bytes - tonumber(size)
  end
  if #jobs > 0 then delete_jobs(c, jobs) end
  return count > 0 and again or 0
end

-- keep_finished adds entries of that many bytes to the finished jobs, and evicts about as many if a bound is exceeded. due does the rest.
function keep_finished(c, entries, bytes)
  local key, settings = c.P .. JOB_KEY.finished, job_settings(c)
  call_chunked('RPUSH', key, entries, 1, #entries)
  local count = call('LLEN', key)
  if count == 0 then return end
  settings.bytes = settings.bytes + bytes
  local again = the_time + settings.retention + SLACK
  if count > settings.max_finished or settings.bytes > byte_limit(c) then
    again = evict(c, settings, count, math.min(#entries + 16, BUDGET_ENTRIES), 0)
  end
  call('HSET', c.P .. 'meta', JOB_META.finished_bytes, int(settings.bytes))
  if trim_inputs(c, settings, #entries + 16) then again = the_time end
  if again > 0 then setdue(c, again) end
end

-- evict_finished is the maintenance task. It returns when to look again, 0 for never.
function evict_finished(c, now)
  local settings, key = job_settings(c), c.P .. JOB_KEY.finished
  local oldest = tonumber(string.match(call('LINDEX', key, '0') or '', '^%d+') or now)
  local count, expired = call('LLEN', key), now - settings.retention
  local again = count > 0 and oldest + settings.retention + SLACK or 0
  if oldest <= expired or count > settings.max_finished or settings.bytes > byte_limit(c) then
    again = evict(c, settings, count, BUDGET_ENTRIES, expired)
    call('HSET', c.P .. 'meta', JOB_META.finished_bytes, int(settings.bytes))
  end
  return trim_inputs(c, settings, BUDGET_ENTRIES) and now or again
end
