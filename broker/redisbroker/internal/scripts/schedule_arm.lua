-- schedule_arm: bring a queue's copy of a run-time schedule up to a revision of the registry. While the cron spec and zone stay, so does
-- the next run, also across a move: the old queue keeps a handover (spec|zone|next run|fired run|last run) until the new one has it.
-- lib: names base instant schedulestate
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: name, escaped  3: revision  4: set; move, which removes it and keeps a handover; or remove
--   For set, 5: spec|zone, and |skip for that overlap  6: digest  7: type|properties and the body, a line each  8: first instant (see instant), '' while it is paused
--   9: the handover of its old queue, '' for none.
-- RETURNS DONE, and after move the handover or ''; STALE and a revision, when the queue has seen a later one than the caller; NOENT.
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c then return {'NOENT'} end
local P, name, revision, action = c.P, ARGV[2], ARGV[3], ARGV[4]
local old_cron, old_digest, old_revision = string.match(call('HGET', P .. 'rsdr', name) or '', '^(.*)|(%d+)|(%d+)$')
local removed_at = call('HGET', KEYS[1], 'rsdv') or '0' -- stands in for a tombstone per name
local seen = old_revision or action == 'set' and removed_at or '0'
if tonumber(seen) > tonumber(revision) then return {'STALE', seen} end
if action ~= 'set' or old_digest == ARGV[6] or old_digest and ARGV[8] == '' then call('HDEL', KEYS[1], '_') end -- needs no room on a full Redis

local function add_to_sum(amount)
  if call('HINCRBY', P .. 'rsdr', '', amount) == 0 then call('HDEL', P .. 'rsdr', '') end
end

local function disarm()
  call('ZREM', P .. 'rsd', name)
  call('HDEL', P .. 'rsdn', name)
end

local armed = call('ZSCORE', P .. 'rsd', name)
if action ~= 'set' then
  if action == 'remove' then
    call('HDEL', P .. 'rsdh', name)
  elseif old_cron then
    call('HSET', P .. 'rsdh', name, handover_of(c, 'rsd', name, old_cron))
  end
  disarm()
  for _, key in ipairs({'rsdr', 'rsdm', 'rsdl'}) do call('HDEL', P .. key, name) end
  forget_runs(c, 'rsd', name)
  if old_digest then add_to_sum('-' .. old_digest) end
  if tonumber(revision) > tonumber(removed_at) then call('HSET', KEYS[1], 'rsdv', revision) end
  return {'DONE', call('HGET', P .. 'rsdh', name) or ''}
end

local cron, first = ARGV[5], ARGV[8]
call('HSET', P .. 'rsdr', name, cron .. '|' .. ARGV[6] .. '|' .. revision)
call('HSET', P .. 'rsdm', name, ARGV[7])
if old_digest then add_to_sum('-' .. old_digest) end
add_to_sum(ARGV[6])
if not old_cron then forget_runs(c, 'rsd', name) end -- earlier releases left them when they removed a schedule
local handover = not old_cron and (ARGV[9] ~= '' and ARGV[9] or call('HGET', P .. 'rsdh', name))
call('HDEL', P .. 'rsdh', name)
local is_taken_over = handover and take_over(c, 'rsd', name, handover, first ~= '' and timing_of(cron) or nil)
if first == '' then
  disarm()
elseif not is_taken_over and (not armed or timing_of(old_cron) ~= timing_of(cron)) then
  arm_cron(c, 'rsd', name, first_instant(now, first))
end
flush()
return {'DONE'}
