-- link: lazy
-- workflow: jobs with a journal. Like any job, a workflow has exactly one message. A commit consumes it and files the next, which is scheduled
-- while the workflow waits, or keeps it for a step that is due at once (job/turn_continued.lua). Signals and the outcomes of children go to its mail, and only wake it. The host owns the journal's content; the record's
-- field flow has what scripts need of it.
-- lib: park scheduled giveback foreign signalquota stepbackoff jobstart
local NEVER = 2147483647000 -- ms for which the message of a workflow without a deadline is scheduled
local STEPS_IN_A_ROW = 64 -- then a workflow goes to the queue's tail, so that a long one cannot keep a worker from new jobs
local JOURNAL_BYTES = 8388608 -- MaxJournalBytes in package broker

-- ended_field is set in the record of a workflow while the outcome of that child is in its mail.
function ended_field(child) return FIELD.ended .. child end

-- cancel_level is broker.Cancellation.
function cancel_level(job) return job.force and 2 or job.cancel and 1 or 0 end

-- owes_cancel reports whether the job has a cancellation that no commit has acted on.
function owes_cancel(job) return cancel_level(job) > (job.flow and flow_of(job).heeded or 0) end

-- ends_through_host reports whether a cancelled job has undo steps to run or children to cancel.
function ends_through_host(job) return job.flow and (not job.force or flow_of(job).children) end

function journal_has_room(job, bytes) return (job.flow and flow_of(job).bytes or 0) + (job.mail or 0) + bytes <= JOURNAL_BYTES end

local function hash_of(flow) return sub(redis.sha1hex(flow), 1, 8) end

-- pending_of returns a workflow's next step as "kind,name", and the names of the signals that it awaits, each followed by a comma. It returns
-- nothing if an older host made the last commit. Such a host leaves the field as it was, so the field begins with a hash of the flow that it
-- was written with.
function pending_of(job)
  local pending = job.flow and read_field(job, FIELD.pending)
  if not pending then return end
  local written_with, step, signals = string.match(pending, '^(%x+) ([^ ]*) (.*)')
  if written_with == hash_of(job.flow) then return step, signals end
end

-- step_property names the next step of a workflow, for the report of a crash.
function step_property(job)
  local step = pending_of(job)
  if step then return PROPERTY.step .. '=' .. step end
  return PROPERTY.waits .. '=' .. (read_field(job, FIELD.waits) or '')
end

-- journal_head is what a delivery says about its workflow; record.DecodeJournalHead reads it.
function journal_head(job)
  local has_mail = (job.mail or '0') ~= '0'
  return table.concat({the_time_text, has_mail and '1' or '0', cancel_level(job), job.upgrade or '0', job.digest, job.flow, job.backoff or nil}, ',')
end

-- count_pin adds to the number of unfinished workflows that hold a version.
function count_pin(c, digest, change)
  if call('HINCRBY', c.P .. JOB_KEY.pins, digest, change) <= 0 then call('HDEL', c.P .. JOB_KEY.pins, digest) end
end

function pin_version(c, job, digest)
  if job.digest == digest then return end
  if job.digest then count_pin(c, job.digest, '-1') elseif job.inbox then call('HSET', c.P .. 'meta', JOB_META.workflows, '1') end
  count_pin(c, digest, '1')
  write_job(job, FIELD.digest, digest)
end

-- next_rest is the rest of the header of a workflow's next message, given the header of the last one or its rest. The sender's properties stay, for
-- fairness and tracing. The uid is new, so that a database's inbox takes the message as new.
function next_rest(c, job, header)
  if job.kept then write_job(job, FIELD.kept, '') end
  local message_type, properties = string.match(header, '^[^|]*|[^|]*|[^|]*|[^|]*|[^|]*|[^|]*|[^|]*|([^|]*)|([^|]*)')
  if not properties then message_type, properties = string.match(header, '^[^|]*|([^|]*)|([^|]*)') end
  properties = sub(string.gsub('&' .. properties, '&parley%.[^&]*', ''), 2, -1)
  local rest = job.id .. '|' .. message_type .. '|' .. properties .. (properties == '' and '' or '&') .. PROPERTY.job .. '=' .. job.uid
  if job.priority then rest = rest .. '&' .. PROPERTY.priority .. '=' .. job.priority end
  return with_uid(rest, sub(derive_uid(job.uid, int(c.seq) .. '@' .. the_time_text), 1, 16))
end

local function goes_to_tail(job) return flow_of(job).pages % STEPS_IN_A_ROW == 0 end

