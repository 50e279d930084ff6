-- recall: hand out messages that are deferred, by their numbers, each under a lock token of its own: all of them, or none (ST-6). One whose time to
-- live is over ends instead (TL-8), and then none is handed out.
-- lib: names base entry lock stored foreign waits notify park attempt dead giveback dialog transmit fairindex take backlog fresh pick lists lapse
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: lease ms, of each token  3: who receives, for people; then for each message its number and its
--   token, never used before.
-- RETURNS what receive returns; or NOENT, OFF, EXISTS when one of the tokens is in use, MISSING and the numbers that are not deferred, joined by blanks.
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if c and is_fenced(c) then return fence_error(c) end
if not c then return 'NOENT' end
if not can_receive(c) then return 'OFF' end
local P, ms, client = c.P, tonumber(ARGV[2]), ARGV[3]
local refs, tokens, missing = {}, {}, {}
for i = 4, #ARGV, 2 do
  if call('ZSCORE', P .. 'rd', ARGV[i + 1]) then return 'EXISTS' end
  local ref = call('ZRANGEBYSCORE', P .. 'df', ARGV[i], ARGV[i])[1]
  if ref then refs[#refs + 1] = ref else missing[#missing + 1] = ARGV[i] end
  tokens[#tokens + 1] = ARGV[i + 1]
end
call('HDEL', P .. 'meta', '_')
local heads, bodies = {}, {}
for i, ref in ipairs(refs) do
  heads[i], bodies[i] = read(c, ref)
  if not heads[i] or expired(c, heads[i], now, '') then
    missing[#missing + 1] = int(seq_of(ref))
    if heads[i] then
      lapse(c, now, ref, heads[i], bodies[i], '')
      c.deferred = c.deferred - 1
    end
  end
end
if #missing > 0 then
  flush()
  return 'MISSING ' .. table.concat(missing, ' ')
end

local H = hand_new(c, '', now, 1, {}, 0, false, '')
local counts, till = counts_of(c, refs), int(now + ms)
for i, ref in ipairs(refs) do
  local token, at = tokens[i], expiry_of(heads[i], c.ttl)
  rename(c, {ref}, 1, 1, token)
  call('ZADD', P .. 'df', int(-seq_of(ref)), ref)
  if at then expires(c, ref, at) end
  call('ZADD', P .. 'rd', till, token)
  call('HSET', P .. 'win', token, int(size_of(heads[i], bodies[i])) .. ' ' .. ref .. ' \n@' .. client .. '\n')
  emit(H, int(i - 1), '', {{ref, heads[i], bodies[i], counts and counts[ref]}})
end
c.deferred, c.locked = c.deferred - #refs, c.locked + #refs
c.dirty = true
setdue(c, now + ms)
flush()
emit_endpoints(H)
return reply_of(H, table.concat(H.win, '', 1, H.nw), {status = 'ON', now = now, ready = c.ready, next_due = c.nextdue, unit_count = H.units})
