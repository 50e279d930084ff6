-- evictedcancels: cancels that outlive their jobs' records. After Redis has lost a workflow, its start may come again, be cancelled and be
-- evicted, all before a receipt restores the workflow. jobs:evictedcancels has "force|id" of such jobs, scored by their creation.
local MOST_KEPT = 10000
local KEPT_FOR = 24 * 60 * 60 * 1000 -- ms

-- keep_cancels is for the numbers of cancelled jobs that are about to be evicted.
function keep_cancels(c, numbers)
  local inbox, rewound = unpack(call('HMGET', c.P .. 'meta', 'inbox', 'rewound'))
  if not (inbox and rewound) then return end
  local key = c.P .. 'jobs:evictedcancels'
  for _, number in ipairs(numbers) do
    local id, created, cancel, force = unpack(call('HMGET', c.P .. 'job:' .. number, 'id', 'created', 'cancel', 'force'))
    if id and created and cancel then call('ZADD', key, created, (force or '') .. '|' .. id) end
  end
  local excess = call('ZCARD', key) - MOST_KEPT
  if excess > 0 then call('ZREM', key, unpack(call('ZRANGE', key, '0', int(excess - 1)))) end
  call('PEXPIRE', key, int(KEPT_FOR))
end

-- evicted_cancel returns the fields cancel and force of an evicted job with that id, unless it was created before since.
function evicted_cancel(c, id, since)
  for _, force in ipairs({'cancelled', ''}) do
    local created = call('ZSCORE', c.P .. 'jobs:evictedcancels', force .. '|' .. id)
    if created and tonumber(created) >= since then return {cancel = the_time_text, force = force ~= '' and force} end
  end
  return {}
end
