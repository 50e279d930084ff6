-- link: lazy
-- giveback: putting units back where they waited, or dropping messages that have no place any more.
-- lib: endpoints
-- raise moves a group that waits to the place that what was added to it gives it. It never falls back, and within its
-- priority it keeps its place, which may be that of a group that has had its turn.
function raise(c, g)
  local old, new = call('ZSCORE', c.P .. 'ready', g), score(c, g)
  local level = c.age == 0 and 1e14 or 1
  if old and floor(tonumber(new) / level) < floor(tonumber(old) / level) then call('ZADD', c.P .. 'ready', new, g) end
end

local TOKENS = 256 -- that one receive gives out at most (maxTokens in package turn)

-- end_backoff lets the refs of the list key that are in backoff wait as ordinary backlog, and returns how many they are. Counters are the caller's.
-- They are one run near the front: only messages that other lock tokens of the same receive released can precede them.
function end_backoff(c, key)
  local refs, at = {}, 0
  while #refs > 0 or at < TOKENS do
    local ref = call('LINDEX', key, int(at))
    if not ref then break end
    local stream, id = lane_of(c, ref)
    local p = call('XPENDING', stream, 'w', id, id, '1')[1]
    if p and p[2] == 'retry' then refs[#refs + 1] = ref elseif #refs > 0 then break end
    at = at + 1
  end
  charge(at, 0)
  rename(c, refs, 1, #refs, 'backlog')
  return #refs
end

-- position_in returns how many refs of the list key have an earlier place than ref. Places ascend in a list.
function position_in(key, ref)
  local low, high, place = 0, call('LLEN', key), place_of(ref)
  while low < high do
    local mid = floor((low + high) / 2)
    if place_of(call('LINDEX', key, int(mid))) < place then low = mid + 1 else high = mid end
  end
  return low
end

-- owners_in names whose messages may wait for g.
function owners_in(c, g)
  if byte(g, 1) ~= 103 then return {g} end
  local t = c.shared and call('ZRANGE', c.P .. 'bw:' .. g, '0', '-1') or {}
  t[#t + 1] = sub(g, 3)
  return t
end

-- has_one_conversation reports whether the conversation group g has exactly one.
local function has_one_conversation(c, g) return string.match(cached_field(c, 'gr', g) or '', '|1$') ~= nil end

-- member_of returns h if that is an open conversation of g.
local function member_of(c, g, h)
  local conv = conv_get(c, h)
  return conv and conv.g == g and h or nil
end

-- front puts refs back at the front of their lists, each list in ascending order.
-- Only its entry names the conversation of a ref, and reading that copies the body. So past the budget, the refs of a group with one conversation
-- are taken to be of that one. If one is of a conversation that has ended, the next delivery drops it.
function front(c, g, refs)
  local by, owners, mixed, alone, sole = {}, {}, c.shared and byte(g, 1) == 103, nil, nil
  for _, r in ipairs(refs) do
    if mixed and alone == nil and exhausted() then
      alone = has_one_conversation(c, g)
      sole = alone and member_of(c, g, sub(g, 3))
    end
    local head = mixed and not sole and read(c, r)
    local owner = sole or head and owner_of(head) or g
    if alone and head then sole = member_of(c, g, owner) end
    local key = line(c, g, owner) .. list_of(r)
    by[key] = by[key] or {}
    table.insert(by[key], r)
    owners[owner] = true
  end
  for key, t in pairs(by) do
    if c.passing and c.passing[''] then
      for _, r in ipairs(t) do lazy.in_order(key, r) end
    else
      table.sort(t, function(a, b) return place_of(a) > place_of(b) end)
      call_chunked('LPUSH', key, t, 1, #t)
    end
  end
  for owner in pairs(owners) do stand(c, g, owner) end
end

-- group_of is the group of a stored message by its header: '' of a plain one, nil when its conversation has ended.
function group_of(c, head)
  local owner = owner_of(head)
  if owner == '' or sub(owner, 1, 2) == 's:' then return owner end
  local conv = conv_get(c, owner)
  return conv and conv.g or nil
end

-- drop consumes one message for good, with what is kept of its attempts. ready and retrying are the caller's: they do not have one of a conversation
-- that has ended. If that was the automatic END, or one of a workflow's service, an application's message becomes a dead letter.
function drop(c, ref, h, b)
  charge(SINGLY, 0)
  consume(c, {ref}, 1, 1)
  local handle = owner_of(h)
  local of_dialog = handle ~= '' and sub(handle, 1, 2) ~= 's:'
  if of_dialog and fields(h)[6] == 'S' and call('ZSCORE', c.P .. 'cl', 'unread:' .. handle) then
    local n, reason = int(seq_of(ref)), 'ConversationUnavailable'
    local dead_letters = store_dead(c, n, h, b, reason, 'its conversation was ended before it was handled')
    local message_id = string.match(fields(h)[7], '^[^,]*')
    lazy.first_dead(c, the_time, dead_letters, reason, n, message_id)
    lazy.note_unattempted(c, reason, message_id, h)
  end
  call('HDEL', c.P .. 'att', ref, 'e' .. ref)
  c.bytes = c.bytes - size_of(h, b)
end

-- overdue has housekeeping come at once when one of refs, which come back, has expired in somebody's hands.
local function overdue(c, refs)
  if c.minexp == 0 or #refs == 0 then return end
  for _, at in ipairs(call_chunked('ZMSCORE', c.P .. 'ex', refs, 1, #refs)) do
    if at and tonumber(at) <= the_time then return setdue(c, the_time) end
  end
end

-- back_group puts a unit of g back under a consumer name and returns how many wait now. lock_set is the caller's.
function back_group(c, g, refs, name)
  rename(c, refs, 1, #refs, name)
  overdue(c, refs)
  front(c, g, refs)
  local _, _, w = lock_parse(lock_get(c, g))
  return w + #refs
end

-- back_plain makes plain entries wait again; bp keeps them by priority and number, so front is automatic.
function back_plain(c, refs)
  rename(c, refs, 1, #refs, 'backlog')
  overdue(c, refs)
  local a = {}
  for i, r in ipairs(refs) do
    a[2 * i - 1] = int(seq_of(r)); a[2 * i] = r
  end
  call_chunked('ZADD', c.P .. 'bp', a, 1, #a)
  if c.fair then index_plain(c, refs) end
  wake(c)
end

-- collapse drops timers that come back while another of the same conversation waits: two that nobody received are one (SM-11).
-- Returns the refs that are left.
function collapse(c, refs)
  local left = {}
  for _, r in ipairs(refs) do
    local drop = false
    if list_of(r) == 't' then
      local head = read(c, r)
      local owner = head and owner_of(head)
      local conv = owner and conv_get(c, owner)
      if conv then
        drop = conv.tp > 0
        if drop then conv.w = conv.w - 1 else conv.tp = 1 end
        c.cvd[owner] = true
      end
    end
    if drop then
      consume(c, {r}, 1, 1)
      call('HDEL', c.P .. 'att', r, 'e' .. r)
    else
      left[#left + 1] = r
    end
  end
  return left
end

-- Messages that are deferred stay in their lanes, pending for the name deferred. df: ref → its number, a negative one while somebody has the message,
-- who received it by that. Such a message is of no group: nothing orders it any more. meta.deferred, how many wait there, is absent until one was.
-- defer sets refs aside, which somebody had. They do not expire meanwhile (TL-8). The counter locked is the caller's, and so is their group.
function defer(c, refs)
  if #refs == 0 then return end
  rename(c, refs, 1, #refs, 'deferred')
  for _, r in ipairs(refs) do call('ZADD', c.P .. 'df', int(seq_of(r)), r) end
  if c.minexp > 0 then call_chunked('ZREM', c.P .. 'ex', refs, 1, #refs) end
  c.deferred = (c.deferred or 0) + #refs
  c.dirty = true
end

-- defer_again sets those of refs aside, of no group, that were received by their numbers, and returns the others.
function defer_again(c, refs)
  local deferred, others = {}, {}
  for i, at in ipairs(call_chunked('ZMSCORE', c.P .. 'df', refs, 1, #refs) or {}) do
    local t = at and deferred or others
    t[#t + 1] = refs[i]
  end
  defer(c, deferred)
  return others
end

-- back puts one unit back uncounted: its entries wait at the front, its group is released.
function back(c, g, refs)
  c.locked = c.locked - #refs
  if g ~= '' then refs = collapse(c, refs) elseif c.deferred then refs = defer_again(c, refs) end
  c.ready = c.ready + #refs
  c.dirty = true
  if g == '' then
    if #refs > 0 then back_plain(c, refs) end
  else
    free(c, g, back_group(c, g, refs, 'backlog'))
  end
end
