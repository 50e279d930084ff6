-- link: lazy
-- signalquota: the signals that count towards max_size. The hash jobs:signals has their bytes for each job number, and the sum as total. Scripts
-- cannot read a journal, so a job's signals count until it has awaited them all, and never for more than its journal and mail hold.
-- The output of an unfinished job counts as its signals do.
-- lib: jobrecord

function has_quota(c) return find(c.gate, 'q', 1, true) ~= nil end

function signal_bytes(c)
  return (call('HGET', c.P .. JOB_KEY.quota, QUOTA.total) or 0) + (call('HGET', c.P .. 'meta', JOB_META.early_bytes) or 0)
end

function count_signal(c, job, bytes)
  call('HINCRBY', c.P .. JOB_KEY.quota, job.number, int(bytes))
  call('HINCRBY', c.P .. JOB_KEY.quota, QUOTA.total, int(bytes))
end

local function bytes_still_held(job)
  if not unfinished(job) then return 0 end
  local flow = job.flow and flow_of(job) or {signals = 0, bytes = 0}
  local unread = flow.signals + tonumber(read_field(job, FIELD.signals) or 0)
  return (unread > 0 and flow.bytes + (job.mail or 0) or 0) + (job.output or 0)
end

-- release_signals stops counting what the job with that number no longer holds.
function release_signals(c, number)
  local key = c.P .. JOB_KEY.quota
  local counted = tonumber(call('HGET', key, number) or 0)
  local held = counted > 0 and math.min(counted, bytes_still_held(job_numbered(c, number))) or 0
  if held == counted then return end
  if call('HINCRBY', key, QUOTA.total, int(held - counted)) <= 0 then return call('DEL', key) end
  if held > 0 then call('HSET', key, number, int(held)) else call('HDEL', key, number) end
end

-- recount_signals checks the next few jobs, because earlier releases ended jobs without releasing their signals.
function recount_signals(c)
  local key = c.P .. JOB_KEY.quota
  local cursor, page = unpack(call('HSCAN', key, call('HGET', key, QUOTA.cursor) or '0', 'COUNT', '16'))
  if #page == 0 and cursor == '0' then return call('HDEL', key, QUOTA.cursor) end
  call('HSET', key, QUOTA.cursor, cursor)
  for i = 1, #page, 2 do
    if tonumber(page[i]) then release_signals(c, page[i]) end
  end
end
