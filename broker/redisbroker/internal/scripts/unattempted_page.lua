-- unattempted_page: remove the notes of lazy/unattempted.lua that a host has exported, and lease it the next ones.
-- lib: none
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: the host's random name  3: its lease in ms  4: how many notes it wants; 0 ends its lease
--   5…: the notes that it has exported, oldest first
-- RETURNS BUSY while another host has the lease, or else a list of notes. The call is idempotent.
local call, prefix = redis.call, string.sub(KEYS[1], 1, -5)
local notes, lease = prefix .. 'unattempted', prefix .. 'unattempted:lease'
local now = tonumber(ARGV[1])
if not now then
  local time = call('TIME')
  now = time[1] * 1000 + math.floor(time[2] / 1000)
end
call('HDEL', KEYS[1], '_') -- a full Redis allows it

-- They are compared, because the list may have expired since.
local function remove_if_first(note)
  local first = call('LINDEX', notes, '0')
  local omitted, counted = string.match(first or '', '^%+(%d+)$'), string.match(note, '^%+(%d+)$')
  local has_grown = omitted and counted and tonumber(omitted) > tonumber(counted)
  if has_grown then call('RPUSH', notes, string.format('+%d', omitted - counted)) end
  if has_grown or first == note then call('LPOP', notes) end
end
for i = 5, #ARGV do remove_if_first(ARGV[i]) end

local holder, ends = string.match(call('GET', lease) or '', '^(%S+) (%d+)$')
if holder and holder ~= ARGV[2] and tonumber(ends) > now then return 'BUSY' end
local page = ARGV[4] ~= '0' and call('LRANGE', notes, '0', string.format('%d', ARGV[4] - 1)) or {}
if #page > 0 then
  call('SET', lease, string.format('%s %d', ARGV[2], now + ARGV[3]), 'PX', ARGV[3])
else
  call('DEL', lease)
end
return page
