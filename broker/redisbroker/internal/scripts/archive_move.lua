-- archive_move: list the oldest part of the archive for its copy to the database, or delete a part whose copy has committed. A repeat changes nothing.
-- lib: names base entry lock stored foreign waits notify park giveback dialog transmit scheduled reach gate fairindex archive
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: archive_retention in ms  3: the host that copies  4: to delete, the number of spans; these follow,
--   and then entries of archive:order.
-- RETURNS MORE or DONE. In a list, four items follow for each conversation: its entry, ending, Error, and spans separated by commas.
local LEASE = 2000 -- ms for which other hosts leave the move to this one. It only avoids duplicate work.
local PAGE_CONVERSATIONS, PAGE_SPANS = 100, 16
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c then return {'DONE'} end
local retention, host, state = tonumber(ARGV[2]), ARGV[3], c.P .. 'archive:state'
call('HDEL', KEYS[1], '_') -- also on a full Redis

if ARGV[4] then
  local last_span = 4 + tonumber(ARGV[4])
  for i = 5, last_span do delete_span(c, ARGV[i]) end
  call('HDEL', state, 'waiting')
  if not index_archive(c) then return {'MORE'} end
  for i = last_span + 1, #ARGV do delete_ending(c, ARGV[i]) end
  return {'DONE'}
end

local held_until, holder = string.match(call('HGET', state, 'mover') or '', '^(%d+) (.*)$')
local lease_left = holder and holder ~= host and tonumber(held_until) - now or 0
if lease_left > 0 and lease_left <= LEASE then return {'DONE'} end -- a longer one is from before the clock was set back
if not index_archive(c) then return {'MORE'} end
local newest = retention > 0 and fmt('(%015d', math.max(now - retention + 1, 0)) or '+'
local entries = call('ZRANGE', c.P .. 'archive:order', '-', newest, 'BYLEX', 'LIMIT', '0', int(PAGE_CONVERSATIONS))
local reply = {#entries == PAGE_CONVERSATIONS and 'MORE' or 'DONE'}
for _, entry in ipairs(entries) do
  local handle, spans = string.match(entry, ' (.*)'), {}
  local ending, error_message = unpack(call('HMGET', c.P .. 'archive:ends', handle, 'error ' .. handle))
  charge(SINGLY, #(error_message or ''))
  for i, span in ipairs(spans_of(c, handle, PAGE_SPANS)) do
    local _, _, rows, bytes = parse_span(span)
    spans[i] = span
    charge(SINGLY + 2 * rows, 2 * bytes) -- twice, so that the call which deletes them can also index
    if exhausted() then break end
  end
  for _, item in ipairs({entry, ending or '', error_message or '', table.concat(spans, ',')}) do reply[#reply + 1] = item end
  if exhausted() or #spans == PAGE_SPANS then
    reply[1] = 'MORE'
    break
  end
end
if #entries > 0 then call('HSET', state, 'mover', int(now + LEASE) .. ' ' .. host) end
return reply
