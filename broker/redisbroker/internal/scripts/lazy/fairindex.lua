-- link: lazy
-- fairindex: the index of a fair queue. What can be delivered stays in bp and ready, as in any queue; the index orders the same items by key, and can
-- be rebuilt from them (fairrepair.lua). A flow is the items of one key at one priority, named by a letter for the priority and the key.
-- fair:waiting has a member "flow order item" for each, sorted as text. fair:ring has the flows in the order in which they are served.
-- fair:groups: ready group → its member. fair:keys: ref → key, of each stored message. fair:sizes: key → how many these are.
-- Only a read of the whole body tells the key of a message that was filed before the queue became fair, and a script may return any number of these.
-- So such an item waits in the flow UNKEYED, which is never in the ring, until index_unkeyed reads it within the budget.
-- lib: lock stored foreign giveback fairfile fairslots
local KEY_BYTES = 256 -- MaxFairKeySize in package broker
local HASH_BYTES = 16 -- hex digits that end a longer key, so that keys with one prefix stay apart
local FIRST_RANK = 97 -- the letter of priority 10
local RANK_SCORE = 1e14
local UNKEYED = '?'

-- fair_settings reads meta.fair: the property, max_concurrency or 0, and the rate of a key, if any.
function fair_settings(c)
  if not rawget(c, 'fairness') then
    local stored = call('HMGET', c.P .. 'meta', 'fair', 'reindex')
    local property, concurrency, rate = string.match(stored[1], '^(%S+) (%d+) ?(.*)$')
    local name = '[|&]' .. string.gsub(property, '%p', '%%%0')
    c.fairness = {text = name .. '=([^&]*)', typed = name .. ',%a=([^&]*)', concurrency = tonumber(concurrency), rate = rate ~= '' and rate,
      reindex = stored[2]}
  end
  return c.fairness
end

local function escape_byte(b) return fmt('%%%02X', byte(b)) end

-- key_in is the escaped key of a message with that header; '' when it lacks the property.
local function key_in(settings, header)
  local key = string.match(header, settings.text) or string.match(header, settings.typed) or ''
  if #key <= KEY_BYTES then return key end
  local text = plain_text(key)
  if #text > KEY_BYTES then
    local most = KEY_BYTES - HASH_BYTES - 1
    local length = most
    while length > most - 3 and floor(byte(text, length + 1) / 64) == 2 do length = length - 1 end -- not inside a UTF-8 character
    text = sub(text, 1, length) .. '~' .. sub(redis.sha1hex(text), 1, HASH_BYTES)
  end
  return (string.gsub(text, '[%c %%|&=,{}]', escape_byte))
end

function flow_name(priority, key) return string.char(FIRST_RANK + 10 - priority) .. key end

-- flow_items returns the first n members of a flow.
function flow_items(c, flow, n)
  return call('ZRANGE', c.P .. 'fair:waiting', '[' .. flow .. ' ', '(' .. flow .. '!', 'BYLEX', 'LIMIT', '0', int(n))
end

-- zadd_many and hset_many add a list of pairs. Redis searches a small collection from its start for each of them, so a long member first makes it
-- a large one, as in write_locks. No key or flow has a blank.
local MANY, LONG = 32, ' ' .. PAD

