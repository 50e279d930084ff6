-- longestwait: since when a message has been waiting for a worker. Time in a backoff, behind one in its group, or under a lock does not count.
-- lib: budget
local MOST_INSPECTED = 100 -- entries of one stream range or index

-- waiting_since returns that time in ms, or nil if nothing waits. P is the queue's prefix, and lanes lists its lanes.
local function waiting_since(P, lanes, now)
  local earliest
  local resumed = {} -- group → when its first message, which has failed before, was last released or delivered

  local function note(at) earliest = math.min(at, earliest or at) end

  local function group_of_owner(owner)
    if owner == '' or string.sub(owner, 1, 2) == 's:' then return owner end
    return string.match(redis.call('HGET', P .. 'cv', owner) or '', '^[^|]+')
  end

  local function has_failed(lane, id, kind)
    local suffix = lane == 'sys' and (kind == 'T' and 't' or 'e') or lane == 'back' and 'b' or lane
    return redis.call('HEXISTS', P .. 'att', lane == '5' and id or id .. '/' .. suffix) == 1
  end

  -- inspect notes the wait of a stream entry, and returns true if no later entry can have waited longer. was_read: the consumer group has
  -- passed it, so a plain message that is not pending is in a reader's range.
  local function inspect(lane, entry, was_read)
    local id = entry[1]
    charge(SINGLY, #(entry[2][2] or ''))
    local owner, enqueued, kind = string.match(entry[2][1], '^([^|]*)|%d+|[^|]*|[^|]*|(%d+)|(.)')
    local group = owner and group_of_owner(owner)
    if not group then return false end
    if group ~= '' and string.sub(redis.call('HGET', P .. 'lock', group) or '', 1, 1) == '~' then return false end
    local pending = redis.pcall('XPENDING', P .. 's:' .. lane, 'w', id, id, '1')[1]
    if pending and has_failed(lane, id, kind) then
      local moved = now - pending[3] -- the end of a backoff moves it to the consumer backlog, which resets its idle time
      if group ~= '' then resumed[group] = moved end
      if pending[2] == 'backlog' then note(moved) end
      return false
    end
    local is_taken = pending and pending[2] ~= 'backlog' or not pending and was_read and group == ''
    if is_taken then return false end
    note(math.max(tonumber(enqueued), resumed[group] or 0))
    return not resumed[group]
  end

  -- scan inspects a range of a lane, and returns false if it gave up.
  local function scan(lane, from, to, was_read)
    for _ = 1, MOST_INSPECTED do
      local entry = redis.call('XRANGE', P .. 's:' .. lane, from, to, 'COUNT', '1')[1]
      if not entry or inspect(lane, entry, was_read) then return true end
      if exhausted() then break end
      from = '(' .. entry[1]
    end
    return false
  end

  -- scan_index inspects the first members of a sorted set. first_ref returns the ref of a member's next message.
  local function scan_index(key, first_ref)
    for _, member in ipairs(redis.call('ZRANGE', P .. key, 0, MOST_INSPECTED - 1)) do
      local id, suffix = string.match(first_ref(member) or '', '^([^/]+)/?(.*)')
      local lane = suffix == '' and '5' or suffix == 'b' and 'back' or suffix
      local entry = id and redis.call('XRANGE', P .. 's:' .. lane, id, id)[1]
      if entry and inspect(lane, entry, false) or exhausted() then return end
    end
  end

  local function cursor_of(lane)
    local fields = redis.pcall('XINFO', 'GROUPS', P .. 's:' .. lane)[1] or {}
    for i = 1, #fields, 2 do
      if fields[i] == 'last-delivered-id' then return fields[i + 1] end
    end
    return '0-0'
  end

  -- No index has the backlog of a locked group, so groups are looked for at the head of each lane. Many backoffs there must not hide the rest.
  local has_groups, saw_all_groups = redis.call('EXISTS', P .. 'lock') == 1, true
  for lane in string.gmatch(lanes, '[^,]+') do
    local cursor = cursor_of(lane)
    if has_groups and not scan(lane, '-', cursor, true) then saw_all_groups = false end
    scan(lane, '(' .. cursor, '+', false)
  end
  scan_index('bp', function(ref) return ref end)
  if not saw_all_groups then scan_index('ready', function(group) return redis.call('LINDEX', P .. 'b:' .. group .. ':s', 0) end) end
  return earliest
end
