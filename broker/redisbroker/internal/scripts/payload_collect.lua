-- payload_collect: find due payloads that no module points to and no delta needs. Such a payload loses its record, so that nothing can come to
-- need it, but stays due until the caller has deleted it from its own slot and says so. All others are due again later.
-- lib: names base module
-- KEYS 1: version of the namespace.
-- ARGV 1: now in ms, '' for the server's  2: how many to check at most.
-- RETURNS how many it has checked, and then the ids of the payloads to delete.
local RECHECK_MS, RETRY_MS = 3600000, 60000
local now = clock(ARGV[1])
local N = sub(KEYS[1], 1, -8)
local payloads, due = N .. 'payloads', N .. 'due_payloads'
call('HDEL', payloads, '_') -- it makes room on a full Redis
forget_old_uploads(N, now)
local checked = call('ZRANGEBYSCORE', due, '-inf', int(now), 'LIMIT', '0', ARGV[2])
local reply = {int(#checked)}

local function check_payload(payload)
  local digest, base = string.match(call('HGET', payloads, payload) or '', '^(%x+)|%d+|(%w*)$')
  if digest and (payload_of(N, digest) == payload or call('HEXISTS', payloads, payload .. ':deltas') == 1) then
    call('ZADD', due, int(now + RECHECK_MS), payload)
    return
  end
  call('HDEL', payloads, payload)
  call('ZADD', due, int(now + RETRY_MS), payload)
  reply[#reply + 1] = payload
  if base and base ~= '' and call('HINCRBY', payloads, base .. ':deltas', '-1') <= 0 then
    call('HDEL', payloads, base .. ':deltas')
    check_payload(base)
  end
end

for _, payload in ipairs(checked) do check_payload(payload) end
return reply
