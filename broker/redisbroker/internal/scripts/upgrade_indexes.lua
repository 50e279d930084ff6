-- upgrade_indexes: one bounded step of rebuilding the indexes and counters of a queue or sub-queue that release 0.1 wrote. The hash migration
-- has the phase and its cursors, so that any client continues where another stopped. Every phase leaves current data as it is.
-- lib: names base entry lock stored foreign waits notify giveback relist fairindex
-- KEYS 1: meta of the queue or sub-queue.
-- ARGV 1: now in ms, '' for the server's.
-- RETURNS MORE or DONE.
clock(ARGV[1])
local P = sub(KEYS[1], 1, -5)
local state, saved = {}, call('HGETALL', P .. 'migration')
for i = 1, #saved, 2 do state[saved[i]] = saved[i + 1] end
call('DEL', P .. 'migration') -- first, since a full Redis allows it
local status = call('HGET', KEYS[1], 'upgrading')
if not status or not state.phase then return 'DONE' end
call('HSET', KEYS[1], 'status5', status) -- only for this call, so that no reader disturbs the cursors
local c = open(P)
call('HDEL', KEYS[1], 'status5')
local function count(field, n) state[field] = int((state[field] or 0) + n) end

-- reset_indexes starts what other phases, or maintenance, rebuild.
local function reset_indexes()
  for lane in string.gmatch(c.lanes, '[^,]+') do accept_old_writes(c, lane) end
  if call('UNLINK', P .. 'ex') == 1 or c.ttlf then relist(c) end
  call('UNLINK', P .. 'schn')
  if c.kind ~= 'q' then call('UNLINK', P .. 'reasons') end
  return true
end

local function index_scheduled()
  local from = tonumber(state.scheduled or 0)
  local page = call('ZRANGE', P .. 'sch', int(from), int(from + 99))
  for _, id in ipairs(page) do call('ZADD', P .. 'schn', id, id) end
  charge(#page, 0)
  count('scheduled', #page)
  return #page < 100
end

-- next_fields returns the next page of a hash; the cursor is state[key].
local function next_fields(key)
  local reply = call('HSCAN', P .. key, state[key] or '0', 'COUNT', '100')
  state[key] = reply[1]
  charge(1 + #reply[2] / 2, 0)
  return reply[2]
end

-- find_guests sets meta.shared, which 0.1 set only for a group of several conversations.
local function find_guests()
  local page = c.shared and {} or next_fields('cv')
  for i = 1, #page, 2 do c.shared = c.shared or fields(page[i + 1])[1] ~= 'g:' .. page[i] end
  if c.shared then call('HSET', P .. 'meta', 'shared', '1') end
  return c.shared or state.cv == '0'
end

local LIST_STEPS = 200 -- list elements that Redis passes in the time that one entry takes

local function insert_in_order(key, ref)
  local low, high = 0, call('LLEN', key) - 1
  if high < 0 or place_of(call('LINDEX', key, '-1')) < place_of(ref) then return call('RPUSH', key, ref) end
  while low < high do
    local middle = floor((low + high) / 2)
    if place_of(call('LINDEX', key, int(middle))) < place_of(ref) then low = middle + 1 else high = middle end
  end
  call('LINSERT', key, 'BEFORE', call('LINDEX', key, int(low)), ref)
  charge(SINGLY + low / LIST_STEPS, 0)
end

-- split_list moves the messages of guests from a list of group g to their own lists, and reports whether it reached the end.
local function split_list(g, letter)
  local key, at = line(c, g, g) .. letter, tonumber(state.at or 0)
  repeat
    charge(SINGLY, 0)
    local ref = call('LINDEX', key, int(at))
    if not ref then
      state.at = nil
      return true
    end
    local owner = owner_of(read(c, ref) or '')
    local own, guest = line(c, g, owner)
    if guest and conv_get(c, owner) then
      call('LREM', key, '1', ref)
      charge(at / LIST_STEPS, 0)
      insert_in_order(own .. letter, ref)
      stand(c, g, owner)
    else
      at = at + 1
    end
  until exhausted()
  state.at = int(at)
  return false
end

-- split_groups gives each conversation its own lists; 0.1 had one set for a whole group. state.lists names those still to do.
local function split_groups()
  if not c.shared then return true end
  local letter, g, rest = string.match(state.lists or '', '^(.)(%S+) (.*)$')
  if g then
    if split_list(g, letter) then state.lists = rest end
    return false
  end
  if state.lock == '0' then return true end
  local page, lists = next_fields('lock'), {}
  for i = 1, #page, 2 do
    for _, l in ipairs(sub(page[i], 1, 2) == 'g:' and lists_of(page[i]) or {}) do
      if call('EXISTS', line(c, page[i], page[i]) .. l) == 1 then lists[#lists + 1] = l .. page[i] .. ' ' end
    end
  end
  state.lists = table.concat(lists)
  return false
end

-- recount_bytes adds up bytes, which did not include properties, and counts dead letters by reason.
local function recount_bytes()
  local most = math.min(page_size(size_bound_of(c)), 64)
  for lane in string.gmatch(lanes_of(c), '[^,]+') do
    local page = call('XRANGE', P .. 's:' .. lane, state['from' .. lane] or '-', '+', 'COUNT', int(most))
    charge_entries(page)
    for _, e in ipairs(page) do
      state['from' .. lane] = '(' .. e[1]
      if not strange(c, lane, e[1]) then
        count('bytes', size_of(e[2][1], e[2][2]))
        if c.kind ~= 'q' then call('HINCRBY', P .. 'reasons', fields(e[2][1])[13] or '', 1) end
      end
    end
    if #page == most or #page > 0 and exhausted() then return false end
  end
  c.bytes = tonumber(state.bytes or 0)
  return true
end

local phases = {reset_indexes, index_scheduled, find_guests, split_groups, recount_bytes}
local phase = tonumber(state.phase)
repeat
  if phases[phase]() then phase = phase + 1 end
until phase > #phases or exhausted()
c.dirty = true
flush()
if phase > #phases then return 'DONE' end
state.phase = int(phase)
for field, value in pairs(state) do call('HSET', P .. 'migration', field, value) end
return 'MORE'
