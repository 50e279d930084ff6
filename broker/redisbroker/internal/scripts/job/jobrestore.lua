-- link: lazy
-- jobrestore: the job of a receipt that no turn applies. Redis may have lost any of the job's history, even its start, so the receipt finds or
-- restores the job, and then ends it or has it go on. docs/internals/receipts.md has the rules.
-- A commit is the receipt's description of its job: id, uid, origin (the record's fields, as job_origin writes them), rest (of its first header), and
-- kind: completes (a plain job), begins or continues (a workflow, with or without its first page), or other (it may have left a dead letter).
-- lib: jobsettle jobremove jobuid back used
local REMEMBERED_STARTS = 32 -- of one id
local START_BYTES = 9 -- the random part of a uid, and a space

local function stored_origin(job)
  local created, debounced = unpack(read_fields(job, FIELD.created, FIELD.debounced))
  return {[FIELD.created] = created, [FIELD.debounced] = debounced}
end

-- last_start returns the time of a job's start or last debounce, and the random part of that message's uid.
local function last_start(origin, uid)
  local time, random = string.match(origin[FIELD.debounced] or '', '^(%d+) (.*)$')
  return tonumber(time or origin[FIELD.created]), random or random_of(uid)
end

-- is_job_of goes by random parts, since a start that comes again gets another number. A job that was debounced after the commit is another job.
local function is_job_of(job, commit)
  if not job or job.id ~= commit.id then return false end
  local stored, has_uid = stored_origin(job), answers_to_uid(job, commit.uid)
  if not commit.origin[FIELD.created] then return has_uid end
  local time, start = last_start(stored, job.uid)
  local commit_time, commit_start = last_start(commit.origin, commit.uid)
  return start == commit_start or has_uid and not (stored[FIELD.debounced] and time > commit_time)
end

local function find_job(c, commit)
  local current = job_with_id(c, commit.id)
  local candidates = {current or false, current and current.next and job_numbered(c, current.next) or false, job_with_uid(c, commit.uid) or false}
  for _, job in ipairs(candidates) do
    if is_job_of(job, commit) then return job end
  end
end

local function is_older(job, commit)
  return commit.origin[FIELD.created] and last_start(stored_origin(job), job.uid) <= last_start(commit.origin, commit.uid)
end

-- take_message removes the message of a job that is not dead, and returns the rest of its header and its body. Nobody holds it.
local function take_message(c, job)
  if job.large then copy_large_input(c, job) end
  if job.state ~= 'active' then
    if call('HEXISTS', c.P .. 'schm', job.message) == 0 then return end
    local _, _, rest, body = take_scheduled(c, job.message)
    return rest, body
  end
  local stream, id = lane_of(c, ref_of_job(job))
  local header, body = remove_active(c, job, (holder_of(c, stream, id, true)))
  if header then return table.concat(fields(header), '|', 7, 9), body end
end

-- revive resubmits a dead job, and reports whether the job is alive. Otherwise its delivery catches up, after a retry.
local function revive(c, job)
  if job.state == 'dead' then bring_back(c, the_time, job.message) end
  return job.state ~= 'dead'
end

local function finish(c, job, state, ...)
  if job.state == 'active' and not job.flow then keep_errors(c, job) end -- a workflow's are those of one step
  write_job(job, FIELD.inbox, '1')
  if find(c.gate, 'h', 1, true) then write_job(job, FIELD.applied, '1') end -- its copy in the history must not replace a fuller one
  if not job.is_new then take_message(c, job) end
  if not job.attempts or job.attempts == '0' then write_job(job, FIELD.attempts, '1', FIELD.started, job.started or the_time_text) end
  end_job(c, job, state, ...)
end

-- new_record makes a job that has no message yet, and that its id does not name yet.
local function new_record(c, commit, reused_number)
  local job = new_job(c, reused_number or number(c, nil))
  job.is_new = true
  move_job(c, job, 'active', FIELD.id, commit.id, FIELD.uid, job.number .. '-' .. random_of(commit.uid), FIELD.message, job.number,
    FIELD.created, commit.origin[FIELD.created] or the_time_text)
  remember(c, tonumber(commit.origin[FIELD.created] or the_time), {commit.id .. '|'}, {})
  return job
end

