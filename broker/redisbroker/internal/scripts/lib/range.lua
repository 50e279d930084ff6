-- range: delivering the next unread entries of the usual lane without the pending list. The consumer group's cursor moves past them, and
-- the reader's record names their range (see lazy/unlisted.lua). It uses nothing of lib/base.lua, which the script plain does without.
-- lib: budget
local FEW_ENTRIES = 16 -- copying up to this many bodies through Lua costs less than another round trip
local RANGE_PAGES = 8 -- bounds the reader's XRANGE, as ReadBytes in package record does

-- lane_top returns the highest number that Parley wrote to the lane, from the fields seq and tops of meta. It is nil while the queue has long runs
-- of foreign entries (see lazy/foreign.lua), since every entry must then be looked at.
local function lane_top(issued, tops)
  if not tops or tops == '' then return tonumber(issued) end
  if not string.find(tops, '!', 1, true) then return tonumber(string.match(tops, '5:(%d+)') or issued) end
end

-- group_cursor returns the last id that the consumer group has delivered, or nil if the group is lost.
local function group_cursor(stream)
  local groups = redis.pcall('XINFO', 'GROUPS', stream)
  for _, info in ipairs(groups.err and {} or groups) do
    for i = 1, info[2] == 'w' and #info or 0, 2 do
      if info[i] == 'last-delivered-id' then return info[i + 1] end
    end
  end
end

-- missing_between returns how many numbers above after and up to last are known to have no entry: those of scheduled messages, and of lazy/gaps.lua.
local function missing_between(prefix, after, last)
  after, last = string.format('(%d', after), string.format('%d', last)
  return redis.call('ZCOUNT', prefix .. 'schn', after, last) + redis.call('ZCOUNT', prefix .. 'gaps', after, last)
end

-- counted_range returns a range of up to most entries after cursor without reading them. That is possible if each number from the first of them up
-- to top belongs to an unread message or is known to be missing. It returns nil otherwise, and for few entries, unless they are large.
local function counted_range(prefix, cursor, most, unread, top, entry_size)
  local number, page = tonumber(string.match(cursor, '^%d+')), page_size(entry_size)
  local few, has_gaps = math.min(FEW_ENTRIES, page), top - number ~= unread
  if most <= few then return nil end
  if has_gaps and top - number - unread ~= missing_between(prefix, number, top) then
    local first = redis.call('XRANGE', prefix .. 's:5', '(' .. cursor, '+', 'COUNT', '1')[1]
    number = first and tonumber(string.match(first[1], '^%d+')) - 1
    if not number or top - number - unread ~= missing_between(prefix, number, top) then return nil end
  end
  local last = number + math.min(most, RANGE_PAGES * page)
  local count = last - number - (has_gaps and missing_between(prefix, number, last) or 0)
  return count > few and {after = cursor, last = string.format('%d-0', last), count = count} or nil
end

-- read_range finds the range by reading up to a page of its entries, and returns it with them. It returns nil if the stream disagrees with the
-- counters. An empty range has no last id.
local function read_range(stream, cursor, most, unread, top, entry_size)
  most = math.min(most, page_size(entry_size))
  local entries = redis.call('XRANGE', stream, '(' .. cursor, '+', 'COUNT', string.format('%d', most))
  local last = entries[1] and entries[#entries][1]
  if #entries ~= math.min(most, unread) or last and tonumber(string.match(last, '^%d+')) > top then return nil end
  return {after = cursor, last = last, count = #entries, entries = entries}
end

-- take_range moves the cursor past a range, and returns the line of the reader's record for it.
local function take_range(stream, range, now)
  redis.call('XGROUP', 'SETID', stream, 'w', range.last)
  return string.format('>%s %s %d\n', range.after, range.last, now)
end
