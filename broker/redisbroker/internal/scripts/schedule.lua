-- schedule: make, alter, pause or remove a queue's schedules from config files. While the cron spec and zone stay, so does the next run,
-- also across a move: the old queue keeps a handover in sdm:<name> for a minute, which the caller brings to the new one.
-- lib: names base instant schedulestate
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: meta.sdv as the caller read it, before it read the catalog  3: version of that catalog
--   4: number of schedules, then name, record (spec|zone|to|type|key|body|overlap; to is '' for the queue itself), first instant (see
--   instant; '' while it is paused) of each. An empty record removes the schedule, and with move as its first instant leaves a handover.
--   Then, optionally, the handover of each; '' for none. The caller keeps each call within the budget.
-- RETURNS how many were made, altered, paused or removed; or MOVED, and nothing has changed, when another version has written since.
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c then return 0 end
local writer = call('HGET', KEYS[1], 'sdv') or ''
if writer ~= ARGV[2] and writer ~= ARGV[3] then return 'MOVED' end

-- remove and store report whether they have changed the schedule.
local function remove(name, is_moving)
  local record = call('HGET', c.P .. 'sdr', name)
  call('HDEL', c.P .. 'sdr', name)
  if record and is_moving then call('SET', c.P .. 'sdm:' .. name, handover_of(c, 'sd', name, record), 'EX', '60') end
  for _, key in ipairs({'sdn', 'sdh', 'sdl'}) do call('HDEL', c.P .. key, name) end
  call('ZREM', c.P .. 'sd', name)
  forget_runs(c, 'sd', name)
  return record
end

local function store(name, record, first, handover)
  local old_record, armed = call('HGET', c.P .. 'sdr', name), call('ZSCORE', c.P .. 'sd', name)
  if record ~= old_record then call('HSET', c.P .. 'sdr', name, record) end
  if not old_record then forget_runs(c, 'sd', name) end -- earlier releases left them when they removed a schedule
  -- Another client may have armed it without the handover, which still counts until the first run here.
  local takes_handover = handover ~= '' and call('HEXISTS', c.P .. 'sdl', name) == 0
  if takes_handover and take_over(c, 'sd', name, handover, first ~= '' and timing_of(record) or nil) then return true end
  if first == '' and armed then
    call('ZREM', c.P .. 'sd', name)
    call('HDEL', c.P .. 'sdn', name)
    return true
  end
  if first ~= '' and (not armed or timing_of(old_record) ~= timing_of(record)) then
    arm_cron(c, 'sd', name, first_instant(now, first))
    return true
  end
  return first ~= '' and record ~= old_record
end

local count, changed = tonumber(ARGV[4]), 0
for i = 0, count - 1 do
  local name, record, first = unpack(ARGV, 5 + 3 * i, 7 + 3 * i)
  local has_changed
  if record == '' then
    has_changed = remove(name, first == 'move')
  else
    has_changed = store(name, record, first, ARGV[5 + 3 * count + i] or '')
  end
  if has_changed then changed = changed + 1 end
end
if writer ~= ARGV[3] then pcall_('HSET', KEYS[1], 'sdv', ARGV[3]) end -- a full Redis rejects it only if nothing was written
if changed > 0 then c.dirty = true end
flush()
return changed
