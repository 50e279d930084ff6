-- renew: prolong a reader's lease. An expired lease is lost, even when nobody has reaped it yet.
-- lib: names base jobhash
-- KEYS 1: meta of the queue or sub-queue.
-- ARGV 1: now in ms, '' for the server's  2: reader  3: lease ms  4: number of the reader's last answered call that settled or handed
--   out something (see lib/fence.lua), '' of a token  5: of a token, for how many ms after its job's cancellation it can be renewed
-- RETURNS the end of the lease in ms, CANCELLED for a token whose job is being cancelled, or FENCED. A record with a lower number than the reader knows of is a server that lost its last
--   writes; a turn that runs beside may have raised it.
local now = clock(ARGV[1])
local P = sub(KEYS[1], 1, -5)
local lease = call('ZSCORE', P .. 'rd', ARGV[2])
if not lease or tonumber(lease) < now then return 'FENCED' end
local lease_end, is_cancelled = now + tonumber(ARGV[3]), false
if ARGV[4] ~= '' then
  local number = string.match(call('HGET', P .. 'win', ARGV[2]) or '#0', '^#(%d+)')
  if tonumber(number or 0) < tonumber(ARGV[4]) then return 'FENCED' end
elseif call('EXISTS', P .. JOB_KEY.cancelling) == 1 then
  local id = string.match(call('HGET', P .. 'win', ARGV[2]) or '', '^%d+ %S+ s:([^\n]*)\n')
  local number = id and call('HGET', P .. JOB_KEY.ids, id)
  is_cancelled = number and call('ZSCORE', P .. JOB_KEY.cancelling, number)
  if is_cancelled then -- the lock keeps the id from another job until the handler has stopped
    local limit = tonumber(read_field(record_of(P, number), FIELD.cancel) or 0) + tonumber(ARGV[5])
    lease_end = math.max(tonumber(lease), math.min(lease_end, limit))
  end
end
call('HDEL', P .. 'meta', '_') -- or a full Redis would refuse, and the reader lose what it works on
call('ZADD', P .. 'rd', int(lease_end), ARGV[2])
return is_cancelled and 'CANCELLED' or int(lease_end)
