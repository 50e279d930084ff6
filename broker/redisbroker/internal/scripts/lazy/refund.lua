-- link: lazy
-- refund: returning the rate-limit tokens of a unit whose attempt reached no remote service.
-- lib: ratelimit fairindex
local function with_tokens(rate, stored, tokens, now)
  return bucket_text(math.max(now, bucket_at(rate, stored, now) - tokens * rate.interval))
end

local function refund_queue(c, now, tokens)
  local stored = call('HMGET', c.P .. 'meta', 'rate', 'bucket')
  local rate = parse_rate(stored[1])
  if not rate or not stored[2] then return end
  call('HSET', c.P .. 'meta', 'bucket', with_tokens(rate, stored[2], tokens, now))
  if c.throttled > now then -- maintenance wakes the readers (end_throttling)
    c.throttled = now
    call('HSET', c.P .. 'meta', 'throttled', int(now))
    setdue(c, now)
  end
end

local function refund_key(c, now, refs)
  local rate = parse_rate(fair_settings(c).rate)
  local key = rate and keys_of(c, {refs[1]})[1]
  local stored = key and call('ZSCORE', c.P .. 'fair:buckets', key)
  if not stored then return end
  call('ZADD', c.P .. 'fair:buckets', with_tokens(rate, stored, #refs, now), key)
  local one_priority = c.lanes == '5'
  for priority = one_priority and 5 or 0, one_priority and 5 or 10 do
    local flow = flow_name(priority, key)
    if call('ZSCORE', c.P .. 'fair:throttled', flow) then
      call('ZADD', c.P .. 'fair:throttled', int(now), flow)
      setdue(c, now)
    end
  end
end

-- refund_tokens must be called while the messages of the unit are still stored.
function refund_tokens(c, now, refs)
  if c.limited then refund_queue(c, now, #refs) end
  if c.fair then refund_key(c, now, refs) end
end
