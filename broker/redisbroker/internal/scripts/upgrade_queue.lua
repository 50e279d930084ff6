-- upgrade_queue: one step of converting a queue of an earlier format, with its sub-queues. The first step moves each status to the field
-- upgrading, where no release looks for it. The last one moves it to status5.
-- lib: none
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: 1 if release 0.1 may have written to it since its indexes were last rebuilt.
-- RETURNS DONE, also if there was nothing to do; MORE; INDEXES or JOBS, when upgrade_indexes or upgrade_jobs must run before the next step.
local call = redis.call
local DAY_MS = 86400000
local prefix = string.sub(KEYS[1], 1, -#'meta' - 1)
local entities = {prefix .. 'd:', prefix .. 't:', prefix}

local function describe(stream)
  local reply, info = redis.pcall('XINFO', 'STREAM', stream), {}
  for i = 1, reply.err and 0 or #reply, 2 do info[reply[i]] = reply[i + 1] end
  return info
end

-- drop_empty_nodes removes what the trimming of releases up to 0.4 left at the head of a stream. Redis 8.8 cannot load a snapshot with such a node.
local function drop_empty_nodes(stream)
  local before = describe(stream)
  local nodes = before['radix-tree-keys'] or 0 -- the embedded server has none
  if nodes <= math.min(before.length or 0, 1) then return end
  local number, part = string.match(before['last-generated-id'], '^(%d+)-(%d+)$')
  local past_the_end = number .. '-' .. string.format('%d', part + 1)
  local keep_from = before.length > 0 and before['first-entry'][1] or past_the_end
  call('XTRIM', stream, 'MINID', keep_from)
  if describe(stream)['radix-tree-keys'] == nodes then return end
  -- A trim that deletes no entry reaches neither replicas nor the AOF. XADD does, with its trim.
  call('XADD', stream, 'MINID', keep_from, past_the_end, '', '')
  call('XDEL', stream, past_the_end)
end

-- plan_indexes leaves the hash migration only where upgrade_indexes has work. An earlier release may have begun that work, or found it inexact.
local function plan_indexes(entity, bytes)
  local phase, again = unpack(call('HMGET', entity .. 'migration', 'phase', 'again'))
  call('DEL', entity .. 'migration')
  if ARGV[2] == '1' or phase or again or tonumber(bytes or 0) < 0 then call('HSET', entity .. 'migration', 'phase', '1') end
end

local function convert_jobs(meta)
  local settings, byte_limit, inbox, held = unpack(call('HMGET', meta, JOB_META.settings, 'jobbytelimit', JOB_META.inbox, 'held'))
  local has_jobs = (settings or '') ~= ''
  call('HDEL', meta, 'jobbytelimit', 'joblisted', 'jobsuspect', 'jobbalance')
  if has_jobs then call('HSET', meta, JOB_META.settings, settings .. ' ' .. ((byte_limit or '') ~= '' and byte_limit or '0')) end
  if call('EXISTS', prefix .. JOB_KEY.ids, prefix .. JOB_KEY.finished) > 0 then call('HSET', meta, 'packing', '1 0') end
  if has_jobs or held then call('HSET', meta, 'nextdue', '1') end -- some releases left work out of it, which due finds
  if inbox and inbox ~= '0' then -- 0.4 and 0.5 wrote 1. Later releases replaced that with the time, after which such a host counted for another day
    local now = tonumber(ARGV[1]) or call('TIME')[1] * 1000 + 1000
    call('HSET', meta, JOB_META.inbox, string.format('%d', inbox == '1' and now or math.min(inbox + DAY_MS, now)))
  end
end

for _, entity in ipairs(entities) do
  local meta = entity .. 'meta'
  local status, state, bytes = unpack(call('HMGET', meta, 'status', 'state', 'bytes'))
  if status or state then
    call('HDEL', meta, 'status', 'state', 'format') -- first, since a full Redis allows it
    call('HSET', meta, 'upgrading', status or state)
    if entity == prefix then convert_jobs(meta) else call('HSETNX', meta, 'gate', '') end
    drop_empty_nodes(entity .. 's:5')
    plan_indexes(entity, bytes)
  end
end

local overlaps = call('HRANDFIELD', prefix .. 'sdo', '100')
for _, name in ipairs(overlaps) do
  call('HDEL', prefix .. 'sdo', name)
  local record = call('HGET', prefix .. 'sdr', name)
  local _, separators = string.gsub(record or '', '|', '')
  if record then call('HSET', prefix .. 'sdr', name, record .. string.rep('|', 6 - separators) .. 'skip') end
end
if #overlaps == 100 then return 'MORE' end
if call('EXISTS', prefix .. 'migration', prefix .. 'd:migration', prefix .. 't:migration') > 0 then return 'INDEXES' end
if call('HEXISTS', KEYS[1], 'packing') == 1 then return 'JOBS' end

for _, entity in ipairs(entities) do
  local status = call('HGET', entity .. 'meta', 'upgrading')
  if status then
    call('HDEL', entity .. 'meta', 'upgrading')
    call('HSET', entity .. 'meta', 'status5', status)
  end
end
return 'DONE'
