-- link: lazy
-- verdicts: what turn and settle do with a unit that does not simply commit. A unit has a number, a group, refs, and one of these verdicts:
--   R rollback   T rollback that reaches no limit   U rollback that may not have run   P postpone   D dead-letter   M dead-letter as malformed
--   G release    K release by a reader whose database has not committed the unit
-- lib: postpone refund rotation

-- read_details adds to a unit what verdict.append has written at ARGV[unit.details].
function read_details(unit)
  local at = unit.details
  unit.pause_ms = tonumber(ARGV[at]) -- -1 for the usual backoff
  unit.jitter = tonumber(ARGV[at + 1]) -- from 0 to 1
  unit.last_error = ARGV[at + 2] -- followed by a | and who made the attempt. Of a D that no handler has seen: parley.unattempted
  unit.reason = ARGV[at + 3] -- of P: max_postponement in ms, 0 for none. Of G: parley.suspect or parley.redis_full, to delay it
  unit.description = ARGV[at + 4] -- of P and G: refund, to return rate-limit tokens. Of P also: snooze, or max_unanswered if its call got no response
  unit.changes = ARGV[at + 5] -- changed properties, of a rollback or a dead letter
  return unit
end

-- committer is the caller as the history of a message's attempts names it. Only a reader's unit has a version.
local function committer(unit)
  return '|' .. (request.committer or (client_of(request.reader) or '') .. ',' .. (unit.version or '') .. ',')
end

-- backoff_for slows a host down at a dead letter, which has no delivery limit. One that a lock token abandons is available at once.
local function backoff_for(settlement, refs, asked_ms)
  return settlement.by_token and asked_ms or rest_dead(settlement.queue, settlement.now, refs, asked_ms)
end

-- release_group passes the group of a settled unit to the fetch stage, or unlocks it if there is none or a dead letter has parked it.
function release_group(settlement, group)
  local queue = settlement.queue
  if settlement.by_token or (queue.parking and queue.parking[group]) then
    local _, _, waiting = lock_parse(lock_get(queue, group))
    end_turn(queue, group, waiting)
  else
    table.insert(settlement.freed, group)
  end
end

-- follow_dead_letter does what on_dead_letter asks for after a dead letter of a session, or of a conversation that has not ended.
local function follow_dead_letter(settlement, group, ref, header, reason)
  local queue, owner = settlement.queue, owner_of(header)
  if owner == '' or group == '' then return end -- a deferred message has left its group
  local of_dialog = sub(owner, 1, 2) ~= 's:'
  if of_dialog then after_bury(queue, settlement.now, owner, header, reason, ref) end
  if parks(queue, header) then park().hold(queue, settlement.now, group, owner, ref) end
end

-- dead_letter_singles dead-letters the messages that committed units named in an effect D.
function dead_letter_singles(settlement)
  local now = settlement.now
  for _, message in ipairs(settlement.effects.dead) do
    if not settlement.rejected[message.unit] then
      local unit = settlement.units and settlement.units[message.unit]
      bury(settlement.queue, now, message.ref, message.h, message.b, message.reason, message.desc, message.d, message.p,
        buried(message.last, now, committer(unit), message.reason), message.g)
      follow_dead_letter(settlement, message.g, message.ref, message.h, message.reason)
    end
  end
end

-- retry_singles fails the messages that a committed unit named in an effect Y. It returns the unit's result code, or nil if there are none.
function retry_singles(settlement, unit)
  local effects, outcome = settlement.effects, nil
  for _, ref in ipairs(unit.refs) do
    local retry = effects.retried[ref]
    if retry then
      local counted = effects.trial and effects.trial[unit.number] or true
      local own = fail(settlement.queue, settlement.now, '', {ref}, retry.why .. committer(unit), retry.pause_ms, retry.jitter, counted)
      if not outcome or own == 'trip' or outcome == 'bury' then outcome = own end
    elseif outcome and settlement.queue.pcount > 0 then -- this message ends the queue's row of failures
      settlement.queue.pcount = 0
      call('HSET', settlement.queue.P .. 'meta', 'pcount', '0')
    end
  end
  return outcome and 'retried ' .. outcome
end

