-- turn_uncommitted: the units of turn that do not commit. Their verdicts:
--   R rollback   T rollback on trial   U rollback that may not have run   P postpone   D dead-letter   M dead-letter as malformed
--   G release    K release by a reader whose database has not committed the unit

-- uncommitted_units reads request.uncommitted, which Request.other writes.
function uncommitted_units()
  local units, position = {}, request.uncommitted.first
  while position <= request.uncommitted.last do
    local size = tonumber(ARGV[position + 2])
    local tail = position + 3 + size
    units[#units + 1] = {
      number = request.plain_refs.length + request.groups.length + #units + 1,
      verdict = ARGV[position],
      group = ARGV[position + 1],
      refs = copy_of(ARGV, position + 3, size),
      pause_ms = tonumber(ARGV[tail]), -- -1 for the queue's backoff
      jitter = tonumber(ARGV[tail + 1]), -- from 0 to 1
      last_error = ARGV[tail + 2], -- followed by a | and who made the attempt
      reason = ARGV[tail + 3], -- of P: max_postponement in ms, 0 for none
      description = ARGV[tail + 4], -- of P and G: refund, to return rate-limit tokens. Of a P whose call got no response: max_unanswered
    }
    position = tail + 5
  end
  return units
end

local function dead_letter_unit(settlement, unit)
  local queue, now, refs, malformed, entries = settlement.queue, settlement.now, unit.refs, unit.verdict == 'M', {}
  for i, ref in ipairs(refs) do
    local header, body, all_fields = read(queue, ref)
    entries[i] = {header = header, body = body, fields = all_fields}
  end
  local attempts, errors = hmget(queue.P .. 'att', refs, #refs), errors_of(queue, refs)
  consume(queue, refs, 1, #refs)
  queue.locked = queue.locked - #refs
  for i, ref in ipairs(refs) do
    local header, body = entries[i].header, entries[i].body
    if header then
      queue.bytes = queue.bytes - size_of(header, body or '')
      if malformed then
        local stream, id = lane_of(queue, ref)
        dead_as_it_is(queue, sub(stream, #queue.P + 3), id, entries[i].fields)
        if queue.jobs then job_lost(queue, unit.group, ref) end
      else
        local deliveries, rollbacks, _, changes = att_parse(attempts[i], queue.epoch)
        bury(queue, now, ref, with_changes(header, changes), body, unit.reason, unit.description, deliveries, rollbacks,
          buried(errors[i], now, unit.last_error, unit.reason), unit.group)
      end
      local owner = owner_of(header)
      if owner ~= '' and byte(owner, 2) ~= 58 then gone(queue, owner, fields(header)[3], ref) end
    end
  end
  for i, ref in ipairs(refs) do -- only now, since ending a conversation counts the messages that still wait
    if entries[i].header and not malformed then follow_dead_letter(settlement, unit.group, ref, entries[i].header) end
  end
  forget_counts(queue, refs)
  if unit.group ~= '' then release_group(settlement, unit.group) end
end

local ROLLBACK_COUNTS = {R = true, T = 'trial', U = false} -- the argument counted of fail

-- apply_verdict settles one unit and returns its result code.
local function apply_verdict(settlement, unit)
  local queue, now, group, refs, verdict = settlement.queue, settlement.now, unit.group, unit.refs, unit.verdict
  if settlement.rejected[unit.number] then return 'back' end -- by stop_runs
  if group ~= '' and lock_parse(lock_get(queue, group)) ~= request.reader then return 'LOST' end
  if queue.jobs and cancels_attempt(queue, request.reader, group, verdict) then
    if unit.reason == 'ReceiptLost' then fail_for_lost_receipt(queue, group, unit.description) end
    back(queue, group, refs)
    return 'cancelled'
  end
  if ROLLBACK_COUNTS[verdict] ~= nil then
    return fail(queue, now, group, refs, unit.last_error, rest_dead(queue, now, refs, unit.pause_ms), unit.jitter, ROLLBACK_COUNTS[verdict])
  end
  if verdict == 'D' or verdict == 'M' then
    dead_letter_unit(settlement, unit)
    return 'buried'
  end
  if unit.description == 'refund' and (queue.limited or queue.fair) then refund_tokens(queue, now, refs) end
  if verdict == 'P' then
    return postpone(queue, now, group, refs, unit.last_error, unit.pause_ms, tonumber(unit.reason), tonumber(unit.description))
  end
  back(queue, group, refs)
  return 'back'
end

function settle_uncommitted(settlement)
  for _, unit in ipairs(uncommitted_units()) do
    table.insert(settlement.results, int(unit.number) .. ' ' .. apply_verdict(settlement, unit))
  end
end
