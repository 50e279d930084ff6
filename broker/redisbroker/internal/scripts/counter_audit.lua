-- counter_audit: compare a queue's sequence counter with its messages. Release cf3bcd95 could store messages without it, and the next send or
--   receive would take them for another program's. A repair advances it; that of the other counters follows.
-- lib: names base entry lock stored scheduled foreign waits notify park giveback dialog transmit reach gate fairindex ownheader
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: the cursor, unused  3: 1 to repair.
-- RETURNS 0, or more if a repair has to go on; then for a difference the rule, what it wants, what is there, and 1 if it was repaired.
clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c then return {'0'} end

-- is_in_stream reports whether the entry with that number is a message with a uid.
local function is_in_stream(number)
  local entry = call('XRANGE', c.P .. 's:5', number .. '-0', number .. '-0')[1]
  if not entry then return false end
  charge_entries({entry})
  local header, body = entry[2][1], entry[2][2] or ''
  return stated_body_size(header) == #body
end

local last, last_in_stream = c.seq, nil
while not exhausted() do
  local number = int(last + 1)
  if is_in_stream(number) then
    last_in_stream = last + 1
  elseif call('HEXISTS', c.P .. 'schm', number) == 0 then
    break
  end
  charge(1, 0)
  last = last + 1
end
if last == c.seq then return {'0'} end
local reply = {'0', 'the sequence counter is not behind the messages', int(last) .. ' or more', int(c.seq), ARGV[3]}
if ARGV[3] == '1' then
  call('HDEL', c.P .. 'meta', '_') -- also on a full Redis
  advance_counter(c, last, last_in_stream)
  wake(c)
  setdue(c, the_time)
  if exhausted() then reply[1] = 'more' end
  flush()
end
return reply
