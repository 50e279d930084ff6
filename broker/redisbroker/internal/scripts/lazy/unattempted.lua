-- link: lazy
-- unattempted: the dead letters that no attempt has made, and that so have no span yet. A host that traces takes them (events/unattempted.go).
local MAX_UNATTEMPTED = 10000
local MAX_NOTED_BYTES = 256 -- of a reason, which may have 4,096 characters, and of a traceparent
local UNATTEMPTED_TTL = '600000' -- ms; no host may be tracing

-- note_unattempted adds one. Beyond the limit, a last element +N counts them.
function note_unattempted(queue, reason, id, header)
  local key = queue.P .. 'unattempted'
  local length = call('LLEN', key)
  if length < MAX_UNATTEMPTED then
    local traceparent = string.match(header, '[|&]traceparent=([%x-]+)') or ''
    call('RPUSH', key, table.concat({the_time_text, sub(reason, 1, MAX_NOTED_BYTES), id, sub(traceparent, 1, MAX_NOTED_BYTES)}, '|'))
  else
    local omitted = tonumber(string.match(call('LINDEX', key, '-1'), '^%+(%d+)$') or 0)
    if omitted > 0 then call('LREM', key, '-1', '+' .. int(omitted)) end
    call('RPUSH', key, '+' .. int(omitted + 1))
  end
  if length == 0 then call('PEXPIRE', key, UNATTEMPTED_TTL) end
  if not rawget(queue, 'has_unattempted') then publish(queue, 'u ' .. queue.P) end
  queue.has_unattempted = true
end

-- note_dropped has a sampled trace show where its message was dropped, as a duplicate or as unrouted. These leave most of the list to dead letters.
function note_dropped(queue, reason, rest)
  if not find(rest, '[|&]traceparent=%x+%-%x+%-%x+%-%x[13579bdf]') then return end
  if call('LLEN', queue.P .. 'unattempted') < MAX_UNATTEMPTED / 10 then note_unattempted(queue, reason, string.match(rest, '^[^|,]*'), rest) end
end
