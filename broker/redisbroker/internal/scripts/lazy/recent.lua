-- link: lazy
-- recent: sorted sets of uids that may come again after a failover, scored by when they were noted.
local KEPT_FOR = 900000 -- ms, for a failover and the senders' backlog after it
local MOST_KEPT = 100000

-- trim_recent drops the oldest uids. It keeps up if a caller adds no more than most_dropped between two calls.
function trim_recent(key, most_dropped)
  local excess = math.max(call('ZCOUNT', key, '-inf', int(the_time - KEPT_FOR)), call('ZCARD', key) - MOST_KEPT)
  if excess > 0 then call('ZPOPMIN', key, int(math.min(excess, most_dropped))) end
  call('PEXPIRE', key, int(KEPT_FOR))
end
