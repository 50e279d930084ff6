-- end_backoffs: make postponed units due now, because their destination has recovered.
-- lib: names base
-- KEYS 1: meta of the queue or sub-queue.
-- ARGV 1: now in ms, '' for the server's  then pairs: the ref of a plain message or a group, and when its backoff ends. A backoff that ends later is
--   that of another attempt, and stays.
-- RETURNS how many it ended, or NOENT. The call is idempotent.
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c then return 'NOENT' end
call('HDEL', c.P .. 'meta', '_') -- a full Redis allows it, because the units can then be drained
local ended = 0
for i = 2, #ARGV, 2 do
  local due = tonumber(call('ZSCORE', c.P .. 'retry', ARGV[i]) or 0)
  if due > now and due <= tonumber(ARGV[i + 1]) then
    call('ZADD', c.P .. 'retry', int(now), ARGV[i])
    ended = ended + 1
  end
end
if ended > 0 then setdue(c, now) end
flush()
return ended
