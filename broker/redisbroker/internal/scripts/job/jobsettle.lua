-- link: lazy
-- jobsettle: what deliveries, settlements and removals of messages do to their jobs.
-- lib: jobrecord jobfamily inbox joboutput

-- may_have_committed reports whether only a database knows how an attempt of the job ended. That is also so if Redis may have lost the note of a
-- delivery, which is before meta.rewound (lib/history.lua).
function may_have_committed(c, job)
  if job.inbox then return true end
  local inbox, rewound = unpack(call('HMGET', c.P .. 'meta', JOB_META.inbox, JOB_META.rewound))
  if not (inbox and rewound) then return false end
  local due, created = unpack(read_fields(job, FIELD.due, FIELD.created))
  return tonumber(due or created) <= tonumber(rewound)
end

-- job_origin returns the fields of a record that no effect sets, for a receipt to restore: those of its start until the first commit, and those of a cancel.
-- They are escaped with ~, because a reader takes a header with an unexpected % for damaged.
local function job_origin(job)
  local names
  if not job.flow then
    names = {FIELD.created, FIELD.debounced, FIELD.owner, FIELD.trace, FIELD.parent, FIELD.untied, FIELD.priority, FIELD.rerun_of, FIELD.cancelled_by}
  elseif job.digest == '' then -- a rerun from a step has a journal before its first commit
    names = {FIELD.created, FIELD.owner, FIELD.priority, FIELD.rerun_of, FIELD.rerun_from, FIELD.cancel, FIELD.force, FIELD.failure}
  elseif job.cancel then
    names = {FIELD.cancel, FIELD.force, FIELD.failure, FIELD.cancelled_by}
  else
    return ''
  end
  local origin = '&' .. PROPERTY.origin .. '='
  for i, value in ipairs(read_fields(job, unpack(names))) do
    if value and value ~= '' then
      origin = origin .. names[i] .. ':' .. string.gsub(value, '[~%%,&|]', function(char) return fmt('~%02X', byte(char)) end) .. ','
    end
  end
  return origin
end

-- fail_for_doubt has a job that is about to be cancelled fail instead, because nobody can ask the database.
function fail_for_doubt(job)
  local why = 'it was cancelled, but its last attempt may have committed in the database; check there before you start it again'
  write_job(job, FIELD.failure, 'OutcomeUnknown|' .. why .. '|')
end

-- fail_for_lost_receipt does the same for the job of g, which has committed.
function fail_for_lost_receipt(c, g, description)
  local job = active_job(c, g)
  if not job.flow then write_job(job, FIELD.failure, 'ReceiptLost|' .. description .. '|') end
end

