-- txhead: the transmitter's look at one transmission stream: the oldest entries that are still wanted, under a lease.
-- lib: names base history ids stored tasks holdback
-- KEYS 1: meta of the source queue.
-- ARGV 1: now in ms, '' for the server's  2: target  3: transmitter  4: lease ms, and when the target has called an entry behind:
--   5: its id  6: its digest  7: the era it was sent in  8: a name for a new era, else ''  9: how many entries at most  10: how many its run had
-- RETURNS EMPTY; WAIT and the ms of the next try, or of the end of another's lease; ENTRY, the era to send in, 1 when the first has waited
--   since one was refused for a gap (with w if the entries may wait for room, | and this server's name), and a run of entries: of each its id, its digest, how many flat fields it has, and these.
-- A run ends with the entry that makes it a million bytes. From the first on that nobody wants any more, entries come without their fields and
-- are not sent with these: they only tell what the source still has. So whoever looks again before any of a run is removed finds it whole.
-- A server that lost its last writes may have an entry that it had sent before, or give an id again. The target then has seen what comes
-- later; it calls the entry behind. If that is still the head, a new era begins: a name of its own for this stream at the target. What is
-- moved in it may come twice, so an event tells. A run that has grown is first tried again, because another transmitter may have delivered the longer one.
-- A queue that is held back gets short runs, since its target takes only a few entries. After a behind, the run is whole again.
local RUN_BYTES, SHORT_RUN_BYTES = 1000000, 65536
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c then return {'EMPTY'} end
local P, target, me = c.P, ARGV[2], ARGV[3]
local out, bytes, run_length = {'ENTRY'}, 0, 0
local function add(id, f, bare)
  local text = table.concat(f, '\n')
  local mark = redis.sha1hex(text)
  bytes, run_length = bytes + #text, run_length + 1
  out[#out + 1] = id
  out[#out + 1] = mark
  out[#out + 1] = int(bare and 0 or #f)
  for i = 1, bare and 0 or #f do out[#out + 1] = f[i] end
  return mark
end
local function field_of(entry, name)
  for i = 1, #entry, 2 do
    if entry[i] == name then return entry[i + 1] end
  end
end
-- dropped is up to where what waits of the conversation of an entry is not wanted, or nil.
local any_dropped = call('EXISTS', P .. 'txd') == 1
local function dropped(f)
  local from = any_dropped and field_of(f, 'from')
  if from then return call('HGET', P .. 'txd', from) or nil, from end
end
-- more adds what follows id.
local function more(id, n, most_bytes)
  local bare = false
  while n > 0 and bytes < most_bytes do
    local count = math.min(n, 8, page_size(bytes))
    local r = call('XRANGE', P .. 'tx:' .. target, '(' .. id, '+', 'COUNT', int(count))
    for i = 1, #r do
      if bytes >= most_bytes then return end
      id = r[i][1]
      local upto = not bare and dropped(r[i][2])
      bare = bare or upto and not id_after(id, upto)
      add(id, r[i][2], bare)
    end
    if #r < count then return end
    n = n - #r
  end
end
-- No lease and no pause is longer than 64 s: what is further away was noted before the clock was set back, and is over.
local function ahead(at) return tonumber(at) > now and tonumber(at) <= now + 64000 end
local l = call('HGET', P .. 'txl', target)
if l then
  local f = fields(l)
  if f[1] ~= me and ahead(f[2]) then return {'WAIT', f[2]} end
end
local s, waited = call('HGET', P .. 'txs', target), nil
if s then
  local f = fields(s)
  if ahead(f[1]) then return {'WAIT', f[1]} end
  waited = f[4]
end
call('HDEL', P .. 'meta', '_') -- a full Redis is drained through here
local granted_by = server()
local server_suffix = granted_by ~= '' and '|' .. granted_by or ''
call('HSET', P .. 'txl', target, me .. '|' .. int(now + tonumber(ARGV[4])) .. server_suffix)

-- An empty stream stays: its last id is what keeps ids growing, whatever the server's clock does, and the target takes an id that is
-- not above the last for a repeat.
-- Entries of a conversation that ended with an error are dropped here, while the budget lasts (EC-8).
while not exhausted() do
  local r = call('XRANGE', P .. 'tx:' .. target, '-', '+', 'COUNT', '1')
  if not r[1] then
    call('HDEL', P .. 'txs', target)
    call('HDEL', P .. 'txl', target)
    unblock(c, 'transmission to ' .. target)
    flush()
    return {'EMPTY'}
  end
  local id, f = r[1][1], r[1][2]
  local upto, from = dropped(f)
  if not upto or id_after(id, upto) then
    out[2], out[3] = '', ''
    local era, mark = call('HGET', P .. 'txe', target) or '', add(id, f)
    local may_wait = waits_for_room(c, target, field_of(f, 'number'))
    local is_short_of_room = may_wait and c.held and ARGV[5] == ''
    more(id, (tonumber(ARGV[9]) or 1) - 1, is_short_of_room and SHORT_RUN_BYTES or RUN_BYTES)
    local was_behind = ARGV[5] == id and ARGV[6] == mark and ARGV[7] == era
    local has_grown = run_length > (tonumber(ARGV[10]) or 1)
    if was_behind and not has_grown then
      era = ARGV[8]
      call('HSET', P .. 'txe', target, era)
      event(c, now, 'transmission_repeats', 'target', target)
    end
    out[2], out[3] = era, (waited and not id_after(id, waited) and '1' or '0') .. (may_wait and 'w' or '') .. server_suffix
    flush()
    return out
  end
  call('XDEL', P .. 'tx:' .. target, id)
  charge(1, #f[#f])
  if id == upto then call('HDEL', P .. 'txd', from) end
end
return {'WAIT', int(now)}
