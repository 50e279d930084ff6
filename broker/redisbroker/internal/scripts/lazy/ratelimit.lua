-- link: lazy
-- ratelimit: token buckets, and the one that limits a whole queue. A bucket is stored as one number, the time at which it is full again, so a full
-- one needs no record. meta.rate: ms per token and burst. meta.bucket: the queue's bucket. meta.throttled: when its next token comes, while it has none.
local ROUNDING = 0.001 -- ms; a time since 1970 has four exact decimals

-- parse_rate reads "interval burst". It returns nil for no limit.
function parse_rate(text)
  local interval, burst = string.match(text or '', '^(%S+) (%d+)$')
  return interval and {interval = tonumber(interval), burst = tonumber(burst)}
end

-- bucket_at reads a stored bucket. It is never emptier than empty, as it would be after the rate was raised or the clock set back.
function bucket_at(rate, stored, now)
  return math.min(math.max(tonumber(stored or 0), now), now + rate.burst * rate.interval)
end

function tokens_in(rate, bucket, now)
  return math.max(0, math.min(rate.burst, floor(rate.burst - (bucket - now - ROUNDING) / rate.interval)))
end

function next_token_at(rate, bucket, now)
  return math.max(now + 1, math.ceil(bucket - (rate.burst - 1) * rate.interval - ROUNDING))
end

function bucket_text(bucket) return fmt('%.4f', bucket) end

-- limit_hand leaves a hand no more places than the queue has tokens for, and returns the number of tokens. Each message takes one.
function limit_hand(H)
  local stored = call('HMGET', H.c.P .. 'meta', 'rate', 'bucket')
  H.rate = parse_rate(stored[1])
  H.bucket = bucket_at(H.rate, stored[2], H.now)
  local tokens = tokens_in(H.rate, H.bucket, H.now)
  H.top = math.min(H.top, math.max(tokens, 1))
  H.places = math.min(H.places, floor(tokens / H.top))
  H.n = math.min(H.n, H.places)
  return tokens
end

-- spend_tokens charges what the hand has handed out, and reports whether tokens are left. If none is, due wakes the readers when the next one comes.
function spend_tokens(H)
  local c, bucket = H.c, H.bucket + H.msgs * H.rate.interval
  local empty = tokens_in(H.rate, bucket, H.now) == 0
  if H.msgs > 0 or empty then call('HSET', c.P .. 'meta', 'bucket', bucket_text(bucket)) end
  if empty then
    c.throttled = next_token_at(H.rate, bucket, H.now)
    call('HSET', c.P .. 'meta', 'throttled', int(c.throttled))
    setdue(c, c.throttled)
  end
  return not empty
end

-- end_throttling wakes the readers once the queue has a token again. It returns when to look again, 0 for never, and whether it woke them.
function end_throttling(c, now)
  if c.throttled == 0 then return 0, false end
  local interval = parse_rate(call('HGET', c.P .. 'meta', 'rate')).interval
  if c.throttled > now and c.throttled <= now + interval + 1 then return c.throttled, false end -- a later time is from before the clock was set back
  c.throttled = 0
  call('HDEL', c.P .. 'meta', 'throttled')
  if c.ready > 0 then wake(c) end
  return 0, c.ready > 0
end
