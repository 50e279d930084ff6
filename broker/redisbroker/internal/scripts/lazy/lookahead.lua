-- link: lazy
-- lookahead: finds the groups whose messages are unread behind those of busy groups, so that they get their turns (lazy/rotation.lua).
-- Messages of many different groups are left unread, since delivering them from the stream is in order and costs less.
-- lib: rotation
local BUSY = 3 -- messages for each group, on average
local FILED_PER_CALL = 768
local FEWEST_CALLS_BETWEEN_PEEKS = 16

local function count_deliverable(queue) return call('ZCARD', queue.P .. 'ready') + call('ZCARD', queue.P .. 'bp') end

-- file_ahead does a part of what ask_for_filing asked for, and reports whether the fetch must wait for the rest.
function file_ahead(queue, now)
  local before = count_deliverable(queue)
  local is_more_unread, filed = lazy.file_all(queue, now, FILED_PER_CALL, true)
  local rest = tonumber(queue.to_file) - filed
  local goes_on = is_more_unread and rest > 0 and BUSY * (count_deliverable(queue) - before - 1) <= filed
  queue.to_file = goes_on and int(rest)
  if goes_on then call('HSET', queue.P .. 'meta', 'to_file', queue.to_file) else call('HDEL', queue.P .. 'meta', 'to_file') end
  return goes_on
end

local function are_of_busy_groups(queue, entries)
  local seen, groups = {}, 0
  for _, entry in ipairs(entries) do
    local group = group_of(queue, entry[2][1]) or ''
    if group == '' or not seen[group] then seen[group], groups = true, groups + 1 end
    if BUSY * groups > #entries then return false end
  end
  return groups > 0
end

-- peek_ahead notices busy groups that never have a backlog of their own, because each of their messages is settled before the next one is read.
-- It reads at most one entry for each change of the queue, on average.
function peek_ahead(queue)
  local page, read = page_size(size_bound_of(queue)), 0
  for lane in string.gmatch(queue.lanes, '[^,]+') do
    local entries = not exhausted() and unread_of(queue.P .. 's:' .. lane, page) or {}
    charge_entries(entries)
    read = read + #entries
    if are_of_busy_groups(queue, entries) then ask_for_filing(queue) end
  end
  call('HSET', queue.P .. 'meta', 'next_peek', int(tonumber(queue.chg) + math.max(read, FEWEST_CALLS_BETWEEN_PEEKS)))
end