-- is_unjournaled reports whether a commit of the job's message would have reached its record by now, and none has. If the inbox has the
-- message all the same, its receipt is lost or an earlier job has committed it.
local function is_unjournaled(c, job)
  if job.flow then return tonumber(job.filed or '') == flow_of(job).pages end
  local applied, result, created = unpack(read_fields(job, FIELD.applied, FIELD.result, FIELD.created))
  charge(0, #(result or '')) -- HSTRLEN would need a permission that existing ACL users lack
  if applied or result and result ~= '' then return false end
  if job.filed or tonumber(created) > c.jobs.older_release_until then return true end
  -- 0.4 commits a job and applies its receipt without ending it. So the host asks its witness, unless a mistake would mislead a workflow.
  if job.parent and not may_have_committed(c, job) then return true end
  return call('HEXISTS', c.P .. 'meta', JOB_META.workflows) == 1
end

-- note_attempt records a delivery of the job, and returns the properties that its message gets for it.
local function note_attempt(c, job, inbox)
  if job.output then close_output(c, job) end
  if job.attempts == '0' then -- waiters are not told of each step of a workflow
    write_job(job, FIELD.attempts, '1')
  elseif not job.is_continued then
    update_job(c, job, FIELD.attempts, int((job.attempts or 0) + 1), FIELD.started, job.started or the_time_text)
  end
  local properties = ''
  if inbox then
    properties = job_origin(job) .. (is_unjournaled(c, job) and '&' .. PROPERTY.unjournaled .. '=1' or '')
    write_job(job, FIELD.inbox, '1')
  end
  if job.parent then properties = properties .. parent_version_property(c, job) end
  if not job.flow then return job.cancel and properties .. '&' .. PROPERTY.cancelled .. '=1' or properties end
  if job.cancel then write_job(job, FIELD.told, '1') end
  local step_uid = job.kept and string.match(job.kept, ' (.+)')
  if step_uid then properties = properties .. '&parley.uid=' .. step_uid end -- of two, the later counts
  return properties .. '&' .. PROPERTY.journal .. '=' .. journal_head(job)
end

-- deliver_jobs notes an attempt of each job that H hands out.
function deliver_jobs(H)
  local c, started, inbox = H.c, {}, has_inbox(H.me)
  if inbox then c.jobs.older_release_until = note_inbox_reader(c) end
  local numbers = {}
  for i = 4, H.nr, 2 do numbers[i / 2 - 1] = job_number_in(H.reply[i]) or false end
  batch_job_writes(c)
  load_states(c.P, numbers)
  for i = 4, H.nr, 2 do
    local number = numbers[i / 2 - 1]
    if number and not inbox and note_first_attempt(c, number) then
      started[#started + 1] = number
    elseif number then
      local job = unfinished(job_numbered(c, number))
      if job then H.reply[i] = H.reply[i] .. note_attempt(c, job, inbox) end
      if job and not job.is_continued then started[#started + 1] = number end
    end
  end
  index_jobs(c, JOB_INDEX.started, started)
end

-- After these kinds of settlement (see lazy/verdicts.lua), a reader with an inbox knows that no transaction has committed the message.
local NOT_COMMITTED = {R = true, T = true, D = true, K = true}

-- has_missed_cancel reports whether a cancelled workflow was delivered before its cancel, and is not being undone already.
local function has_missed_cancel(job)
  return flow_of(job).heeded == 0 and not has_field(job, FIELD.told)
end

-- cancels_attempt reports whether a settlement of that kind yields to the cancellation of the job of g. The caller then releases the message, and
-- calls end_interrupted. For a commit it only reads.
function cancels_attempt(c, reader, g, kind)
  local job = active_job(c, g)
  if not job or has_inbox(reader) and not NOT_COMMITTED[kind] then return false end
  if has_inbox(reader) and job.inbox then update_job(c, job, FIELD.inbox, '') end
  if not job.cancel or ends_through_host(job) and not (kind == 'C' and has_missed_cancel(job)) then return false end
  job.is_checked = has_inbox(reader)
  c.jobs.interrupted = c.jobs.interrupted or {}
  table.insert(c.jobs.interrupted, job)
  return true
end

-- keep_errors copies the failed attempts of a message, which is about to go, to its job.
function keep_errors(c, job)
  local errors = job.attempts and call('HGET', c.P .. 'att', 'e' .. ref_of_job(job))
  if errors then update_job(c, job, FIELD.errors, errors, FIELD.size, grown_size(job, errors)) end
end

local VERSION_DIGITS = 12 -- of a digest, as ShortDigest in package broker

local function short_version(digest) return digest and digest ~= '' and sub(digest, 1, VERSION_DIGITS) end

-- ended_by returns the field and value that record the version which completes a job, or nothing if that is not known.
function ended_by(digest)
  if short_version(digest) then return FIELD.ended_by, short_version(digest) end
end

-- complete_job ends the job whose message ref commits as a unit, unless the commit makes a dead letter of it. A workflow is left
-- in X.stepped, for continue_workflow after the unit's effects.
function complete_job(c, X, unit, g, ref, reader, version)
  batch_job_writes(c)
  X.completed = X.completed or {}
  local is_plain_commit = not (X.dead or X.receipts or X.journaled and X.journaled[unit])
  X.completed[unit] = is_plain_commit and complete_plain_job(c, g, ref, short_version(version)) or nil
  if X.completed[unit] then return end
  local job = active_job(c, g)
  if not job or ref_of_job(job) ~= ref then return end
  if X.dead and X.dead[ref] then return job.inbox and has_inbox(reader) and update_job(c, job, FIELD.inbox, '') end
  if job.flow or X.journaled and X.journaled[unit] then
    X.stepped = X.stepped or {}
    if job.large then copy_large_input(c, job) end
    local attempts = job.backoff and call('HMGET', c.P .. 'att', ref, 'e' .. ref)
    local header = read(c, ref)
    if header and X.continued and lazy.may_keep_message(job, header, reader) then X.unconsumed[ref] = true end
    return table.insert(X.stepped, {job = job, ref = ref, header = header, attempts = attempts})
  end
  if job.attempts ~= '1' then keep_errors(c, job) end
  end_job(c, job, 'completed', ended_by(version))
  X.completed[unit] = job
end

function continue_workflows(c, X)
  local spent = {}
  for _, stepped in ipairs(X.stepped) do
    local is_continued = stepped.header and continue_workflow(c, stepped.job, stepped.header, stepped.attempts, X.continued)
    if not stepped.header then end_lost_job(c, stepped.job) end
    if not is_continued and X.unconsumed and X.unconsumed[stepped.ref] then spent[#spent + 1] = stepped.ref end
  end
  consume(c, spent, 1, #spent)
end

-- store_result applies the effect J. Without a uid it is for the job that the unit has completed. Outside a turn, X.job is the receipt's job,
-- which may still wait for the delivery that ends it. With a colon before the uid, the effect has the result's type.
function store_result(c, X, uid, result)
  local field, own = FIELD.result, X.completed and X.completed[tonumber(X.applying)]
  if sub(uid, 1, 1) == ':' then field, uid = FIELD.result_type, sub(uid, 2) end
  local plain = own and own.is_plain and (uid == '' or uid == own.uid) and own
  if plain and field == FIELD.result and not plain.size and add_plain_result(c.P, plain.number, result) then
    plain.size = #result
    return
  end
  local job = X.job or plain and job_numbered(c, plain.number) or uid == '' and own or uid ~= '' and job_with_uid(c, uid)
  local is_stored_by_turn = X.job and job.state == 'completed' and (read_field(job, field) or '') ~= '' -- see receipt_handles
  if is_stored_by_turn then return end
  if job and (job.state == 'completed' or job.state == 'active' or job.state == 'scheduled' or job.state == 'dead' and may_have_committed(c, job)) then
    update_job(c, job, field, result, FIELD.size, grown_size(job, result))
  end
  if plain then plain.size = job.size end
end

-- fail_job notes that the message with that header has become the dead letter number. errors is as in att.
function fail_job(c, header, number, reason, description, errors)
  local job = job_in(c, header)
  if not job then return end
  local size = grown_size(job, reason .. description .. errors)
  move_job(c, job, 'dead', FIELD.message, number, FIELD.finished, the_time_text, FIELD.reason, reason,
    FIELD.description, description, FIELD.errors, errors, FIELD.size, size)
  if job.ref then write_job(job, FIELD.ref, '') end
  if reason == 'ReceiptLost' then write_job(job, FIELD.filed, job.flow and '' or '0') end -- only a journal lets a retry go on
  if job.parent then give_up_child(c, job) end
end

-- reopen_job is for the dead letter with that header, before it leaves for its queue. It returns the job, whose message the caller sets.
function reopen_job(c, header)
  local job = job_in(c, header)
  if not job then return end
  if job.parent then give_up_child(c, job) end -- earlier releases told the parent, and left the dead letter
  move_job(c, job, 'active', FIELD.finished, '', FIELD.reason, '', FIELD.description, '')
  if not may_have_committed(c, job) then update_job(c, job, FIELD.result, '', FIELD.result_type, '') end
  return job
end

-- end_dead_jobs makes the failures final whose dead letters, ids[first..last] of d, leave without a resubmit.
function end_dead_jobs(c, d, ids, first, last)
  for i = first, last do
    local header = read(d, ids[i]) or ''
    local job = job_in(c, header)
    if job and job.state == 'dead' and not abandon_workflow(c, job, header, 'failed') then
      end_job(c, job, job.cancel and not ends_through_host(job) and not may_have_committed(c, job) and 'cancelled' or 'failed')
    end
  end
end

-- job_deleted ends the job of a waiting message that an operator deletes. header may be only the rest of it. It returns true if the job
-- stays instead, with a new message.
function job_deleted(c, header)
  local job = job_in(c, header)
  if not job then return end
  if abandon_workflow(c, job, header, 'cancelled') then return true end
  keep_errors(c, job)
  if may_have_committed(c, job) then write_job(job, FIELD.failure, 'MessageDeleted|its last attempt may have committed in the database|') end
  job.is_deleted = true
  end_job(c, job, 'cancelled')
end

function end_lost_job(c, job)
  end_job(c, job, 'failed', FIELD.reason, 'MessageLost', FIELD.description, 'another program deleted or damaged its entry in Redis')
end

-- job_lost fails the job of g if its message, ref, has vanished or cannot be read.
function job_lost(c, g, ref)
  local job = active_job(c, g)
  if job and ref_of_job(job) == ref then end_lost_job(c, job) end
end
