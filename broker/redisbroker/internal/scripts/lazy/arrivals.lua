-- arrivals: the uids of the starts, signals and cancels that a job queue has received through transmission. On a Cluster their sender's node
-- can lose writes alone, and then sends them again. By then their job may have ended, been evicted, or been followed by another with its id.
-- jobs:arrivals has each uid, scored by its arrival.
local KEPT_FOR = 900000 -- ms, for a failover and the backlog after it
local MOST_KEPT, MOST_DROPPED = 100000, 1000 -- the second is per call, which adds no more than that

-- has_arrived_before notes the message with that rest of a header, and reports whether it is a repeat. A parent repeats its requests on
-- purpose, and a forwarded dead letter comes back with its uid.
function has_arrived_before(c, rest)
  local may_repeat = find(rest, 'parley.family=', 1, true) or find(rest, 'parley.dead_letter_time=', 1, true)
  local at = not may_repeat and (find(rest, '|parley.uid=', 1, true) or find(rest, '&parley.uid=', 1, true))
  local uid = at and string.match(rest, '^[^=]*=([^&]*)', at)
  if not uid or call('ZADD', c.P .. 'jobs:arrivals', 'NX', the_time_text, uid) == 1 then return false end
  call('HINCRBY', c.P .. 'meta', 'dups', '1')
  return true
end

function trim_arrivals(c)
  local key = c.P .. 'jobs:arrivals'
  local excess = math.max(call('ZCOUNT', key, '-inf', int(the_time - KEPT_FOR)), call('ZCARD', key) - MOST_KEPT)
  if excess > 0 then call('ZPOPMIN', key, int(math.min(excess, MOST_DROPPED))) end
  call('PEXPIRE', key, int(KEPT_FOR))
end
