-- link: lazy
-- shares: how the hosts of a queue divide max_queue_readers. The hash wt has the hosts that want more slots than they got: host → "until slots".
local WAITING_MS = 3000 -- a host that was refused asks again every second

local function host_of(reader) return string.match(reader, '^(.*):') or reader end

-- slot_usage returns the slots of each host, those of all hosts, and the readers on the host of reader with the first of their names.
local function slot_usage(c, reader)
  local by_host, used, readers, first, all = {}, 0, 0, reader, call('HGETALL', c.P .. 'sl')
  for i = 1, #all, 2 do
    local host, slots = host_of(all[i]), tonumber(all[i + 1])
    by_host[host], used = (by_host[host] or 0) + slots, used + slots
    if host == host_of(reader) then
      readers = readers + 1
      if all[i] < first then first = all[i] end
    end
  end
  return by_host, used, readers, first
end

-- waiting_hosts returns how many slots each waiting host wants, and forgets those that stopped asking.
local function waiting_hosts(c, now)
  local wants, all = {}, call('HGETALL', c.P .. 'wt')
  for i = 1, #all, 2 do
    local till, slots = string.match(all[i + 1], '^(%d+) (%d+)$')
    local left = till and tonumber(till) - now or 0
    if left > 0 and left <= WAITING_MS then wants[all[i]] = tonumber(slots) else call('HDEL', c.P .. 'wt', all[i]) end
  end
  return wants
end

-- host_allowance returns how many slots a host may hold: an equal share, and beyond that what no waiting host needs to reach its own share.
local function host_allowance(host, by_host, used, wants, limit)
  local hosts, reserved = by_host[host] and 0 or 1, 0
  for _ in pairs(by_host) do hosts = hosts + 1 end
  for other in pairs(wants) do
    if other ~= host and not by_host[other] then hosts = hosts + 1 end
  end
  local equal_share, free = math.max(1, floor(limit / hosts)), limit - used + (by_host[host] or 0)
  for other, slots in pairs(wants) do
    if other ~= host then reserved = reserved + math.max(0, math.min(equal_share, slots) - (by_host[other] or 0)) end
  end
  return math.max(math.min(equal_share, free), free - reserved), reserved > 0
end

-- fair_slots returns how many of the wanted slots a reader should have that holds current ones, and notes a host that gets too few.
function fair_slots(c, now, reader, current, wanted, limit)
  local host, by_host, used, readers, first = host_of(reader), slot_usage(c, reader)
  local allowance, contended = host_allowance(host, by_host, used, waiting_hosts(c, now), limit)
  local siblings = (by_host[host] or 0) - current
  local target = allowance - siblings
  if target < current and not contended then
    target = current -- hosts disagree about the limit, and nobody waits
  elseif target < current then -- the readers of a host shrink evenly; the first keeps the remainder
    target = math.min(current, math.max(target, floor(allowance / readers) + (reader == first and allowance % readers or 0)))
  end
  target = math.max(0, math.min(target, wanted))
  call('HDEL', c.P .. 'wt', host) -- first, so that a full Redis accepts the next write
  if target < wanted then call('HSET', c.P .. 'wt', host, int(now + WAITING_MS) .. ' ' .. int(siblings + wanted)) end
  return target
end
