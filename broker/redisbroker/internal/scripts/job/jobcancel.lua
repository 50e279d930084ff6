-- link: lazy
-- jobcancel: cancelling jobs. A cancellation is a flag, and the job ends as soon as nobody holds its message. jobs:cancelling has the flagged jobs,
-- scored by when maintenance tries again.
-- lib: jobsettle jobremove back
local RETRY = 1000 -- ms
local MOST_UNCHECKED = 3 -- deliveries of a cancelled job in doubt to readers without a database, before it fails

local function cancel_scheduled(c, job, in_doubt)
  if in_doubt and not job.after then return end
  if in_doubt then fail_for_doubt(job) end -- a follower gets no delivery in time
  if job.large then copy_large_input(c, job) end
  if call('HEXISTS', c.P .. 'schm', job.message) == 1 then take_scheduled(c, job.message) end
  end_job(c, job, 'cancelled')
end

local function cancel_active(c, job, in_doubt)
  local g, ref = 's:' .. job.id, ref_of_job(job)
  local stream, id = lane_of(c, ref)
  local place, group_lost = holder_of(c, stream, id, true)
  if group_lost or place and place ~= 'backlog' and place ~= 'retry' then return end
  if in_doubt then
    if call('ZREM', c.P .. 'retry', g) == 1 then rested(c, g) end
    return
  end
  keep_errors(c, job)
  end_job(c, job, 'cancelled')
  remove_active(c, job, place)
end

local function cancel_dead(c, job, in_doubt)
  local d = open(c.P .. 'd:')
  local id = call('ZRANGEBYSCORE', d.P .. 'ix', job.message, job.message, 'LIMIT', '0', '1')[1]
  local header, body
  if id then header, body = read(d, id) end
  if not header then return end_job(c, job, 'cancelled') end
  if in_doubt then return bring_back(c, the_time, job.message) end
  remove_dead(d, id, header, body) -- which ends the job
end

local function cancel_waiting(c, job, in_doubt)
  if in_doubt then wake_workflow(c, job) else cancel_scheduled(c, job, false) end
end

local cancel_in_state = {scheduled = cancel_scheduled, waiting = cancel_waiting, active = cancel_active, dead = cancel_dead}

-- try_cancel ends a flagged job if it can. If an attempt may have committed, it hurries the delivery that finds out. It does the same for
-- a workflow, until a commit has begun to undo it.
local function try_cancel(c, job, in_doubt)
  charge(SINGLY, 0)
  if ends_through_host(job) and not owes_cancel(job) then return call('ZREM', c.P .. JOB_KEY.cancelling, job.number) end
  cancel_in_state[job.state](c, job, in_doubt or ends_through_host(job))
  if not unfinished(job) then return end
  call('ZADD', c.P .. JOB_KEY.cancelling, int(the_time + RETRY), job.number)
  setdue(c, the_time + RETRY)
end

-- cancel_job flags an unfinished job and tries to end it. With force, a workflow skips its undo steps.
function cancel_job(c, job, force)
  if force and not job.force then update_job(c, job, FIELD.force, 'cancelled') end
  if force and job.parent then write_job(job, FIELD.failure, '') end
  if not job.cancel then update_job(c, job, FIELD.cancel, the_time_text) end
  try_cancel(c, job, may_have_committed(c, job))
end

-- resume_cancelling is for a member of jobs:cancelling that is due.
function resume_cancelling(c, number)
  local job = unfinished(job_numbered(c, number))
  if job then cancel_job(c, job) else call('ZREM', c.P .. JOB_KEY.cancelling, number) end
end

-- cancelling_job returns the active job of g, if it has a cancellation that no commit has acted on.
function cancelling_job(c, g)
  local job = active_job(c, g)
  return job and job.cancel and owes_cancel(job) and job
end

-- end_interrupted ends the jobs for which cancels_attempt said true, once their messages are released.
function end_interrupted(c)
  for _, job in ipairs(c.jobs.interrupted) do
    local in_doubt = unfinished(job) and not job.is_checked and may_have_committed(c, job)
    if in_doubt and add_to_field(job, FIELD.unchecked, '1') >= MOST_UNCHECKED then
      fail_for_doubt(job)
      in_doubt = false
    end
    if unfinished(job) then try_cancel(c, job, in_doubt) end
  end
end
