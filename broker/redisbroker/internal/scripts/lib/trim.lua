-- trim: deleting settled entries from the head of a stream.
-- cut_off deletes n entries that were acknowledged just now and have the numbers from first on, if the stream has nothing else before or among them, and
-- reports whether it did. XDEL looks for each entry from the start of its node; XTRIM drops whole nodes.
local function cut_off(key, first, n)
  local last = string.format('%d', first + n - 1)
  if #redis.call('XPENDING', key, 'w', '-', last .. '-0', '1') > 0 then return false end
  if #redis.call('XRANGE', key, '-', string.format('(%d-0', first), 'COUNT', '1') > 0 then return false end
  redis.call('XTRIM', key, 'MINID', last .. '-1')
  return true
end
