-- link: lazy
-- fairpick: handing out from a fair queue: the best priority first, its flows round robin, and within a flow the oldest item.
-- lib: fairlimits fairrepair
-- next_flows returns up to n flows from the front of the ring, all of the best priority.
local function next_flows(c, n)
  local flows = call('ZRANGE', c.P .. 'fair:ring', '0', int(n - 1))
  while #flows > 1 and byte(flows[#flows]) ~= byte(flows[1]) do flows[#flows] = nil end
  return flows
end

-- take_shares takes an equal share of the open places from each of flows, or what its key is allowed, and moves the flows to the end of the ring.
-- It returns the members taken of each, and how many messages a unit of each may have.
local function take_shares(H, flows)
  local c, share, extra = H.c, floor(left(H) / #flows), left(H) % #flows -- the first extra flows get one more, and so go last
  local allowed = keys_limited(c) and allowances(c, flows, H.now)
  if H.top > 1 and fair_settings(c).rate then share, extra = 1, 0 end -- how many tokens a unit takes is known only afterwards
  local taken, tops, all, staying, emptied = {}, {}, {}, {}, {}
  for step = 0, #flows - 1 do
    local i = (extra + step) % #flows + 1
    local flow, want = flows[i], i <= extra and share + 1 or share
    if allowed then want = math.min(want, allowed[i].slots, allowed[i].tokens) end
    local members = want > 0 and flow_items(c, flow, want + 1) or {}
    if #members > want then
      members[want + 1] = nil
      staying[#staying + 1] = flow
    elseif want > 0 then
      emptied[#emptied + 1] = flow
    end
    for k = 1, #members do all[#all + 1] = members[k] end
    taken[i], tops[i] = members, allowed and math.min(H.top, allowed[i].tokens)
  end
  charge(#flows / 2, 0)
  call_chunked('ZREM', c.P .. 'fair:waiting', all, 1, #all)
  call_chunked('ZREM', c.P .. 'fair:ring', emptied, 1, #emptied)
  join_ring(c, staying)
  return taken, tops
end

-- any_expired is may_lapse for returned messages too: meta.minexp moves past one that expires while it is locked.
local function any_expired(c, now) return may_lapse(c, now) or call('ZCOUNT', c.P .. 'ex', '-inf', int(now)) > 0 end

-- hand_first_deliveries is the short way for plain messages that have not failed before and cannot have expired. It returns how many it handed out.
local function hand_first_deliveries(H, refs)
  local c = H.c
  if H.state or next(H.closed) or c.minexp > 0 and any_expired(c, H.now) or next(counts_of(c, refs) or {}) then return 0 end
  local entries = call('XCLAIM', c.P .. 's:5', 'w', H.me, '0', unpack(refs))
  charge_entries(entries)
  for i = 1, #refs do
    if not entries[i] or entries[i][1] ~= refs[i] then return 0 end -- others deleted it
  end
  return H.hand_entries(H, entries)
end

-- hand_plain_items hands out plain messages. One that bp did not have is stale in the index, and may be in somebody's hands.
local function hand_plain_items(H, refs)
  local c, popped = H.c, {}
  local stale = call_chunked('ZREM', c.P .. 'bp', refs, 1, #refs) < #refs
  for i = stale and 1 or hand_first_deliveries(H, refs) + 1, #refs do
    local ref = refs[i]
    if not stale or (call('XPENDING', c.P .. 's:5', 'w', ref, ref, '1')[1] or {})[2] == 'backlog' then
      popped[#popped + 1] = ref; popped[#popped + 1] = 0
    end
  end
  if #popped > 0 then hand_plain_once(H, popped) end
end

local function hand_group_items(H, items)
  local c, names, free_groups = H.c, {}, {}
  for i, item in ipairs(items) do names[i] = item.g end
  call_chunked('ZREM', c.P .. 'ready', names, 1, #names)
  hdel(c.P .. 'fair:groups', names, #names)
  for i, lock in ipairs(hmget(c.P .. 'lock', names, #names)) do
    c.lock[names[i]] = lock
    if lock and byte(lock, 1) == 45 then free_groups[#free_groups + 1] = items[i] end
  end
  hand_groups(H, free_groups)
end

-- serve hands out the shares of flows, interleaved.
local function serve(H, flows)
  local c, plain, groups, pass = H.c, {}, {}, 1
  local taken, tops = take_shares(H, flows)
  repeat
    local longer = false
    for i, members in ipairs(taken) do
      if members[pass] then
        local item = item_in(flows[i], members[pass])
        if byte(item, 2) == 58 then groups[#groups + 1] = {g = item, top = tops[i]} else plain[#plain + 1] = item end
        longer = longer or members[pass + 1]
      end
    end
    pass = pass + 1
  until not longer
  if #plain > 0 then hand_plain_items(H, plain) end
  if #groups > 0 then hand_group_items(H, groups) end
  if c.nlockd > 0 then flush_locks(c) end
  charge_keys(H)
  for i = 1, H.alone and #flows or 0 do -- a unit that found no empty slot is first when the reader offers some
    for _, member in ipairs(taken[i]) do
      if call('ZSCORE', c.P .. 'fair:waiting', member) then call('ZADD', c.P .. 'fair:ring', int(ring_front(flows[i])), flows[i]) end
    end
  end
end

-- update_ring brings the index up to date with what this script has done and with the time. It reports whether that is unfinished, and whether
-- deliveries must wait for the next call.
local function update_ring(H)
  local c, unfinished, must_wait = H.c, false, false
  if fair_settings(c).reindex then
    if c.nlockd > 0 then flush_locks(c) end
    unfinished, must_wait = reindex_some(c)
  end
  if not unfinished then unfinished, H.nogroup = file_fairly(c) end
  if c.nlockd > 0 then flush_locks(c) end
  return resume_flows(c, H.now) >= PAGE_ENTRIES or unfinished, must_wait
end

-- receive_fairly is receive_any for a fair queue. hand_entries is hand_plain_entries, which is linked later (lib/fresh.lua).
function receive_fairly(H, hand_entries)
  H.hand_entries = hand_entries
  local unfinished, must_wait = update_ring(H)
  if H.nogroup then return false end
  if must_wait then return true end
  repeat
    local flows = next_flows(H.c, math.max(left(H), 1))
    if #flows == 0 then return unfinished or fair_settings(H.c).reindex and true or H.used == 0 and check_index(H.c) end
    if left(H) == 0 then return true end
    serve(H, flows)
    if H.alone then return false end
    if left(H) == 0 then open_round(H) end
  until exhausted()
  return true
end

local SESSION_SEARCH = 32 -- flows, and items of each, in which a session is looked for

-- oldest_allowed_session is next_session among the keys that are not at a limit.
local function oldest_allowed_session(H)
  return next_session(H.c, H.now, keys_limited(H.c) and function(g)
    charge(1, 0)
    local flow = string.match(call('HGET', H.c.P .. 'fair:groups', g) or '', '^%S+')
    local allowed = flow and allowances(H.c, {flow}, H.now)[1]
    return not allowed or allowed.slots > 0 and allowed.tokens > 0
  end)
end

-- next_fair_session is next_session for a fair queue. It takes the session that is next in the ring, and moves its flow to the end. If other items
-- fill the front of the ring, it takes the oldest.
function next_fair_session(H)
  local c, unfinished, must_wait = H.c, update_ring(H)
  if must_wait then return 's:', true end
  local flows = call('ZRANGE', c.P .. 'fair:ring', '0', int(SESSION_SEARCH - 1))
  local searched_all = #flows < SESSION_SEARCH
  local allowed = #flows > 0 and keys_limited(c) and allowances(c, flows, H.now)
  for i, flow in ipairs(flows) do
    if allowed and math.min(allowed[i].slots, allowed[i].tokens) == 0 then
      unfinished = true -- it has left the ring, and others have moved up
    else
      local members = flow_items(c, flow, SESSION_SEARCH)
      searched_all = searched_all and #members < SESSION_SEARCH
      for _, member in ipairs(members) do
        if byte(item_in(flow, member), 1) == 115 then
          join_ring(c, {flow})
          return item_in(flow, member)
        end
      end
    end
  end
  if unfinished or searched_all then return 's:', unfinished or check_index(c) end
  return oldest_allowed_session(H)
end
