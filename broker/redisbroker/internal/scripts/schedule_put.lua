-- schedule_put: set or delete a run-time schedule in the namespace's registry, and mark it pending until its queues have followed.
-- lib: names base
-- KEYS 1: version of the namespace.
-- ARGV 1: now in ms, '' for the server's  2: version of the catalog that the caller checked the schedule against  3: name
--   4: digest and queue of the entry that the caller read, a line each; '' for none  5: the new entry (package schedule), '' deletes
--   6: f when it needs no room, so that a full Redis does it too  7: how many schedules a queue may have  8: the words of the event, to the end.
-- RETURNS DONE; or, with nothing changed, MOVED when the catalog or the entry has changed since, or FULL when the queue has its quota.
local now = clock(ARGV[1])
local N, name, entry = sub(KEYS[1], 1, -8), ARGV[3], ARGV[5]
local S = N .. 'schedules'

-- is_full avoids ZLEXCOUNT, which the ACLs of existing users lack. Its search takes linear time, so it runs only in a namespace with that many.
local function is_full(queue)
  local index, quota = N .. 'schedules:by_queue', tonumber(ARGV[7])
  if call('ZCARD', index) < quota then return false end
  return #call('ZRANGE', index, '[' .. queue .. '\n', '(' .. queue .. '\11', 'BYLEX', 'LIMIT', int(quota - 1), '1') > 0
end

local old = call('HGET', S, name) or ''
if old == entry then return 'DONE' end -- a repeat
local old_digest, old_queue = string.match(old, '^(%d+)\n([^\n]+)')
local digest, queue = string.match(entry, '^(%d+)\n([^\n]+)')
if (call('GET', KEYS[1]) or '') ~= ARGV[2] or (old_queue and old_digest .. '\n' .. old_queue or '') ~= ARGV[4] then return 'MOVED' end
if queue and queue ~= old_queue and is_full(queue) then return 'FULL' end
if ARGV[6] == 'f' then call('HDEL', S, '') end
local revision = call('INCR', N .. 'schedules:revision')
if old_queue then
  if call('HINCRBY', N .. 'schedules:sums', old_queue, '-' .. old_digest) == 0 then call('HDEL', N .. 'schedules:sums', old_queue) end
  call('ZREM', N .. 'schedules:by_queue', old_queue .. '\n' .. name)
end
if queue then
  call('HSET', S, name, entry)
  call('ZADD', N .. 'schedules:names', '0', name)
  call('ZADD', N .. 'schedules:by_queue', '0', queue .. '\n' .. name)
  call('HINCRBY', N .. 'schedules:sums', queue, digest)
else
  call('HDEL', S, name)
  call('ZREM', N .. 'schedules:names', name)
end
local pending = {int(revision)}
for former in string.gmatch(call('HGET', N .. 'schedules:pending', name) or '', '\n([^\n]+)') do
  if former ~= old_queue and former ~= queue then pending[#pending + 1] = former end
end
if old_queue ~= queue then pending[#pending + 1] = old_queue end
call('HSET', N .. 'schedules:pending', name, table.concat(pending, '\n'))
call('XADD', N .. 'events', 'MAXLEN', '~', '10000', '*', 'time', int(now), unpack(ARGV, 8))
pcall_('PUBLISH', 'parley:' .. sub(N, 2, -3) .. ':wake5', 'e ' .. N .. 'events')
return 'DONE'
