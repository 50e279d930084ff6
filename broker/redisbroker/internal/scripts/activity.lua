-- activity: append entries to a capped stream of diagnostics, and evict its oldest. A full Redis rejects it, so diagnostics never take
--   the memory that draining needs.
-- lib: none
-- KEYS 1: version of the namespace.
-- ARGV 1: now in ms, unused  2: name of the activity log, escaped  3: its cap in bytes  4: its retention in ms, then for each entry: the bytes
--   that it costs, its keys separated by spaces, and its data.
-- RETURNS the bytes that the activity log costs now.
local stream = string.sub(KEYS[1], 1, -#'version' - 1) .. 'activity:' .. ARGV[2]
local index, cap = stream .. ':index', tonumber(ARGV[3])
local SIZE, IDS_PER_KEY, PAGE, CATCH_UP = '', 10, 8, 262144 -- no key is empty
local before = redis.call('XLEN', stream)
local size = before > 0 and tonumber(redis.call('HGET', index, SIZE)) or 0

local added = 0
for i = 5, #ARGV, 3 do
  local id = redis.call('XADD', stream, '*', 'cost', ARGV[i], 'keys', ARGV[i + 1], 'data', ARGV[i + 2])
  if i == 5 and size == 0 then -- the stream or its index was deleted, so the other one cannot be accounted for
    redis.call('XTRIM', stream, 'MAXLEN', '1')
    redis.call('UNLINK', index)
  end
  added = added + tonumber(ARGV[i])
  for key in string.gmatch(ARGV[i + 1], '%S+') do
    local ids = {}
    for earlier in string.gmatch(redis.call('HGET', index, key) or '', '%S+') do ids[#ids + 1] = earlier end
    ids[#ids + 1] = id
    redis.call('HSET', index, key, table.concat(ids, ' ', math.max(#ids - IDS_PER_KEY + 1, 1)))
  end
end
size = size + added

-- After the cap was lowered, each call evicts a little more than it adds.
local target = math.max(cap, size - added - CATCH_UP)
while size > target do
  local oldest, evicted = redis.call('XRANGE', stream, '-', '+', 'COUNT', PAGE), 0
  if #oldest == 0 then size = 0 end
  while size > target and evicted < #oldest do
    evicted = evicted + 1
    local id, fields = oldest[evicted][1], oldest[evicted][2]
    size = size - (tonumber(fields[2]) or 0)
    for key in string.gmatch(fields[4] or '', '%S+') do
      if string.match(redis.call('HGET', index, key) or '', '%S+$') == id then redis.call('HDEL', index, key) end
    end
  end
  redis.call('XTRIM', stream, 'MAXLEN', redis.call('XLEN', stream) - evicted)
end
redis.call('HSET', index, SIZE, string.format('%d', size))
redis.call('PEXPIRE', stream, ARGV[4])
redis.call('PEXPIRE', index, ARGV[4])
return size
