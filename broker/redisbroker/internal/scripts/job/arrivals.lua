-- link: lazy
-- arrivals: the uids of the starts, signals and cancels that a job queue has received through transmission. On a Cluster their sender's node
-- can lose writes alone, and then sends them again. By then their job may have ended, been evicted, or been followed by another with its id.
-- jobs:arrivals has each uid, scored by its arrival.
-- lib: recent
local MOST_ARRIVALS = 1000 -- in one call

-- has_arrived_before notes the message with that rest of a header, and reports whether it is a repeat. A parent repeats its requests on
-- purpose, and a forwarded dead letter comes back with its uid.
function has_arrived_before(c, rest)
  local may_repeat = find(rest, PROPERTY.family .. '=', 1, true) or find(rest, 'parley.dead_letter_time=', 1, true)
  local at = not may_repeat and (find(rest, '|parley.uid=', 1, true) or find(rest, '&parley.uid=', 1, true))
  local uid = at and string.match(rest, '^[^=]*=([^&]*)', at)
  if not uid or call('ZADD', c.P .. JOB_KEY.arrivals, 'NX', the_time_text, uid) == 1 then return false end
  call('HINCRBY', c.P .. 'meta', 'dups', '1')
  return true
end

function trim_arrivals(c) trim_recent(c.P .. JOB_KEY.arrivals, MOST_ARRIVALS) end