-- back_lane_header opens the lane back for a message of the job, and returns its header.
local function back_lane_header(c, job, rest)
  if not c.parked then park().open_lane(c) end
  if job.priority then use_lane(c, job.priority) end -- readers rank groups only by the lanes that they know
  return header_of('s:' .. job.id, 0, '', '', the_time_text, 'S', rest)
end

-- file_next makes a workflow's message ready, and returns its number and ref. It goes ahead of jobs that have not begun, and so to the reader that has
-- the workflow in memory. A retry always does, because a message from the tail is delivered without its earlier attempts.
local function file_next(c, job, rest, is_retry)
  if goes_to_tail(job) and not is_retry then return append_job(c, job, rest, '') end
  local g = 's:' .. job.id
  local number = park().put_back(c, g, g, job.number, back_lane_header(c, job, rest), '')
  return number, number .. '-' .. job.number .. '/b'
end

function file_next_step(c, job, rest, is_retry)
  local message, ref = file_next(c, job, rest, is_retry)
  write_job(job, FIELD.message, message, FIELD.ref, ref, FIELD.attempts, '0')
  if is_retry then resume_attempts(c, job, ref) end
end

-- store_next_step is file_next_step for a message that this call delivers, in its first attempt. It returns the entry's id and header.
function store_next_step(c, job, rest)
  local header = back_lane_header(c, job, rest)
  local message = put(c, 'back', header, '', job.number)
  local id = message .. '-' .. job.number
  write_job(job, FIELD.message, message, FIELD.ref, id .. '/b', FIELD.attempts, '1', FIELD.kept, message .. ' ')
  job.is_continued = true
  c.ready = c.ready + 1
  charge(2, #header)
  return id, header
end

function wake_workflow(c, job)
  if job.state ~= 'waiting' or call('HEXISTS', c.P .. 'schm', job.message) == 0 then return end
  local _, _, rest = take_scheduled(c, job.message)
  local message, ref = file_next(c, job, rest)
  move_job(c, job, 'active', FIELD.message, message, FIELD.ref, ref)
end

-- revive_workflow gives a waiting workflow whose message is lost a new one. Only the sender's properties were not in its journal.
function revive_workflow(c, job)
  local message, ref = file_next(c, job, next_rest(c, job, job.id .. '||'))
  move_job(c, job, 'active', FIELD.message, message, FIELD.ref, ref)
end

-- add_mail appends an item for the host; model.JobMail describes the parts. Mail that the recovery fence has delayed is dated by its commit,
-- so that it still wins against a timeout. That is committed_at if a database has recorded it, or else when it entered transmission.
function add_mail(c, job, kind, id, name, data, committed_at)
  local sent_at = committed_at or c.jobs.transmitted_at
  local time = sent_at and is_fenced(c) and int(math.min(tonumber(sent_at), the_time)) or the_time_text
  local item = table.concat({kind, id, time, name, data}, '|')
  call('RPUSH', mail_key(job), item)
  charge(SINGLY, #item)
  write_job(job, FIELD.mail, int((job.mail or 0) + #item))
  if job.backoff then interrupt_backoff(c, job) end
  wake_workflow(c, job)
end

-- prepend_mail puts an item ahead of all others. No host may be reading the job's mail, and nothing wakes the job.
function prepend_mail(job, kind, id, name, data)
  local item = table.concat({kind, id, the_time_text, name, data}, '|')
  call('LPUSH', mail_key(job), item)
  charge(SINGLY, #item)
  write_job(job, FIELD.mail, int((job.mail or 0) + #item))
end

-- take_mail removes the items that a commit has read. It compares them, because a receipt can be applied to other mail after Redis lost writes.
local function take_mail(job, taken)
  local key, bytes, signals = mail_key(job), 0, 0
  for start in string.gmatch(taken, '%S+') do
    local item = call('LINDEX', key, '0')
    if item and sub(item, 1, #start) == start then
      call('LPOP', key)
      charge(1, #item)
      local kind, id = string.match(item, '^(%a+)|([^|]*)')
      bytes, signals = bytes + #item, signals + (kind == 'signal' and 1 or 0)
      if kind == 'signal' then delete_fields(job, FIELD.sender .. id) end
      if kind ~= 'signal' and kind ~= 'rejected' then delete_fields(job, ended_field(id)) end
    end
  end
  if signals > 0 then add_to_field(job, FIELD.signals, int(-signals)) end
  if bytes > 0 then write_job(job, FIELD.mail, int(job.mail - bytes)) end
end

-- write_journal applies the effect W. Outside a turn, the caller has found the job (job/jobrestore.lua).
function write_journal(c, job, target, flow, page, taken, result)
  local uid, digest, upgrade, waits, options = string.match(target, '^[^|]*|([^|]*)|([^|]*)|([^|]*)|([^|]*)(.*)')
  job = unfinished(job or job_with_uid(c, uid))
  if not job then return end
  if job.cancel then call('ZADD', c.P .. JOB_KEY.cancelling, int(the_time + 1000), job.number) end
  local pending = string.match(options, '|pending=([^|]*)')
  if pending then
    write_job(job, FIELD.flow, flow, FIELD.waits, waits, FIELD.pending, hash_of(flow) .. ' ' .. pending)
  else
    write_job(job, FIELD.flow, flow, FIELD.waits, waits)
  end
  local trace = position_of(job).trace_id
  if trace then store_fields(job, FIELD.trace, trace) end
  if position_of(job).flushes then lazy.request_flushes(c, job, position_of(job).flushes) end
  if job.filed then write_job(job, FIELD.filed, '') end
  if upgrade ~= '' then write_job(job, FIELD.upgrade, upgrade == '1' and '1' or '') end
  local state = flow_of(job)
  if state.outcome and pending then -- see take_back of job/handover.lua
    c.jobs.draining = c.jobs.draining or {}
    c.jobs.draining[job.id] = job
  end
  if page ~= '' then
    if state.pages == 1 then call('UNLINK', journal_key(job)) end -- a restart
    call('RPUSH', journal_key(job), page)
  end
  pin_version(c, job, digest)
  if taken ~= '' then take_mail(job, taken) end
  if job.cancel and not owes_cancel(job) then call('ZREM', c.P .. JOB_KEY.cancelling, job.number) end
  local cause = string.match(options, '|cause=([^|]*)')
  if cause then write_job(job, FIELD.cause, cause) end
  if state.outcome == 'completed' then write_job(job, FIELD.result, result, FIELD.size, grown_size(job, result)) end
  if state.outcome == 'failed' then
    call('HSET', c.P .. 'meta', JOB_META.workflow_failed, the_time_text)
    cause = read_field(job, FIELD.cause) or ''
    write_job(job, FIELD.reason, 'WorkflowFailed', FIELD.description, result, FIELD.size, grown_size(job, result .. cause))
  end
end

-- continue_workflow ends a workflow whose message, with that header, has committed, or files its next message. Only the record decides, since the
-- commit's effects may have come earlier, as a database's receipt. If the list continued is given, one whose next step is due is only added
-- to it, and the result is true; see job/turn_continued.lua.
function continue_workflow(c, job, header, attempts, continued)
  local flow = job.flow and flow_of(job) or {wake = 0, pages = 0}
  if flow.outcome then return end_job(c, job, job.force or flow.outcome) end
  if job.inbox then write_job(job, FIELD.inbox, '', FIELD.filed, job.flow and int(flow.pages) or '') end
  if job.backoff then end_step_backoff(job, attempts) end
  if job.size then write_job(job, FIELD.errors, '', FIELD.size, '') end
  if job.mail and has_quota(c) then release_signals(c, job.number) end
  if not job.flow then -- its first receipt is still to come, and the delivery waits for that
    requeue_job(c, job, next_rest(c, job, header), '')
    return
  end
  if flow.wake and flow.wake <= the_time or (job.mail or '0') ~= '0' or job.upgrade or owes_cancel(job) then
    local is_retry = position_of(job).resume_slot
    if not continued or is_retry or goes_to_tail(job) then return file_next_step(c, job, next_rest(c, job, header), is_retry) end
    continued[#continued + 1] = {job = job, header = header}
    return true
  end
  local message = append_scheduled(c, flow.wake or the_time + NEVER, 's:' .. job.id, '', next_rest(c, job, header), '')
  move_job(c, job, 'waiting', FIELD.message, message, FIELD.ref, '', FIELD.attempts, '0')
  if job.dialogs then lazy.note_awaited_replies(c, job) end
end

-- abandon_workflow is for a job whose message, with that header, an operator removes. If it has children, it gets one more delivery, which cancels
-- them and gives it that state. It reports whether that is so.
function abandon_workflow(c, job, header, state)
  if not job.flow or not flow_of(job).children or lazy.is_behind_database(job) then return false end
  requeue_job(c, job, next_rest(c, job, header), '')
  write_job(job, FIELD.cancel, job.cancel or the_time_text, FIELD.force, job.force or state)
  call('ZADD', c.P .. JOB_KEY.cancelling, int(the_time + 1000), job.number)
  setdue(c, the_time + 1000)
  return true
end
