-- archive: the index of the stream archive. END of every release only appends rows to that stream, and the index follows it.
-- archive:ends has an ending for each handle (see list_in_archive), archive:order lists them by time, and archive:spans says where their rows are.
-- A span is adjacent rows of one conversation: handle, earliest and latest enqueued time, first and last id, rows, bytes.
-- archive:state: indexed (the last id), rows (in all spans), mover (a lease), waiting (since when nothing that is due has moved).
-- For archive_move it also has losses (how many were found in the database), copied ENTRY (that count and the time of the copy), and cursor and
-- span (the last ones copied).
local SPAN_ROWS, SPAN_BYTES = 128, 262144

local function parse_span(span)
  local first, last, rows, bytes = string.match(span, '(%S+) (%S+) (%d+) (%d+)$')
  return first, last, tonumber(rows), tonumber(bytes)
end

local function spans_of(c, handle, most)
  return call('ZRANGE', c.P .. 'archive:spans', '[' .. handle, '(' .. handle .. '!', 'BYLEX', 'LIMIT', '0', int(most))
end

local function store_span(c, span)
  local member = fmt('%s %015d %015d %s %s %d %d', span.handle, span.earliest, span.latest, span.first, span.last, span.rows, span.bytes)
  call('ZADD', c.P .. 'archive:spans', '0', member)
  call('HINCRBY', c.P .. 'archive:state', 'rows', int(span.rows))
  if call('HEXISTS', c.P .. 'archive:ends', span.handle) == 0 then -- an older release has ended it
    list_in_archive(c, span.handle, tonumber(string.match(span.first, '^%d+')), 'unknown')
  end
  if span.error then call('HSET', c.P .. 'archive:ends', 'error ' .. span.handle, span.error) end
  charge(SINGLY, 0)
end

local function extend_span(span, id, header, body)
  local enqueued, kind = string.match(header, '^[^|]*|[^|]*|[^|]*|[^|]*|(%d+)[^|]*|(.)')
  enqueued = tonumber(enqueued or 0)
  span.earliest, span.latest = math.min(span.earliest or enqueued, enqueued), math.max(span.latest or enqueued, enqueued)
  span.last, span.rows, span.bytes = id, span.rows + 1, span.bytes + #header + #body
  if kind == 'E' then span.error = body end
end

-- index_archive reports whether the index has reached the end of the stream, and returns the last id that it covers. It writes only if rows are new.
local function index_archive(c)
  local indexed = call('HGET', c.P .. 'archive:state', 'indexed') or '0-0'
  local function next_row() return call('XRANGE', c.P .. 'archive', '(' .. indexed, '+', 'COUNT', '1')[1] end -- sizes are not known ahead
  local row, span = next_row(), nil
  if not row then return true, indexed end
  call('HDEL', c.P .. 'meta', '_') -- on a full Redis too, since rows leave only through the index
  while row do
    local handle, header, body = row[2][2], row[2][10], row[2][12]
    local is_span_over = span and (span.handle ~= handle or not body or span.rows == SPAN_ROWS or span.bytes >= SPAN_BYTES)
    if is_span_over then
      store_span(c, span)
      span = nil
    end
    indexed = row[1]
    if body then -- or else another program has written it
      span = span or {handle = handle, first = indexed, rows = 0, bytes = 0}
      extend_span(span, indexed, header, body)
    end
    charge(2, body and #header + #body or 0)
    if exhausted() then break end
    row = next_row()
  end
  if span then store_span(c, span) end
  call('HSET', c.P .. 'archive:state', 'indexed', indexed)
  return not row, indexed
end

local function delete_span(c, span)
  if call('ZREM', c.P .. 'archive:spans', span) == 0 then return end
  local first, last, rows, bytes = parse_span(span)
  local ids = {}
  for i, row in ipairs(call('XRANGE', c.P .. 'archive', first, last, 'COUNT', int(rows))) do ids[i] = row[1] end
  call_chunked('XDEL', c.P .. 'archive', ids, 1, #ids)
  call('HINCRBY', c.P .. 'archive:state', 'rows', int(-rows))
  charge(SINGLY + rows, bytes)
end

-- delete_ending removes an entry of archive:order unless its conversation still has rows, and reports whether it did. The index must be complete.
local function delete_ending(c, entry)
  local handle = string.match(entry, ' (.*)')
  charge(SINGLY, 0)
  local has_rows = spans_of(c, handle, 1)[1] or call('EXISTS', c.P .. 'rt:' .. handle) == 1
  if has_rows or call('ZREM', c.P .. 'archive:order', entry) == 0 then return false end
  call('HDEL', c.P .. 'archive:ends', handle, 'error ' .. handle)
  call('HDEL', c.P .. 'archive:state', 'copied ' .. entry)
  if call('EXISTS', c.P .. 'archive:order') == 0 then call('UNLINK', c.P .. 'archive:state') end
  return true
end
