-- txdone: the first entries of a transmission stream have arrived (or are known, or the only one bounced): remove them at the source.
-- lib: names base history entry lock ids stored scheduled foreign waits notify park giveback dialog transmit reach gate fairindex
-- KEYS 1: meta of the source queue.
-- ARGV 1: now in ms, '' for the server's  2: target  3: transmitter  4: what has become of them: done; bounce; bury: they are plain and
--   become transfer dead letters; lost: the target does not know the conversation  5: code  6: text  then id and digest of each (txhead): another may have its id now, when
--   the server lost its last writes
-- RETURNS OK, GONE when none of them is there any more, LOST when another transmitter has the lease, or another server granted it.
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c then return 'GONE' end
local P, target = c.P, ARGV[2]
local l = call('HGET', P .. 'txl', target)
if not l or fields(l)[1] ~= ARGV[3] then return 'LOST' end
-- A failover or restart may have kept the lease and lost the arrival. The transmitter then starts again at txhead.
local granted_by = fields(l)[3]
if granted_by and granted_by ~= server() then return 'LOST' end

local FIRST, what, stream, there = 7, ARGV[4], P .. 'tx:' .. target, {}
for _, e in ipairs(call('XRANGE', stream, ARGV[FIRST], ARGV[#ARGV - 1], 'COUNT', int(#ARGV))) do there[e[1]] = e[2] end
local gone, any_dropped = {}, call('EXISTS', P .. 'txd') == 1
for i = FIRST, #ARGV, 2 do
  local f = there[ARGV[i]]
  if f and redis.sha1hex(table.concat(f, '\n')) == ARGV[i + 1] then gone[#gone + 1] = ARGV[i] end
end
if #gone == 0 then return 'GONE' end
call('XDEL', stream, unpack(gone))

-- done does for one entry what follows from its going.
local function done(id)
  local f, m = there[id], {}
  for i = 1, #f, 2 do m[f[i]] = f[i + 1] end
  -- What an END with error, or the end of a lifetime, has dropped meanwhile was taken off the counters then.
  local upto = any_dropped and m.from and call('HGET', P .. 'txd', m.from)
  if upto and not id_after(id, upto) then
    if id == upto then call('HDEL', P .. 'txd', m.from) end
    return
  end
  c.tx = c.tx - 1
  c.dirty = true
  if m.number and c.last_waiting > 0 then count_relayed(c, m, -1) end
  local conv = m.from and conv_get(c, m.from)
  if conv then
    conv.txn = math.max(0, conv.txn - 1)
    c.cvd[m.from] = true
    if what == 'bounce' then bounce(c, m.from, conv, ARGV[5], ARGV[6], m.rest) end
    if what == 'lost' and (conv.st == 'SO' or conv.st == 'CO') then broker_error(c, now, m.from, conv, ARGV[5], ARGV[6], m.rest) end
    if c.jobs and conv.flush then request_flush(c, m.from) end
  end
  local has_expired = what == 'bounce' and ARGV[5] == '-8489'
  if has_expired and not conv then -- the sender has ended its side, so no Error can tell it
    local message = {owner = m.from, ttl = '', rest = m.rest, body = m.body}
    undelivered(c, now, '', message, 'ConversationUnavailable', 'the lifetime of its conversation ended while it was in transmission')
  end
  if what == 'bury' then undelivered(c, now, m.to, m, ARGV[5], ARGV[6]) end
end
for _, id in ipairs(gone) do done(id) end
local s = call('HGET', P .. 'txs', target)
if s then
  local waited = fields(s)[4]
  call('HSET', P .. 'txs', target, int(now) .. '|0|' .. (waited and '|' .. waited or ''))
end
unblock(c, 'transmission to ' .. target)
if c.held then lift_drained(c) end
flush()
return 'OK'
