-- schedule: make, alter, pause or remove the schedules whose service is served by this queue. A schedule that stays the same keeps its
-- armed instant, so applying again neither skips nor doubles a run.
-- lib: names base instant
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: meta.sdv as the caller read it, before it read the catalog  3: version of that catalog
--   4: number of schedules, then name, record (spec|zone|to|type|key|body; to is '' for the queue itself), first instant (see
--   instant; '' while it is paused) of each. An empty record removes the schedule. The caller keeps each call within the budget.
-- RETURNS how many were made, altered, paused or removed; or MOVED, and nothing has changed, when another version has written since.
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c then return 0 end
local writer = call('HGET', KEYS[1], 'sdv') or ''
if writer ~= ARGV[2] and writer ~= ARGV[3] then return 'MOVED' end
local changed = 0
local at = 5
for _ = 1, tonumber(ARGV[4]) do
  local name, record, first = ARGV[at], ARGV[at + 1], ARGV[at + 2]
  at = at + 3
  local armed = call('ZSCORE', c.P .. 'sd', name)
  if record == '' then
    changed = changed + call('HDEL', c.P .. 'sdr', name)
    for _, k in ipairs({'sdn', 'sdh', 'sdl'}) do call('HDEL', c.P .. k, name) end
    call('ZREM', c.P .. 'sd', name)
  elseif first == '' then
    call('HSET', c.P .. 'sdr', name, record)
    if armed then
      call('ZREM', c.P .. 'sd', name)
      call('HDEL', c.P .. 'sdn', name)
      changed = changed + 1
    end
  elseif not armed or call('HGET', c.P .. 'sdr', name) ~= record then
    call('HSET', c.P .. 'sdr', name, record)
    arm_cron(c, 'sd', name, first_instant(now, first))
    changed = changed + 1
  end
end
if writer ~= ARGV[3] then pcall_('HSET', KEYS[1], 'sdv', ARGV[3]) end -- a full Redis rejects it only if nothing was written
if changed > 0 then c.dirty = true end
flush()
return changed
