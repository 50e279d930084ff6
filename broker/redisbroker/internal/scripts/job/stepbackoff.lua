-- link: lazy
-- stepbackoff: a workflow hears its sleeps, signals and children while one of its steps is in backoff. They end the backoff of its message early, and
-- the host then commits without running the step. The record keeps the step's failed attempts in a slot meanwhile, so that no limit starts over.
-- The host asks for this by parts of the position (job/flow.lua): interrupt_at is the time at which to interrupt (0: only for mail), store_slot
-- takes the attempts of the consumed message, and resume_slot has the attempts that the next message gets.

-- shortened_backoff notes when a backoff of pause ms ends for the job of g, and returns how long its message is to wait.
function shortened_backoff(c, g, pause)
  local job = active_job(c, g)
  local interrupt_at = job and tonumber(position_of(job).interrupt_at or '')
  if not interrupt_at then return pause end
  write_job(job, FIELD.backoff, int(the_time + pause))
  local until_deadline = interrupt_at == 0 and pause or interrupt_at - the_time
  local is_due = (job.mail or '0') ~= '0' or (interrupt_at ~= 0 and until_deadline <= 0)
  if not is_due then return math.min(pause, until_deadline) end
  -- Only once, or a delivery that cannot commit, as while its database is down, would repeat without a pause.
  return store_new_field(job, FIELD.hurried, '1') and 0 or pause
end

-- steps_count_alone reports whether the host has exempted this delivery of the job of g from the queue's limits, by exempt_failures. That
-- names the message's earlier failures, so that it cannot exempt a later delivery too. counts is the message's value in att.
function steps_count_alone(c, g, counts)
  local job = active_job(c, g)
  return job and position_of(job).exempt_failures == string.match(counts or '0', '^%d+')
end

function interrupt_backoff(c, job)
  if call('ZADD', c.P .. 'retry', 'XX', 'CH', the_time_text, 's:' .. job.id) == 1 then setdue(c, the_time) end
end

-- end_step_backoff is for a commit of a message that had a backoff. attempts are its counts and errors, as att had them.
function end_step_backoff(job, attempts)
  write_job(job, FIELD.backoff, '')
  delete_fields(job, FIELD.hurried)
  local slot = position_of(job).store_slot
  if not (slot and attempts) then return end
  store_fields(job, FIELD.slot_counts .. slot, attempts[1] or '', FIELD.slot_errors .. slot, attempts[2] or '')
end

-- resume_attempts gives the message ref the attempts of the step that it is to retry.
function resume_attempts(c, job, ref)
  local slot = position_of(job).resume_slot
  local counts, errors = unpack(read_fields(job, FIELD.slot_counts .. slot, FIELD.slot_errors .. slot))
  delete_fields(job, FIELD.slot_counts .. slot, FIELD.slot_errors .. slot)
  if not counts or counts == '' then return end
  call('HSET', c.P .. 'att', ref, counts, 'e' .. ref, errors)
  write_job(job, FIELD.attempts, string.match(counts, '^%d+'))
end