-- replace_cancelled is new_record in place of a job that was cancelled after the loss, although it had committed.
local function replace_cancelled(c, commit, cancelled)
  local entry = finished_entry(cancelled, read_field(cancelled, FIELD.finished))
  if not unlist_finished(c, entry) then return end
  call('ZREM', c.P .. JOB_KEY.index .. JOB_INDEX.cancelled, cancelled.number)
  local restored = cancelled.restored -- this loads all its further fields while the record exists; inherit_cancel needs them too
  delete_records({cancelled})
  local job = new_record(c, commit, cancelled.number)
  if restored then write_job(job, FIELD.restored, restored) end
  return job
end

-- note_start keeps a start that comes again, from a sender that has lost writes too, from running the job twice.
local function note_start(c, commit)
  local current = job_with_id(c, commit.id)
  local _, start = last_start(commit.origin, commit.uid)
  local starts = (current.restored or '') .. random_of(commit.uid) .. ' ' .. (commit.origin[FIELD.debounced] and start .. ' ' or '')
  note_used(c, commit.id, random_of(commit.uid)) -- this outlives the record
  write_job(current, FIELD.restored, sub(starts, -REMEMBERED_STARTS * START_BYTES))
end

-- is_duplicate reports whether duplicate detection would have dropped the start of job.
local function is_duplicate(c, job, commit)
  if not (find(c.gate, 'd', 1, true) and commit.origin[FIELD.created]) then return false end
  return tonumber(stored_origin(job)[FIELD.created]) - tonumber(commit.origin[FIELD.created]) < c.ddw
end

-- repeating_job returns the job whose start came after the loss and would otherwise have been dropped. It has not run, because it waits for the receipt.
local function repeating_job(c, commit)
  local job = unfinished(job_with_id(c, commit.id))
  if not job or job.flow or is_older(job, commit) then return end
  if is_duplicate(c, job, commit) then return job end
  local can_follow = not job.next and (job.state == 'scheduled' or stored_origin(job)[FIELD.debounced])
  if commit.kind == 'begins' and not can_follow then
    write_job(job, FIELD.repeats, '1')
    return job
  end
end

local function restore_fields(job, origin)
  if has_field(job, FIELD.repeats) then return end
  local names = {FIELD.owner, FIELD.trace, FIELD.parent, FIELD.untied, FIELD.priority, FIELD.rerun_of, FIELD.rerun_from, FIELD.cancel, FIELD.force, FIELD.failure}
  for _, name in ipairs(names) do
    if origin[name] and not job[name] then write_job(job, name, origin[name]) end
  end
end

-- inherit_cancel is for a cancel that came after the loss, and ended a job that stood for this one.
local function inherit_cancel(job, cancelled)
  if cancelled.cancel then write_job(job, FIELD.cancel, cancelled.cancel) end
  if cancelled.force then write_job(job, FIELD.force, cancelled.force) end
end

-- evicted_cancel returns the cancel of a job with that id that an older release evicted before the sweep, unless it was created before since.
local function evicted_cancel(c, id, since)
  for _, force in ipairs({'cancelled', ''}) do
    local created = call('ZSCORE', c.P .. JOB_KEY.evicted_cancels, force .. '|' .. id)
    if created and tonumber(created) >= since then return {cancel = the_time_text, force = force ~= '' and force} end
  end
  return {}
end

local function name_by_id(c, job)
  if not unfinished(job_with_id(c, job.id)) then make_current(c, job) end
end

local function report_lost(c, commit)
  local job = new_record(c, commit)
  name_by_id(c, job)
  restore_fields(job, commit.origin)
  finish(c, job, 'failed', FIELD.reason, 'MessageLost', FIELD.description, 'a step has committed in the database, but Redis no longer has the job or its journal')
  event(c, the_time, 'job_lost', 'message_id', commit.id)
  return job
end

local function parse_origin(text)
  local origin = {}
  for name, value in string.gmatch(text, '(%a+):([^,]*)') do origin[name] = plain_text((string.gsub(value, '~', '%%'))) end
  return origin
end

