-- suspect: check that a reader or lock token holds a suspect of a crash (lazy/suspects.lua), and perhaps note that its attempt begins.
-- lib: names base entry lock stored foreign waits notify park attempt suspects dead giveback dialog transmit scheduled reach gate fairindex
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: how the holder's name begins  3: the message's ref  4: 1 if its attempt begins.
-- RETURNS 1 if it holds the message, and otherwise 0. The call is idempotent.
local now = clock(ARGV[1])
local holder_prefix, ref, begins = ARGV[2], ARGV[3], ARGV[4] == '1'
local queue = open(sub(KEYS[1], 1, -5))
if not queue then return 0 end
local stream, id = lane_of(queue, ref)
local holder = holder_of(queue, stream, id, true) or ''
local lease_end = tonumber(call('ZSCORE', queue.P .. 'rd', holder) or 0)
if lease_end < now or sub(holder, 1, #holder_prefix) ~= holder_prefix then return 0 end
if begins then
  call('HDEL', queue.P .. 'meta', '_') -- a full Redis allows it, because the message can then be drained
  set_suspect_state(queue, ref, 'running')
end
return 1
