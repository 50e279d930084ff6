-- link: lazy
-- fairlimits: what a key of a fair queue may be handed now. A flow whose key is at a limit leaves the ring, so it costs other keys nothing. It returns
-- when a slot is released (fairslots.lua), or at its time in fair:throttled. fair:buckets: key → its token bucket, until that is full.
-- lib: ratelimit fairindex
local SLACK = 1000 -- ms that a full bucket is kept, so that many are deleted at once

function keys_limited(c)
  local settings = fair_settings(c)
  return settings.concurrency > 0 or settings.rate
end

local function buckets_of(c, rate, keys, now)
  local buckets = call_chunked('ZMSCORE', c.P .. 'fair:buckets', keys, 1, #keys)
  for i = 1, #keys do buckets[i] = bucket_at(rate, buckets[i], now) end
  return buckets
end

-- allowances returns how many units (slots) and messages (tokens) each of flows may be handed. It takes those that may have none out of the ring.
function allowances(c, flows, now)
  local settings, keys, allowed = fair_settings(c), {}, {}
  for i, flow in ipairs(flows) do keys[i] = sub(flow, 2) end
  local rate = parse_rate(settings.rate)
  local running = settings.concurrency > 0 and hmget(c.P .. 'fair:running', keys, #keys)
  local buckets = rate and buckets_of(c, rate, keys, now)
  for i, flow in ipairs(flows) do
    local slots = running and math.max(0, settings.concurrency - (running[i] or 0)) or math.huge
    local tokens = rate and tokens_in(rate, buckets[i], now) or math.huge
    if tokens == 0 then
      local at = next_token_at(rate, buckets[i], now)
      call('ZADD', c.P .. 'fair:buckets', bucket_text(buckets[i]), keys[i]) -- bucket_at may have cut it
      call('ZADD', c.P .. 'fair:throttled', int(at), flow)
      setdue(c, at)
    end
    if slots == 0 or tokens == 0 then call('ZREM', c.P .. 'fair:ring', flow) end
    allowed[i] = {slots = slots, tokens = tokens}
  end
  return allowed
end

-- uncharged_units returns the first ref and the size of each unit that a hand has got since the last call. A group's unit is in H.open first, and
-- in the record later.
local function uncharged_units(H)
  H.charged = H.charged or {refs = {}, lines = 1, open = 0}
  local charged, refs, sizes = H.charged, {}, {}
  local function add(ref, size)
    if not charged.refs[ref] then refs[#refs + 1], sizes[#refs + 1], charged.refs[ref] = ref, size, true end
  end
  for i = charged.open + 1, #H.open do add(H.open[i][3][1][1], #H.open[i][3]) end
  for i = charged.lines + 1, H.nw do add(string.match(H.win[i], '^%d+ ([^ ,]+)'), 1) end
  charged.open, charged.lines = #H.open, H.nw
  return refs, sizes
end

local function spend_key_tokens(c, rate, keys, sizes, now)
  local distinct, spent = sum_by_key(keys, 1, sizes)
  local buckets, scored = buckets_of(c, rate, distinct, now), {}
  for i, key in ipairs(distinct) do
    buckets[i] = buckets[i] + spent[key] * rate.interval
    scored[2 * i - 1], scored[2 * i] = bucket_text(buckets[i]), key
  end
  zadd_many(c.P .. 'fair:buckets', scored)
  setdue(c, math.ceil(buckets[1]) + SLACK)
end

-- charge_keys charges the keys for what a hand has got since the last call. A unit counts for the key of its first message.
function charge_keys(H)
  local c, settings = H.c, fair_settings(H.c)
  if not keys_limited(c) then return end
  local refs, sizes = uncharged_units(H)
  if #refs == 0 then return end
  local keys = keys_of(c, refs)
  if settings.concurrency > 0 then take_slots(c, refs, keys) end
  if settings.rate then spend_key_tokens(c, parse_rate(settings.rate), keys, sizes, H.now) end
end

-- group_allowance is the allowance of a group that a receiver asked for by name. ref is the message that it would get first, nil for the group's next.
function group_allowance(H, g, ref)
  local next_ref, priority = next_of_group(H.c, g)
  if not next_ref or not keys_limited(H.c) then return {slots = math.huge, tokens = math.huge} end
  charge_keys(H)
  return allowances(H.c, {flow_name(priority, keys_of(H.c, {ref or next_ref})[1])}, H.now)[1]
end

-- resume_flows returns a page of the flows that have a token again to the ring, wakes the readers for them, and reports how many. One that would
-- wait longer than a token takes was throttled at a lower rate, or before the clock was set back.
function resume_flows(c, now)
  local key = c.P .. 'fair:throttled'
  if call('EXISTS', key) == 0 then return 0 end
  local rate = parse_rate(fair_settings(c).rate)
  local flows = call('ZRANGEBYSCORE', key, '-inf', int(now), 'LIMIT', '0', int(PAGE_ENTRIES))
  local latest = now + (rate and math.ceil(rate.interval) + 1 or 0)
  for _, flow in ipairs(call('ZRANGEBYSCORE', key, '(' .. int(latest), '+inf', 'LIMIT', '0', int(PAGE_ENTRIES))) do flows[#flows + 1] = flow end
  call_chunked('ZREM', key, flows, 1, #flows)
  join_ring(c, flows, 'NX')
  if #flows > 0 then wake(c) end
  return #flows
end

-- maintain_key_rates resumes flows and deletes full buckets. It returns when to look again, 0 for never, and whether it woke the readers.
function maintain_key_rates(c, now)
  local resumed = resume_flows(c, now)
  local full = call('ZRANGEBYSCORE', c.P .. 'fair:buckets', '-inf', int(now), 'LIMIT', '0', int(BUDGET_ENTRIES))
  call_chunked('ZREM', c.P .. 'fair:buckets', full, 1, #full)
  if resumed >= PAGE_ENTRIES or #full == BUDGET_ENTRIES then return now, resumed > 0 end
  local bucket = call('ZRANGE', c.P .. 'fair:buckets', '0', '0', 'WITHSCORES')[2]
  local token = call('ZRANGE', c.P .. 'fair:throttled', '0', '0', 'WITHSCORES')[2]
  local at = math.min(bucket and math.ceil(tonumber(bucket)) + SLACK or math.huge, tonumber(token or '') or math.huge)
  return at < math.huge and at or 0, resumed > 0
end
