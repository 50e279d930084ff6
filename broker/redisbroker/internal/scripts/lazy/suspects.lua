-- link: lazy
-- suspects: messages that may have killed their process. A worker that screens its deliveries (turn/suspects.go) runs only a few of them at a time, so
-- that only the culprit reaches a limit. The mark is a changed property in att. Its value is waiting, or running once
-- a worker's process has been admitted to run the message.
--
-- One that was not admitted is put in backoff, and listed in the key suspects as it is in retry. Nothing else maintains that key, so a member
-- counts only while both have the same score.

-- suspect_state returns the value of the mark among a message's changed properties, or nil.
function suspect_state(changes) return string.match('&' .. changes, '&parley%.suspect=(%a+)') end

function with_suspect_state(changes, state) return put_over(changes, 'parley.suspect=' .. state) end

-- stored_suspect_state is suspect_state for the message ref.
function stored_suspect_state(queue, ref)
  local _, _, _, changes = att_parse(call('HGET', queue.P .. 'att', ref), queue.epoch)
  return suspect_state(changes)
end

local function set_suspect_state(queue, ref, state)
  local deliveries, rollbacks, uncertain, changes = att_parse(call('HGET', queue.P .. 'att', ref), queue.epoch)
  call('HSET', queue.P .. 'att', ref, att_value(deliveries, rollbacks, queue.epoch, uncertain, with_suspect_state(changes, state)))
end

local function retry_member(group, ref) return group ~= '' and group or ref end

function begin_admission(queue, group, ref)
  set_suspect_state(queue, ref, 'running')
  call('ZREM', queue.P .. 'suspects', retry_member(group, ref))
end

-- end_admission is for a message that its holder returns uncounted.
function end_admission(queue, ref)
  if stored_suspect_state(queue, ref) == 'running' then set_suspect_state(queue, ref, 'waiting') end
end

-- reaches_limit reports whether these counts end a message or its step, or turn the queue OFF.
local function reaches_limit(queue, group, deliveries, rollbacks)
  if verdict(deliveries, rollbacks, false, false, queue.maxdel, queue.poison) ~= 'again' then return true end
  local job = queue.jobs and active_job(queue, group)
  local step_limit = job and tonumber(position_of(job).attempt_limit or '')
  return step_limit and deliveries >= step_limit
end

-- becomes_suspect decides for a message whose process has just died. One crash is ordinary, unless another would end the message. The counts
-- are those that the next crash would give it.
function becomes_suspect(queue, group, previous_error, next_deliveries, next_rollbacks)
  local previous_reason = string.match(previous_error or '', '^%a*')
  if previous_reason == 'HostCrash' or previous_reason == 'LeaseLost' then return true end
  return reaches_limit(queue, group, next_deliveries, next_rollbacks)
end

local FIRST_PROBATION_MS, PROBATION_FACTOR, MOST_PROBATION_STEPS = 10000, 4, 4

-- probation_end returns when an attempt that begins now will have run long enough to count as a success, so that a long one blocks no others.
-- That takes longer with each attempt, in case the culprit is slow to crash.
--
-- It returns alone for a last attempt, which no other suspect may end. A second attempt is exempt: with a limit of two, every ordinary kill
-- would otherwise make a process run its messages one by one.
function probation_end(queue, now, group, ref)
  local deliveries, rollbacks, uncertain = att_parse(call('HGET', queue.P .. 'att', ref), queue.epoch)
  local attempt = deliveries + uncertain + 1
  if attempt > 2 and reaches_limit(queue, group, attempt, rollbacks + uncertain + 1) then return 'alone' end
  return int(now + FIRST_PROBATION_MS * PROBATION_FACTOR ^ math.min(math.max(attempt - 3, 0), MOST_PROBATION_STEPS))
end

-- died_apart is the text of a crash during an attempt that had been admitted.
function died_apart() return 'its process died or stalled again after it was set apart from the other suspects' end

-- Each waiting suspect is fetched again after its pause. So the pause grows with their number, or they would crowd out other messages.
local PAUSE_PER_WAITING_MS, MOST_ADDED_PAUSE_MS = 20, 10000
local LIST_LIFETIME_MS = '60000' -- longer than any pause

-- delay_release puts back, uncounted, a suspect that its process may not run yet, or a workflow that a full Redis may not begin.
function delay_release(queue, now, unit)
  local job = queue.jobs and active_job(queue, unit.group)
  local attempts = job and tonumber(job.attempts or '0')
  if attempts and attempts > 1 then update_job(queue, job, FIELD.attempts, int(attempts - 1)) end
  queue.locked, queue.dirty = queue.locked - #unit.refs, true
  local list, member = queue.P .. 'suspects', retry_member(unit.group, unit.refs[1])
  local added_ms = math.min(call('ZCOUNT', list, int(now), '+inf') * PAUSE_PER_WAITING_MS, MOST_ADDED_PAUSE_MS)
  local pause_ms = floor((unit.pause_ms + added_ms) * (0.5 + unit.jitter))
  local refs = still_waiting(queue, unit.group, unit.refs)
  if #refs == 0 then pause_ms = 0 end
  if queue.passing then pause_ms = lazy.pause_of(queue, unit.group, pause_ms) end
  requeue(queue, now, unit.group, refs, pause_ms)
  local due = call('ZSCORE', queue.P .. 'retry', member)
  if not due or unit.reason ~= 'parley.suspect' then return end
  call('ZADD', list, due, member)
  call('PEXPIRE', list, LIST_LIFETIME_MS)
end

-- wake_suspects ends the pauses of up to count suspects, for a process that has room for them.
function wake_suspects(queue, now, count)
  if count == 0 then return end
  local listed = call('ZPOPMIN', queue.P .. 'suspects', int(count))
  for i = 1, #listed, 2 do
    local member, due = listed[i], tonumber(listed[i + 1])
    local still_pauses = due > now and tonumber(call('ZSCORE', queue.P .. 'retry', member) or 0) == due
    if still_pauses then
      call('ZADD', queue.P .. 'retry', int(now), member)
      setdue(queue, now)
    end
  end
end