-- job_for_receipt returns the commit, whose field job is where its effects go. A plain job ends now, so that those can start its id again.
function job_for_receipt(c, id, kind, uid, origin, rest)
  local commit = {id = id, kind = kind, uid = uid, origin = parse_origin(origin), rest = rest ~= '' and rest or id .. '||'}
  if commit.origin[FIELD.cancelled_by] then note_used(c, id, commit.origin[FIELD.cancelled_by]) end
  local job, latest = find_job(c, commit), job_with_id(c, id)
  local is_cancelled_unseen = job and job.state == 'cancelled' and not job.flow and (kind == 'begins' or kind == 'completes')
  if is_cancelled_unseen then job, latest = nil, job end
  if kind == 'other' or job and not unfinished(job) then return {job = job} end
  if not job and kind == 'continues' then return {job = report_lost(c, commit)} end
  local is_restored = not job
  job = job or repeating_job(c, commit) or is_cancelled_unseen and replace_cancelled(c, commit, latest) or new_record(c, commit)
  if random_of(job.uid) ~= random_of(uid) then write_job(job, FIELD.adopted, random_of(uid)) end
  if job.is_new then
    if latest and latest.state == 'cancelled' and (is_cancelled_unseen or not is_older(latest, commit)) then inherit_cancel(job, latest) end
    if commit.origin[FIELD.created] then inherit_cancel(job, evicted_cancel(c, id, tonumber(commit.origin[FIELD.created]))) end
    name_by_id(c, job)
  end
  if is_restored then note_start(c, commit) end
  if commit.origin[FIELD.debounced] then -- Redis may have lost only this start
    local _, start = last_start(commit.origin, uid)
    note_used(c, id, start)
  end
  local original = job.is_new and commit.origin[FIELD.rerun_of] and job_with_uid(c, commit.origin[FIELD.rerun_of])
  if original then write_job(original, FIELD.rerun, job.uid) end -- so that a repeated request finds this rerun
  commit.job, commit.is_alive = job, revive(c, job)
  restore_fields(job, commit.origin)
  if not commit.is_alive then write_job(job, FIELD.inbox, '1', FIELD.applied, '1') end -- a retry or a cancel must keep the commit's result
  if kind == 'completes' and commit.is_alive then finish(c, job, 'completed', ended_by(commit.origin[FIELD.ended_by])) end
  return commit
end

-- make_room lets the workflow of a commit have its id. An older job had ended without a commit, as by a cancel. A newer one follows it.
local function make_room(c, commit)
  local job, current = commit.job, unfinished(job_with_id(c, commit.id))
  while current and current ~= job and (job.after or current.flow or current.state == 'dead' or is_older(current, commit)) do
    if revive(c, current) then take_message(c, current) end
    end_job(c, current, 'cancelled')
    current = unfinished(job_with_id(c, commit.id))
  end
  if current == job then return end
  if current and current.state == 'active' then
    local rest, body = take_message(c, current)
    local message = rest and append_scheduled(c, the_time, 's:' .. job.id, '', rest, body)
    if message then
      move_job(c, current, 'scheduled', FIELD.message, message, FIELD.ref, '', FIELD.due, the_time_text, FIELD.input_due, the_time_text)
    else
      end_lost_job(c, current)
    end
  end
  if unfinished(current) then
    update_job(c, current, FIELD.after, job.number)
    update_job(c, job, FIELD.next, current.number)
  end
  make_current(c, job)
end

-- end_adopted is for a workflow that had ended before the job that adopted it was started. So that start was no repeat, and gets its record back.
local function end_adopted(c, commit, outcome)
  local job = commit.job
  local result, reason, description = unpack(read_fields(job, FIELD.result, FIELD.reason, FIELD.description))
  finish(c, new_record(c, commit), outcome, FIELD.result, result or '', FIELD.reason, reason or '', FIELD.description, description or '', FIELD.size, job.size or '')
  count_pin(c, job.digest, '-1')
  call('UNLINK', journal_key(job))
  delete_fields(job, FIELD.flow, FIELD.waits, FIELD.pending, FIELD.digest, FIELD.upgrade, FIELD.result,
    FIELD.reason, FIELD.description, FIELD.size, FIELD.adopted, FIELD.repeats)
  job.flow, job.digest, job.size = false, false, false
end

-- catch_up_workflow follows the effects of a commit. An active workflow needs nothing: its delivery goes by the record.
function catch_up_workflow(c, commit)
  local job = commit.job
  if not (commit.is_alive and unfinished(job) and job.flow) then return end
  if commit.kind == 'begins' then call('HSET', c.P .. 'meta', JOB_META.workflows, '1') end -- see is_unjournaled
  local outcome = flow_of(job).outcome
  local is_adopted = random_of(job.uid) ~= random_of(commit.uid) and has_field(job, FIELD.repeats)
  if outcome and is_adopted then return end_adopted(c, commit, outcome) end
  if outcome then return finish(c, job, job.force or outcome) end
  make_room(c, commit)
  if job.is_new then
    requeue_job(c, job, next_rest(c, job, commit.rest), '')
  elseif job.state ~= 'active' then
    promote_job(c, the_time, job.message)
  end
end