local function dead_letter_unit(settlement, unit)
  local queue, now, refs, malformed, entries = settlement.queue, settlement.now, unit.refs, unit.verdict == 'M', {}
  for i, ref in ipairs(refs) do
    local header, body, all_fields = read(queue, ref)
    entries[i] = {header = header, body = body, fields = all_fields}
  end
  local attempts, errors = hmget(queue.P .. 'att', refs, #refs), errors_of(queue, refs)
  local last_error, marks = string.gsub(unit.last_error, '^parley%.unattempted', '')
  local is_unattempted = marks > 0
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
        bury(queue, now, ref, with_changes(header, put_over(changes, unit.changes)), body, unit.reason, unit.description, deliveries, rollbacks,
          buried(errors[i], now, last_error, unit.reason), unit.group)
        if is_unattempted then note_buried(queue, unit.reason, header) end
      end
      local owner = owner_of(header)
      if owner ~= '' and byte(owner, 2) ~= 58 then gone(queue, owner, fields(header)[3], ref) end
    end
  end
  for i, ref in ipairs(refs) do -- only now, since ending a conversation counts the messages that still wait
    local header = entries[i].header
    if header and not malformed then
      follow_dead_letter(settlement, unit.group, ref, header, unit.reason)
    elseif header and serves_workflow(queue, owner_of(header)) then
      after_bury(queue, now, owner_of(header), header, 'MalformedEnvelope', ref, malformed)
    end
  end
  forget_counts(queue, refs)
  if unit.group ~= '' then release_group(settlement, unit.group) end
end

-- roll_back_commit returns a commit that was rejected with that code to the queue. That counts as a failure, unless a job was cancelled or
-- another reader holds a group that an effect needs. It returns the result code, which begins with ! if that failure was the last.
function roll_back_commit(settlement, unit, code)
  local queue, on_trial = settlement.queue, settlement.effects.trial
  local waits_for_lock = code == 'GroupLocked' and (queue.kind == 'q' or settlement.by_token)
  if waits_for_lock or code == 'cancelled' then
    back(queue, unit.group, unit.refs)
    return code
  end
  local outcome = fail(queue, settlement.now, unit.group, unit.refs, 'HandlerError: ' .. code .. ': an effect was refused at commit' .. committer(unit),
    backoff_for(settlement, unit.refs, -1), 0, on_trial and on_trial[unit.number] or true)
  return (outcome == 'bury' or outcome == 'trip') and '!' .. code or code
end

local ROLLBACK_COUNTS = {R = true, T = 'trial', U = false} -- the argument counted of fail

-- apply_verdict settles a unit of holder, a reader or a lock token, and returns its result code.
function apply_verdict(settlement, unit, holder)
  local queue, now, group, refs, verdict = settlement.queue, settlement.now, unit.group, unit.refs, unit.verdict
  read_details(unit)
  if queue.jobs and cancels_attempt(queue, holder, group, verdict) then
    if unit.reason == 'ReceiptLost' and not settlement.by_token then fail_for_lost_receipt(queue, group, unit.description) end
    back(queue, group, refs)
    return 'cancelled'
  end
  if ROLLBACK_COUNTS[verdict] ~= nil then
    local pause_ms = backoff_for(settlement, refs, unit.pause_ms)
    return fail(queue, now, group, refs, unit.last_error, pause_ms, unit.jitter, ROLLBACK_COUNTS[verdict], false, unit.changes)
  end
  if verdict == 'D' or verdict == 'M' then
    dead_letter_unit(settlement, unit)
    return 'buried'
  end
  if unit.description == 'refund' and (queue.limited or queue.fair) then refund_tokens(queue, now, refs) end
  if refs[1] then end_admission(queue, refs[1]) end
  if verdict == 'P' then
    local pause_ms = unit.pause_ms < 0 and postponement_backoff(queue, refs[1], unit.jitter) or unit.pause_ms
    local max_unanswered, is_snooze = tonumber(unit.description), unit.description == 'snooze'
    return postpone(queue, now, group, refs, unit.last_error, pause_ms, tonumber(unit.reason), max_unanswered, is_snooze)
  end
  if unit.reason == 'parley.suspect' or unit.reason == 'parley.redis_full' then delay_release(queue, now, unit) else back(queue, group, refs) end
  return 'back'
end
