-- link: lazy
-- whole: sessions that expire whole (TL-11). xs: session → when one of its messages expired|the last number of the queue when that was seen. What was
-- enqueued before that time has expired too (with_session). xd: session → when due looks at it. Both have a session until nothing of that can be left,
-- and so long meta.minexp is not 0 and not behind xd, so that whoever hands out looks at each message.
local HELD = 1000 -- ms until a session is looked at again of which somebody has messages

-- end_waiting ends what waits of session g and has expired with it, up to most messages while the budget lasts. It returns how many, and whether it has seen all.
local function end_waiting(c, now, g, most)
  local refs, cost = call('LRANGE', line(c, g, g) .. 's', '0', int(most - 1)), 0
  for _, ref in ipairs(refs) do
    local h, b = read(c, ref)
    cost = cost + 1
    if h and with_session(c, h, g) then
      local key, id = lane_of(c, ref)
      local who = holder_of(c, key, id, true)
      if not who then return cost, false end -- the lane has lost its group: rebuild comes
      unfile(c, g, g, ref)
      lapse(c, now, ref, h, b, g)
      if who == 'retry' then c.retrying = c.retrying - 1 else c.ready = c.ready - 1 end
    elseif h and sub(ref, -2) ~= '/b' then -- only what was put back stands in front of older ones
      return cost, true
    end
    if cost >= most or exhausted() then return cost, false end
  end
  return cost, true
end

-- end_some works on session g, all of which is filed, and returns what that cost.
local function end_some(c, now, g, most)
  local before = c.ready + c.retrying
  local cost, all = end_waiting(c, now, g, most)
  if all and lock_parse(lock_get(c, g)) == '' then
    call('HDEL', c.P .. 'xs', g)
    call('ZREM', c.P .. 'xd', g)
  elseif all or before == c.ready + c.retrying then
    call('ZADD', c.P .. 'xd', int(now + HELD), g)
  end
  return cost + 1
end

-- end_sessions ends about most messages of sessions that have expired, and reports whether there is more. What is unread is filed first, most entries a
-- call, so that the lists of these sessions are complete.
function end_sessions(c, now, most)
  local list, last, cost = call('ZRANGEBYSCORE', c.P .. 'xd', '-inf', int(now), 'LIMIT', '0', int(most)), 0, 0
  for _, ended in ipairs(hmget(c.P .. 'xs', list, #list)) do last = math.max(last, tonumber(ended and fields(ended)[2] or 0)) end
  if #list > 0 and file_up_to(c, now, last, most) then
    for _, g in ipairs(list) do
      cost = cost + end_some(c, now, g, most)
      if cost >= most or exhausted() then break end
    end
  end
  local first = tonumber(call('ZRANGE', c.P .. 'xd', '0', '0', 'WITHSCORES')[2] or 0)
  if first > 0 and (c.minexp == 0 or first < c.minexp) then c.minexp = first end
  c.dirty = true
  return first > 0 and first <= now
end
