-- link: lazy
-- postpone: attempts that failed because a remote service is unavailable. They raise neither count. How often and since when a message was postponed
-- is kept among its changed properties in att, where release eba9ce2 preserves it.
local function postponement_of(changes)
  return tonumber(string.match(changes, 'parley%.postponements=(%d+)') or 0), tonumber(string.match(changes, 'parley%.postponed_since=(%d+)') or '')
end

-- When a message counts as stalled. An outage often ends by itself, so it gets more time than missing code.
local MISMATCH_MS, OUTAGE_MS, OUTAGE_POSTPONEMENTS = 60000, 900000, 10
local STALL_LINGER_MS = 60000 -- after its backoff, for its next attempt

-- stall_field_of returns the field of meta that notes the message, or a false value. Unless the queue states its expected_duration, a message
-- that may be polling is noted apart, for package stranded to judge.
local function stall_field_of(c, why, times, waited, failures, may_poll)
  if not find(why, '^RemoteUnavailable') then return times > failures and waited >= MISMATCH_MS and 'stalled' end
  if waited < OUTAGE_MS then return nil end
  c.expected_ms = c.expected_ms or tonumber(call('HGET', c.P .. 'meta', 'expected') or 0)
  if c.expected_ms > 0 then return waited >= c.expected_ms and 'stalled' end
  if times < OUTAGE_POSTPONEMENTS then return nil end
  return may_poll and 'snoozed' or 'stalled'
end

-- postpone puts a unit back for pause ms. A message that was first postponed limit ms ago becomes a dead letter, unless others share its unit or
-- limit is 0. So does one with max_unanswered attempts whose call got no response; that is nil unless this attempt is one of them.
-- Returns 'postponed', or 'bury' when nothing is left of the unit.
function postpone(c, now, g, refs, why, pause, limit, max_unanswered, is_snooze)
  local description = 'the destination was unavailable for longer than max_postponement; with on_unavailable: fail, such attempts count as failures'
  local counts, errors = hmget(c.P .. 'att', refs, #refs), errors_of(c, refs)
  local keep, sets, gone_refs, dead, text = {}, {}, {}, {}, error_in(why)
  local stalled, stall_field
  if c.kind ~= 'q' then pause = math.max(pause, rest_dead(c, now, refs, -1)) end -- a dead letter keeps no count to back off by
  pause = asked_pause(pause, c.rm)
  for i, ref in ipairs(refs) do
    local deliveries, rollbacks, uncertain, changes = att_parse(counts[i], c.epoch)
    local times, since = postponement_of(changes)
    since = since or now
    changes = put_over(changes, 'parley.postponed_since=' .. int(since) .. '&parley.postponements=' .. int(times + 1))
    local history, limited = attempted(errors[i], now, why, text), limit > 0 and #refs == 1 and c.kind == 'q'
    local overdue = limited and now - since >= limit
    if max_unanswered then
      local unanswered = tonumber(string.match(changes, 'parley%.postponed_unanswered=(%d+)') or 0) + 1
      changes = put_over(changes, 'parley.postponed_unanswered=' .. int(unanswered))
      if limited and unanswered >= max_unanswered then
        overdue, description = true, 'max_unanswered attempts got no response, and each may have taken effect; a slow service needs a higher limits.http_time'
      end
    end
    local header, body
    if overdue or c.minexp > 0 then header, body = read(c, ref) end
    local is_expired = header and c.minexp > 0 and expired(c, header, now, g)
    if overdue or is_expired then
      gone_refs[#gone_refs + 1] = ref
      dead[#dead + 1] = header and {v = is_expired and 'expire' or 'bury', ref = ref, h = header, b = body, d = deliveries, p = rollbacks, last = history, changed = changes}
    else
      if limited then pause = math.min(pause, since + limit - now) end -- the last attempt comes when the limit is reached
      keep[#keep + 1] = ref
      local nears_limit = limited and 2 * (now - since) >= limit
      local field = c.kind == 'q' and stall_field_of(c, why, times + 1, now - since, deliveries, is_snooze and not nears_limit)
      if field then stalled, stall_field = ref, field end
      sets[#sets + 1] = ref; sets[#sets + 1] = att_value(deliveries, rollbacks, c.epoch, uncertain, changes)
      sets[#sets + 1] = 'e' .. ref; sets[#sets + 1] = history
    end
  end
  c.locked = c.locked - #refs
  c.dirty = true
  remove_failed(c, now, g, gone_refs, dead, 'RemoteUnavailable', description)
  if #sets > 0 and c.kind == 'q' then hset(c.P .. 'att', sets, #sets) end
  local outcome = #keep > 0 and 'postponed' or 'bury'
  keep = still_waiting(c, g, keep)
  if #keep == 0 then pause = 0 end
  if c.passing then pause = lazy.pause_of(c, g, pause) end
  if stalled then call('HSET', c.P .. 'meta', stall_field, int(seq_of(stalled)) .. '|' .. int(now + pause + STALL_LINGER_MS)) end
  requeue(c, now, g, keep, pause)
  return outcome
end

-- postponement_backoff is Settlement.PostponePause for a caller that has only a lock token, and so does not know the earlier postponements.
function postponement_backoff(c, ref, random)
  local _, _, _, changes = att_parse(call('HGET', c.P .. 'att', ref), c.epoch)
  return pause(postponement_of(changes) + 1, 1000, 300000, 2, 0.25, random)
end
