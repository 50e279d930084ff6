-- suspect: say whether readers or lock tokens still hold suspects of a crash (lazy/suspects.lua), and perhaps note that their attempts begin.
-- lib: names base entry lock stored foreign waits notify park attempt suspects dead giveback dialog transmit scheduled reach gate fairindex
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: '' to check only; else the attempts begin, and the process has room for so many more
--   then for each message: how the holder's name begins, its ref and its group.
-- RETURNS when a crash last hit a suspect of the queue, in ms or 0; then for each message ended, or if it is held,
--   what probation_end returns. The call is idempotent.
local now, room = clock(ARGV[1]), tonumber(ARGV[2])
local queue = open(sub(KEYS[1], 1, -5))
local reply = {queue and call('HGET', KEYS[1], 'crashed') or '0'}

local function is_held(holder_prefix, ref)
  local stream, id = lane_of(queue, ref)
  local holder = holder_of(queue, stream, id, true) or ''
  if sub(holder, 1, #holder_prefix) ~= holder_prefix then return false end
  if tonumber(call('ZSCORE', queue.P .. 'rd', holder) or 0) >= now then return true end
  reply[1] = int(now) -- a crash that reap has not seen yet
  return false
end

local begins = queue and room
if begins then call('HDEL', KEYS[1], '_') end -- a full Redis allows it, because the messages can then be drained
for i = 3, #ARGV, 3 do
  local ref, group = ARGV[i + 1], ARGV[i + 2]
  if queue and is_held(ARGV[i], ref) then
    reply[#reply + 1] = probation_end(queue, now, group, ref)
    if begins then begin_admission(queue, group, ref) end
  else
    reply[#reply + 1] = 'ended'
  end
end
if begins then
  wake_suspects(queue, now, room)
  flush()
end
return reply