function zadd_many(key, scored)
  if #scored >= MANY then call('ZADD', key, '0', LONG) end
  call_chunked('ZADD', key, scored, 1, #scored)
  if #scored >= MANY then call('ZREM', key, LONG) end
end

function hset_many(key, record)
  if #record >= MANY then call('HSET', key, LONG, LONG) end
  hset(key, record, #record)
  if #record >= MANY then call('HDEL', key, LONG) end
end

-- ring_front is the score that puts a flow ahead of all others of its priority.
function ring_front(flow) return (byte(flow) - FIRST_RANK) * RANK_SCORE end

-- join_ring puts flows at the end of the ring. With mode NX it leaves those that are in it, and returns how many were not.
function join_ring(c, flows, mode)
  if #flows == 0 then return 0 end
  local last, scored = call('HINCRBY', c.P .. 'meta', 'turns', int(#flows)) - #flows, {}
  for i, flow in ipairs(flows) do scored[2 * i - 1], scored[2 * i] = int(ring_front(flow) + last + i), flow end
  if mode then return call_chunked('ZADD', c.P .. 'fair:ring', scored, 1, #scored, mode) end
  zadd_many(c.P .. 'fair:ring', scored)
end

-- sum_by_key returns each of keys once, and key → the sum of its amounts, or of each where there are none. A false key is skipped.
function sum_by_key(keys, each, amounts)
  local distinct, sums = {}, {}
  for i = 1, #keys do
    local key = keys[i]
    if key then
      if not sums[key] then distinct[#distinct + 1] = key end
      sums[key] = (sums[key] or 0) + (amounts and amounts[i] or each)
    end
  end
  return distinct, sums
end

-- resize_keys adds sign for each of keys to its size.
local function resize_keys(c, keys, sign)
  local distinct, change = sum_by_key(keys, sign)
  local sizes, scored, emptied = call_chunked('ZMSCORE', c.P .. 'fair:sizes', distinct, 1, #distinct), {}, {}
  for i = 1, #distinct do
    local size = (sizes[i] or 0) + change[distinct[i]]
    if size > 0 then
      scored[#scored + 1] = int(size); scored[#scored + 1] = distinct[i]
    else
      emptied[#emptied + 1] = distinct[i]
    end
  end
  zadd_many(c.P .. 'fair:sizes', scored)
  call_chunked('ZREM', c.P .. 'fair:sizes', emptied, 1, #emptied)
end

-- register_keys records the keys of messages that have none recorded yet, and returns them.
function register_keys(c, refs, headers)
  local settings, keys, record = fair_settings(c), {}, {}
  for i, ref in ipairs(refs) do
    keys[i] = key_in(settings, headers[i])
    record[2 * i - 1], record[2 * i] = ref, keys[i]
  end
  hset_many(c.P .. 'fair:keys', record)
  resize_keys(c, keys, 1)
  return keys
end

-- unregister_keys is for refs[first..last], which leave the queue.
function unregister_keys(c, refs, first, last)
  release_slots(c, refs, first, last)
  resize_keys(c, call_chunked('HMGET', c.P .. 'fair:keys', refs, first, last), -1)
  call_chunked('HDEL', c.P .. 'fair:keys', refs, first, last)
end

-- register_key is register_keys for one message that may have its key recorded already.
function register_key(c, ref, header)
  if call('HEXISTS', c.P .. 'fair:keys', ref) == 0 then register_keys(c, {ref}, {header}) end
end

local function recorded_keys(c, refs) return hmget(c.P .. 'fair:keys', refs, #refs) end

-- keys_of returns the keys of stored messages. It reads those that have none recorded, so refs must be at most a page, or what a call delivers.
function keys_of(c, refs)
  local keys = recorded_keys(c, refs)
  for i, ref in ipairs(refs) do
    if not keys[i] then
      local header = read(c, ref)
      keys[i] = header and register_keys(c, {ref}, {header})[1] or ''
    end
  end
  return keys
end

local function member_of(priority, key, order, item) return (key and flow_name(priority, key) or UNKEYED) .. fmt(' %016d ', order) .. item end
local function flow_in(member) return sub(member, 1, find(member, ' ', 1, true) - 1) end

-- item_in returns the ref of a plain message or the group that a member of a flow stands for.
function item_in(flow, member) return sub(member, #flow + 19) end

local function plain_members(c, refs, keys)
  local members = {}
  for i, key in ipairs(keys or recorded_keys(c, refs)) do members[i] = member_of(5, key, seq_of(refs[i]), refs[i]) end
  return members
end

local function add_members(c, members)
  local scored, flows = {}, {}
  for i, member in ipairs(members) do
    local flow = flow_in(member)
    scored[2 * i - 1], scored[2 * i], flows[i] = '0', member, flow ~= UNKEYED and flow
    if flow == UNKEYED and not fair_settings(c).reindex then reindex_from(c, 'unread') end -- every step begins with index_unkeyed
  end
  call_chunked('ZADD', c.P .. 'fair:waiting', scored, 1, #scored)
  join_ring(c, (sum_by_key(flows, 1)), 'NX')
end

local function remove_members(c, members)
  call_chunked('ZREM', c.P .. 'fair:waiting', members, 1, #members)
  for _, member in ipairs(members) do
    local flow = flow_in(member)
    if #flow_items(c, flow, 1) == 0 then
      call('ZREM', c.P .. 'fair:ring', flow)
      call('ZREM', c.P .. 'fair:throttled', flow)
    end
  end
end

-- index_plain and unindex_plain follow each change of bp. keys may be nil.
function index_plain(c, refs, keys) add_members(c, plain_members(c, refs, keys)) end
function unindex_plain(c, refs) remove_members(c, plain_members(c, refs)) end

-- next_of_group returns the ref that a group delivers next, and its priority; nil when nothing waits.
function next_of_group(c, g)
  local owner, priority = g, 5
  local has_priority = byte(g, 1) == 103 or (c.jobs and c.lanes ~= '5')
  if has_priority then
    local at
    owner, at = best_line(c, g)
    if not owner then return nil end
    priority = 10 - floor(at / 1e14)
  end
  for _, list in ipairs(lists_of(g)) do
    local ref = call('LINDEX', line(c, g, owner) .. list, '0')
    if ref then return ref, priority end
  end
end

-- group_members returns group → member for those of groups that are ready. A group has the key of its next message.
local function group_members(c, groups, look_up_keys)
  local ready, refs, priorities, members = {}, {}, {}, {}
  for _, g in ipairs(groups) do
    local lock = lock_get(c, g)
    if lock and byte(lock, 1) == 45 then
      local ref, priority = next_of_group(c, g)
      local n = #ready + 1
      ready[n], refs[n], priorities[n] = g, ref or '0-0', priority or 5 -- the reader that gets an empty group unlocks it
    end
  end
  local scores = not c.jobs and call_chunked('ZMSCORE', c.P .. 'ready', ready, 1, #ready) or {}
  for i, key in ipairs(look_up_keys(c, refs)) do
    local place = math.max(place_of(refs[i]), tonumber(scores[i] or 0) % RANK_SCORE) -- later if it has had its turn (lazy/rotation.lua)
    members[ready[i]] = member_of(priorities[i], key, place, ready[i])
  end
  return members
end

-- index_groups follows each change of the locks of changed, which may name a group twice. Whether a group is ready is part of its lock.
-- look_up_keys is nil, or keys_of for at most a page of groups.
function index_groups(c, changed, look_up_keys)
  local groups = sum_by_key(changed, 1)
  local before, after = hmget(c.P .. 'fair:groups', groups, #groups), group_members(c, groups, look_up_keys or recorded_keys)
  local new, old, record, unlisted = {}, {}, {}, {}
  for i, g in ipairs(groups) do
    local member = after[g] or false
    if member ~= before[i] then
      if before[i] then old[#old + 1] = before[i] end
      if member then
        new[#new + 1] = member
        record[#record + 1] = g; record[#record + 1] = member
      else
        unlisted[#unlisted + 1] = g
      end
    end
  end
  add_members(c, new) -- first, so that a flow whose only item changes keeps its place in the ring
  remove_members(c, old)
  hset(c.P .. 'fair:groups', record, #record)
  hdel(c.P .. 'fair:groups', unlisted, #unlisted)
end

function has_unkeyed(c) return #flow_items(c, UNKEYED, 1) > 0 end

-- index_unkeyed moves the oldest page of the items whose key is unknown to their flows, and reports whether there were any.
function index_unkeyed(c)
  local members, refs, groups = flow_items(c, UNKEYED, page_size(size_bound_of(c))), {}, {}
  if #members == 0 then return false end
  for _, member in ipairs(members) do
    local item = item_in(UNKEYED, member)
    table.insert(byte(item, 2) == 58 and groups or refs, item)
  end
  call_chunked('ZREM', c.P .. 'fair:waiting', members, 1, #members)
  hdel(c.P .. 'fair:groups', groups, #groups)
  index_plain(c, refs, keys_of(c, refs))
  index_groups(c, groups, lazy.keys_of)
  charge(#members * SINGLY, 0)
  return true
end
