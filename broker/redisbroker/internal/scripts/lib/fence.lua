-- fence: whether a reader may still act. It uses nothing of lib/base.lua, which the script plain does without.
-- fence reports whether the reader of the request may make this call, and returns the end of its lease, nil if it has none. The reader's record
-- has the number of its last effective call. Another number means that this call is a resend, or that Redis has lost writes.
local function fence(prefix, now)
  local lease_end = tonumber(redis.call('ZSCORE', prefix .. 'rd', request.reader) or '')
  if not lease_end or lease_end < now then return false, lease_end end
  local record = redis.call('HGET', prefix .. 'win', request.reader) or '#0\n'
  local expected = '#' .. request.last_call .. '\n'
  return string.sub(record, 1, #expected) == expected, lease_end
end

-- lease_runs_out is true in the second half of a lease. Extending it in every call would cost a write.
local function lease_runs_out(lease_end, now) return lease_end - now < request.lease_ms / 2 end

local function extend_lease(prefix, now)
  redis.call('ZADD', prefix .. 'rd', string.format('%d', now + request.lease_ms), request.reader)
end
