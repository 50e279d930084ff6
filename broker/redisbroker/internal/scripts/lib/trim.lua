-- trim: deleting settled entries from the usual lane. It uses nothing of lib/base.lua, which the script plain does without.
-- cut_off deletes the n entries with the numbers from first on, if none is pending and the stream has nothing before them. It returns how many it
-- deleted, or false. XDEL looks for each entry from the start of its node; XTRIM drops whole nodes.
local function cut_off(key, first, n)
  local last = string.format('%d', first + n - 1)
  local pending = redis.pcall('XPENDING', key, 'w', '-', last .. '-0', '1')
  if pending.err or #pending > 0 then return false end
  if #redis.call('XRANGE', key, '-', string.format('(%d-0', first), 'COUNT', '1') > 0 then return false end
  -- XDEL takes the last entry, because XTRIM can leave a node without entries, and Redis 8.8 cannot load a snapshot that has one.
  return redis.call('XTRIM', key, 'MINID', last .. '-0') + redis.call('XDEL', key, last .. '-0')
end

-- remove_settled deletes the entries ARGV[first..last], and returns how many of them were not held. row_start is their lowest number if they
-- have no gap, else 0. In a ranged queue, one in format 4, a held entry need not be pending, so only a missing one counts as not held.
local function remove_settled(stream, first, last, row_start, ranged)
  local count = last - first + 1
  local deleted = ranged and row_start > 0 and cut_off(stream, row_start, count)
  if deleted then return count - deleted end
  local acknowledged = call_chunked('XACK', stream, ARGV, first, last, 'w')
  deleted = row_start > 0 and acknowledged == count and cut_off(stream, row_start, count) or call_chunked('XDEL', stream, ARGV, first, last)
  return count - (ranged and deleted or acknowledged)
end
