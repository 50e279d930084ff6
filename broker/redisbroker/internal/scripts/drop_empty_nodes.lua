-- drop_empty_nodes: remove the nodes without entries that the trimming of earlier releases left at the head of a queue's stream. Redis 8.8 cannot
--   load a snapshot that has one.
-- lib: none
-- KEYS 1: meta of the queue; the streams of its sub-queues are checked too.
-- ARGV 1: now in ms, unused.
-- RETURNS how many streams had such a node.
local function describe(stream)
  local reply, info = redis.pcall('XINFO', 'STREAM', stream), {}
  for i = 1, reply.err and 0 or #reply, 2 do info[reply[i]] = reply[i + 1] end
  return info
end

local function drop_from(stream)
  local before = describe(stream)
  local nodes = before['radix-tree-keys'] or 0 -- the embedded server has none
  if nodes <= math.min(before.length or 0, 1) then return false end
  local number, part = string.match(before['last-generated-id'], '^(%d+)-(%d+)$')
  local past_the_end = number .. '-' .. string.format('%d', part + 1)
  local keep_from = before.length > 0 and before['first-entry'][1] or past_the_end
  redis.call('XTRIM', stream, 'MINID', keep_from)
  if describe(stream)['radix-tree-keys'] == nodes then return false end
  -- A trim that deletes no entry reaches neither replicas nor the AOF. XADD does, with its trim.
  redis.call('XADD', stream, 'MINID', keep_from, past_the_end, '', '')
  redis.call('XDEL', stream, past_the_end)
  return true
end

local prefix, streams = string.sub(KEYS[1], 1, -#'meta' - 1), 0
for _, entity in ipairs({'', 'd:', 't:'}) do
  if drop_from(prefix .. entity .. 's:5') then streams = streams + 1 end
end
return streams
