-- link: lazy
-- suspects: messages that may have killed their process. A worker that screens its deliveries (turn/suspects.go) runs one of them at a time, so
-- that only the culprit reaches a limit. The mark is a changed property in att. Its value is waiting, or running once
-- a worker's process has been admitted to run the message.
--
-- Any other message that was in a crash is a bystander. Bystanders run together, but not beside a suspect: the culprit may be among them.

-- as_bystander adds the mark to changed properties. It has the form of a removed property, so no release shows it.
function as_bystander(changes) return put_over(changes, 'parley.bystander,-=') end

-- exonerated removes that mark, from a message whose attempt has ended without a crash.
function exonerated(changes) return sub((string.gsub('&' .. changes, '&parley%.bystander,%-=', '')), 2) end

-- suspect_state returns the value of the mark among a message's changed properties, or nil.
function suspect_state(changes) return string.match('&' .. changes, '&parley%.suspect=(%a+)') end

function with_suspect_state(changes, state) return put_over(changes, 'parley.suspect=' .. state) end

-- stored_suspect_state is suspect_state for the message ref.
function stored_suspect_state(queue, ref)
  local _, _, _, changes = att_parse(call('HGET', queue.P .. 'att', ref), queue.epoch)
  return suspect_state(changes)
end

function set_suspect_state(queue, ref, state)
  local deliveries, rollbacks, uncertain, changes = att_parse(call('HGET', queue.P .. 'att', ref), queue.epoch)
  call('HSET', queue.P .. 'att', ref, att_value(deliveries, rollbacks, queue.epoch, uncertain, with_suspect_state(changes, state)))
end

-- end_admission is for a message that its holder returns uncounted, postponed or not.
function end_admission(queue, ref, is_postponed)
  local deliveries, rollbacks, uncertain, before = att_parse(call('HGET', queue.P .. 'att', ref), queue.epoch)
  local changes = is_postponed and exonerated(before) or before
  if suspect_state(changes) == 'running' then changes = with_suspect_state(changes, 'waiting') end
  if changes ~= before then call('HSET', queue.P .. 'att', ref, att_value(deliveries, rollbacks, queue.epoch, uncertain, changes)) end
end

-- becomes_suspect decides for a message whose process has just died. One crash is ordinary, unless another would end the message. The counts
-- are those that the next crash would give it.
function becomes_suspect(queue, group, previous_error, next_deliveries, next_rollbacks)
  local previous_reason = string.match(previous_error or '', '^%a*')
  if previous_reason == 'HostCrash' or previous_reason == 'LeaseLost' then return true end
  if verdict(next_deliveries, next_rollbacks, false, false, queue.maxdel, queue.poison) ~= 'again' then return true end
  local job = queue.jobs and active_job(queue, group)
  local step_limit = job and tonumber(position_of(job).attempt_limit or '')
  return step_limit and next_deliveries >= step_limit
end

-- died_apart is the text of a crash during an attempt that had been admitted.
function died_apart() return 'its process died or stalled again after it was set apart from the other suspects' end

-- Each waiting suspect is fetched again after its pause. So the pause grows with their number, or they would crowd out other messages.
local PAUSE_PER_WAITING_MS, MOST_ADDED_PAUSE_MS = 20, 10000

-- delay_suspect puts back, uncounted, a suspect or bystander that its process may not run yet.
function delay_suspect(queue, now, unit)
  local job = queue.jobs and active_job(queue, unit.group)
  local attempts = job and tonumber(job.attempts or '0')
  if attempts and attempts > 1 then update_job(queue, job, FIELD.attempts, int(attempts - 1)) end
  queue.locked, queue.dirty = queue.locked - #unit.refs, true
  local pause_ms = floor((unit.pause_ms + math.min(queue.retrying * PAUSE_PER_WAITING_MS, MOST_ADDED_PAUSE_MS)) * (0.5 + unit.jitter))
  local refs = still_waiting(queue, unit.group, unit.refs)
  if #refs == 0 then pause_ms = 0 end
  if queue.passing then pause_ms = lazy.pause_of(queue, unit.group, pause_ms) end
  requeue(queue, now, unit.group, refs, pause_ms)
end
