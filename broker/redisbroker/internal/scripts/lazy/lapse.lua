-- link: lazy
-- lapse: times to live. A header has the end of the message's own; that of the queue's default is found when somebody looks, so that a changed
-- default counts for what waits already (TL-3). ex: ref → when it expires, for each message of a queue that does, also while a reader has it.
-- meta.minexp: before that nothing that is unread can have expired; 0 when ex and xd are empty. meta.ttlf is 1 while ex does not know all: since
-- the default changed, the lanes were rebuilt, or a version stored them that had no ex. Nothing expires in a sub-queue.
-- lib: tasks inorder
local HELD = 2000 -- ms until those are looked at again that have expired in somebody's hands

-- may_lapse says whether something unread can have expired. When what the bound was for is gone, the bound moves on.
function may_lapse(c, now)
  if c.ttlf or c.expiries then return true end
  if c.minexp > now then return false end
  if c.gate and sessions_expire(c) and call('EXISTS', c.P .. 'xd') == 1 then return true end
  local first = tonumber(call('ZRANGE', c.P .. 'ex', '0', '0', 'WITHSCORES')[2] or 0)
  if first > 0 and first <= now then return true end
  c.minexp = first
  c.dirty = true
  return false
end

-- lapse ends a message that waits and has expired. Its dead letter keeps its counts and last error. ready and retrying are the caller's.
function lapse(c, now, ref, h, b, g)
  local counts = call('HMGET', c.P .. 'att', ref, 'e' .. ref)
  local d, p, _, changed = att_parse(counts[1], c.epoch)
  drop(c, ref, h, b)
  expire(c, now, ref, with_changes(h, changed), b, d, p, counts[2] or '', g or '')
end

-- list_some enters some more messages in ex, or takes them out, and reports whether it has seen all.
local function list_some(c, most)
  local lane, from = string.match(call('HGET', c.P .. 'meta', 'exat') or '', '^(%w+) (.+)$')
  lane, from = lane or '5', from or '-'
  local widest = math.min(page_size(size_bound_of(c)), 128)
  local step, seen, page = math.min(8, widest), 0, nil
  repeat
    page = call('XRANGE', c.P .. 's:' .. lane, from, '+', 'COUNT', int(step))
    charge_entries(page)
    local set, gone = {}, {}
    for _, e in ipairs(page) do
      local at, ref = expiry_of(e[2][1], c.ttl), ref_of(lane, e[1])
      if at and not strange(c, lane, e[1]) and not (c.deferred and tonumber(call('ZSCORE', c.P .. 'df', ref) or 0) > 0) then
        set[#set + 1] = int(at); set[#set + 1] = ref
      else
        gone[#gone + 1] = ref
      end
      from = '(' .. e[1]
    end
    if #set > 0 then call('ZADD', c.P .. 'ex', unpack(set)) end
    if #gone > 0 then call('ZREM', c.P .. 'ex', unpack(gone)) end
    seen = seen + #page
    local full = #page == step
    step = math.min(2 * step, widest)
  until not full or seen >= most or exhausted()
  local last = #page == 0 or #call('XRANGE', c.P .. 's:' .. lane, from, '+', 'COUNT', '1') == 0
  if last and lane == '5' and c.parked then lane, from, last = 'back', '-', false end
  if last then
    call('HSET', c.P .. 'meta', 'ttlf', '0', 'exat', '')
    c.ttlf = false
  else
    call('HSET', c.P .. 'meta', 'exat', lane .. ' ' .. from)
  end
  return last
end

-- unfile_later takes ref out of a short list at once. For a long list it adds ref to later: group → refs, and charges the one scan that removes them.
local function unfile_later(c, g, ref, later)
  local _, _, waiting = lock_parse(g ~= '' and lock_get(c, g))
  if not later[g] then
    if waiting <= PAGE_ENTRIES then return unfile(c, g, g, ref) end
    later[g] = {}
    charge(math.min(waiting / PAGE_ENTRIES, BUDGET_ENTRIES / 2), 0)
  end
  table.insert(later[g], ref)
end

-- lapse_one ends the message of ref unless somebody has it: then it returns false, since it may still be committed (TL-5).
local function lapse_one(c, now, ref, later)
  local key, id = lane_of(c, ref)
  local who, group_lost = holder_of(c, key, id, true)
  charge(1, 0)
  if group_lost then return false end -- rebuild comes
  if who and who ~= 'backlog' and who ~= 'retry' then return false end
  local h, b = read(c, ref)
  local at = h and not strange_ref(c, ref) and expiry_of(h, c.ttl)
  if not at then
    call('ZREM', c.P .. 'ex', ref)
  elseif at > now then
    call('ZADD', c.P .. 'ex', int(at), ref)
  else
    local g = owner_of(h)
    if who then unfile_later(c, g, ref, later) end
    lapse(c, now, ref, h, b, g)
    if who == 'retry' then c.retrying = c.retrying - 1 else c.ready = c.ready - 1 end
  end
  return true
end

-- lapse_due ends up to most messages that wait and have expired, and reports whether there is more. Its cursor is the last locked one that it
-- passed, with its rank. When that has moved, others were settled meanwhile, and the pass starts again so that it overlooks nothing.
function lapse_due(c, now, most)
  if c.ttlf and not list_some(c, most) then return true end
  local rank, last_held = string.match(take_cursor(c, 'expiry') or '', '^(%d+) (.+)$')
  local held, later = rank and call('ZRANGE', c.P .. 'ex', rank, rank)[1] == last_held and tonumber(rank) + 1 or 0, {}
  local list, more = due_in_order(c.P .. 'ex', now, held, math.min(most, PAGE_ENTRIES))
  for i, ref in ipairs(list) do
    if not lapse_one(c, now, ref, later) then held = held + 1 end
    if i < #list and exhausted() then
      more = true
      break
    end
  end
  for g, refs in pairs(later) do unfile_many(c, g, refs) end
  if more and held > 0 then
    rank = int(held - 1)
    save_cursor(c, 'expiry', rank .. ' ' .. call('ZRANGE', c.P .. 'ex', rank, rank)[1])
  end
  if more then return true end
  local coming = tonumber(call('ZRANGEBYSCORE', c.P .. 'ex', '(' .. int(now), '+inf', 'WITHSCORES', 'LIMIT', '0', '1')[2] or 0)
  if held > 0 and (coming == 0 or coming > now + HELD) then coming = now + HELD end
  if coming ~= c.minexp then
    c.minexp = coming
    c.dirty = true
  end
  return false
end
