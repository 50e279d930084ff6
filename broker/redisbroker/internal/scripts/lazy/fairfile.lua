-- link: lazy
-- fairfile: the script that stores a message in a fair queue also files and indexes it. Left unread, it would be behind other keys' backlogs.
local arrivals -- contexts that have some to file; each has arrived: lane → how many

-- well_formed reports whether an entry has the id, the one field and the body length that Parley writes.
local function well_formed(entry)
  local header, body = entry[2][1], entry[2][2]
  local bar = body and not entry[2][3] and find(header, '|', 1, true)
  return bar and sub(entry[1], -2) == '-0' and find(header, starts[#body] or start_of(#body), bar, true) == bar
end

-- sort_entries returns ref, header and group of the entries that can be delivered, and disposes of the others.
local function sort_entries(c, lane, entries)
  local refs, headers, groups = {}, {}, {}
  for _, entry in ipairs(entries) do
    if well_formed(entry) then
      local ref, header = ref_of(lane, entry[1]), entry[2][1]
      local g = group_of(c, header)
      if g then
        local n = #refs + 1
        refs[n], headers[n], groups[n] = ref, header, g
      else
        drop(c, ref, header, entry[2][2])
      end
    else
      expel(c, lane, {entry})
    end
  end
  return refs, headers, groups
end

local function file_entries(c, lane, entries)
  local refs, headers, groups = sort_entries(c, lane, entries)
  local keys, plain, plain_keys, scored = register_keys(c, refs, headers), {}, {}, {}
  for i, ref in ipairs(refs) do
    if groups[i] == '' then
      local n = #plain + 1
      plain[n], plain_keys[n], scored[2 * n - 1], scored[2 * n] = ref, keys[i], int(seq_of(ref)), ref
    else
      charge(1, 0)
      line_up(c, groups[i], owner_of(headers[i]), 's', ref)
      added(c, groups[i], 1)
    end
  end
  call_chunked('ZADD', c.P .. 'bp', scored, 1, #scored)
  index_plain(c, plain, plain_keys)
  c.dirty = true
end

-- file_lane files at least that many unread entries, and more while the budget lasts. It reports whether some may be left, or nil when the lane has
-- lost its consumer group.
local function file_lane(c, lane, at_least)
  local page = page_size(size_bound_of(c))
  repeat
    local reply = pcall_('XREADGROUP', 'GROUP', 'w', 'backlog', 'COUNT', int(page), 'STREAMS', c.P .. 's:' .. lane, '>')
    if not reply then return false end
    if reply.err then return nil end
    local entries = reply[1][2]
    local count = #entries
    charge_entries(entries)
    file_entries(c, lane, surely_ours(c, lane, entries) and entries or ours_of(c, lane, entries))
    if count < page then return false end
    at_least = at_least - count
  until at_least < 0 and exhausted()
  return true
end

-- file_fairly files unread entries. It reports whether some may be left, and whether a lane has lost its consumer group. Mostly they are what this
-- script stored, and all are filed. During a reindex older entries of any size come first, so it stops at the budget once it has filed some.
function file_fairly(c)
  local arrived, more, lost = rawget(c, 'arrived') or {}, false, false
  local reindexing, entries_before = fair_settings(c).reindex, entries_left
  c.arrived = nil
  for lane in string.gmatch(c.lanes, '[^,]+') do
    if reindexing and exhausted() and entries_left < entries_before then return true, lost end
    local unfinished = file_lane(c, lane, not reindexing and arrived[lane] or 0)
    more, lost = more or unfinished or false, lost or unfinished == nil
  end
  return more, lost
end

-- may_file reports whether unread entries may be filed. While older items are still being indexed they would overtake these.
function may_file(c) return (fair_settings(c).reindex or 'unread') == 'unread' end

-- reindex_from has maintenance do these steps of rebuilding the index (fairrepair.lua); nil for none.
function reindex_from(c, steps)
  fair_settings(c).reindex = steps
  if not steps then return call('HDEL', c.P .. 'meta', 'reindex') end
  call('HSET', c.P .. 'meta', 'reindex', steps)
  setdue(c, the_time)
end

local function file_arrivals()
  local i = 1
  while arrivals[i] do -- a foreign entry that is dead-lettered may send an event to another fair queue
    local c = arrivals[i]
    local left_to_reindex = fair_settings(c).reindex and exhausted() -- else a fan-out would read a page of each subscription
    if rawget(c, 'arrived') and may_file(c) and not left_to_reindex and file_fairly(c) then reindex_from(c, 'unread') end
    c.arrived, i = nil, i + 1
  end
  arrivals, before_flush = nil, nil
end

-- note_arrival has an entry that was just stored in a lane filed before the script ends.
function note_arrival(c, lane)
  if not rawget(c, 'arrived') then
    arrivals, before_flush = arrivals or {}, file_arrivals
    arrivals[#arrivals + 1], c.arrived = c, {}
  end
  c.arrived[lane] = (c.arrived[lane] or 0) + 1
end
