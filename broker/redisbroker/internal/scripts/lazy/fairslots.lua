-- link: lazy
-- fairslots: max_concurrency of the keys of a fair queue. fair:held: first ref of each unit in flight → its key. fair:running: key → how many these
-- are. A slot is released by the step that consumes its message or puts it back, so it needs no lease of its own.
-- resume_key returns the flows of a key that have items to the ring, and wakes the readers if one was not there.
function resume_key(c, key)
  local flows, one_priority = {}, c.lanes == '5'
  for priority = one_priority and 5 or 0, one_priority and 5 or 10 do
    local flow = flow_name(priority, key)
    if #flow_items(c, flow, 1) > 0 then flows[#flows + 1] = flow end
  end
  if join_ring(c, flows, 'NX') > 0 then wake(c) end
end

-- count_running adds sign for each of keys to its units in flight. It returns the keys that may have left the ring: those that were at the limit, and
-- those that have no slot left for check_slots to find them by, in case the limit was raised.
local function count_running(c, keys, sign)
  local distinct, change = sum_by_key(keys, sign)
  local record, idle, held_back = {}, {}, {}
  for i, stored in ipairs(hmget(c.P .. 'fair:running', distinct, #distinct)) do
    local key, before = distinct[i], tonumber(stored or 0)
    local after = before + change[key]
    if after > 0 then
      record[#record + 1] = key; record[#record + 1] = int(after)
    else
      idle[#idle + 1] = key
    end
    if after <= 0 or before >= fair_settings(c).concurrency then held_back[#held_back + 1] = key end
  end
  hset_many(c.P .. 'fair:running', record)
  hdel(c.P .. 'fair:running', idle, #idle)
  return held_back
end

function take_slots(c, refs, keys)
  local record = {}
  for i, ref in ipairs(refs) do record[2 * i - 1], record[2 * i] = ref, keys[i] end
  hset_many(c.P .. 'fair:held', record)
  count_running(c, keys, 1)
end

-- release_slots releases the slots that any of refs[first..last] has. It does not ask for the setting, which may have been removed since.
function release_slots(c, refs, first, last)
  if first > last or call('EXISTS', c.P .. 'fair:held') == 0 then return end
  local released, keys = {}, {}
  for i, key in ipairs(call_chunked('HMGET', c.P .. 'fair:held', refs, first, last)) do
    if key then released[#keys + 1], keys[#keys + 1] = refs[first + i - 1], key end
  end
  hdel(c.P .. 'fair:held', released, #released)
  for _, key in ipairs(count_running(c, keys, -1)) do resume_key(c, key) end
end
