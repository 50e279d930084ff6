-- link: lazy
-- fairrepair: building the index of a fair queue whose key was just set, or whose index disagrees with what waits. meta.reindex lists the steps that
-- are left: bp, ready, each lane (for fair:sizes), and unread. Deliveries go on meanwhile, from what is indexed so far.
-- lib: fairindex fairreset tasks
local TASK = 'fair index'
local SLOT_CHECK = 5000 -- ms between two checks of the slots

local function index_bp(c)
  local page = call('ZRANGEBYSCORE', c.P .. 'bp', take_cursor(c, TASK) or '-inf', '+inf', 'LIMIT', '0', int(page_size(size_bound_of(c))))
  index_plain(c, page, keys_of(c, page))
  charge(#page * SINGLY, 0)
  if #page > 0 then save_cursor(c, TASK, '(' .. int(seq_of(page[#page]))) end
  return #page > 0
end

-- index_ready reads no message, since HSCAN returns a small hash whole, whatever the COUNT.
local function index_ready(c)
  local cursor, page = unpack(call('HSCAN', c.P .. 'lock', take_cursor(c, TASK) or '0', 'COUNT', int(page_size(size_bound_of(c)))))
  local groups = {}
  for i = 1, #page, 2 do groups[#groups + 1] = page[i] end
  index_groups(c, groups)
  charge(#groups * SINGLY + 1, 0)
  if cursor ~= '0' then save_cursor(c, TASK, cursor) end
  return cursor ~= '0'
end

-- count_lane registers the keys of the messages that were read before. Filing registers the others.
local function count_lane(c, lane)
  return (scan(c, TASK, lane, function(id, header)
    if strange(c, lane, id) then return end
    if not holder_of(c, c.P .. 's:' .. lane, id, true) then return 'stop' end
    register_key(c, ref_of(lane, id, header), header)
    charge(SINGLY, 0)
  end))
end

local function continue_first_step(c)
  local step, rest = string.match(fair_settings(c).reindex, '^([^,]+),?(.*)$')
  local more
  if step == 'bp' then
    more = index_bp(c)
  elseif step == 'ready' then
    more = index_ready(c)
  elseif step == 'unread' then
    more = file_fairly(c)
  else
    more = count_lane(c, step)
  end
  if not more then reindex_from(c, rest ~= '' and rest or nil) end
end

-- reindex_some works on the index while the budget lasts, and reports whether there is more to do. It also reports whether items whose key was
-- unknown before the call are still so: they were returned to the front of the queue, and nothing may overtake them.
function reindex_some(c)
  local settings, caught_up = fair_settings(c), false
  repeat
    if not index_unkeyed(c) then
      caught_up = true
      continue_first_step(c)
    end
  until not settings.reindex or exhausted()
  wake(c)
  return settings.reindex and true or false, not caught_up and has_unkeyed(c)
end

local function index_agrees(c)
  local P, entries = c.P, 0
  local items = call('ZCARD', P .. 'fair:waiting')
  if items ~= call('ZCARD', P .. 'bp') + call('ZCARD', P .. 'ready') then return false end
  if items > 0 and call('EXISTS', P .. 'fair:ring', P .. 'fair:throttled', P .. 'fair:running') == 0 then return false end
  if call('EXISTS', P .. 'fair:keys', P .. 'fair:sizes') == 1 then return false end
  for lane in string.gmatch(lanes_of(c), '[^,]+') do entries = entries + call('XLEN', P .. 's:' .. lane) end
  return call('HLEN', P .. 'fair:keys') <= entries
end

-- check_index starts the index again when it disagrees with the queue, and reports whether it did. Only a repair or a foreign write leads there.
function check_index(c)
  if c.nlockd > 0 then flush_locks(c) end
  if fair_settings(c).reindex or index_agrees(c) then return false end
  call('HINCRBY', c.P .. 'meta', 'reindexed', 1)
  reset_index(c)
  return true
end

-- check_slots looks at a page of the slots. It releases those whose message no reader has, as after a foreign XACK, and resumes the keys of the
-- others, in case max_concurrency was raised. It returns when to look again, 0 for never.
function check_slots(c, now)
  local kept = call('EXISTS', c.P .. 'fair:held', c.P .. 'fair:running')
  if kept == 1 then -- others deleted one; the keys that it held back are found by indexing again
    reset_slots(c)
    reset_index(c)
    return now
  end
  if kept == 0 then return 0 end
  local at = tonumber(call('HGET', c.P .. 'meta', 'slotcheck') or 0)
  if at > now and at <= now + SLOT_CHECK then return at end
  local cursor, page = unpack(call('HSCAN', c.P .. 'fair:held', take_cursor(c, 'fair slots') or '0', 'COUNT', int(PAGE_ENTRIES)))
  local limit = fair_settings(c).concurrency
  for i = 1, #page, 2 do
    local stream, id = lane_of(c, page[i])
    local holder = (pcall_('XPENDING', stream, 'w', id, id, '1')[1] or {})[2]
    if not holder or byte(holder, 2) ~= 58 then
      release_slots(c, page, i, i)
    elseif limit == 0 or tonumber(call('HGET', c.P .. 'fair:running', page[i + 1]) or 0) < limit then
      resume_key(c, page[i + 1])
    end
  end
  if cursor ~= '0' then
    save_cursor(c, 'fair slots', cursor)
    return now
  end
  call('HSET', c.P .. 'meta', 'slotcheck', int(now + SLOT_CHECK))
  return now + SLOT_CHECK
end
