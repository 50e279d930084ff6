-- link: lazy
-- jobfamily: messages between a workflow and its children, which travel like any send. Their id is the child's, and their property parley.family is
-- "what,queue,id" with the parent's queue and id. A parent says start, wait (a start whose dead letter is no outcome) or cancel; a child answers
-- completed, failed or cancelled. All may be repeated, and the parent repeats its requests until it has an answer.
-- A repeated start must not run a child again whose record was evicted. So the parent's queue sends no request once it has the outcome, and says
-- heard, which travels behind all earlier requests. Until then the child's queue keeps the answer in jobs:answers.
-- lib: reach gate workflow jobsignal jobuid used jobdialog
local REQUESTS = {start = true, wait = true, cancel = true}
local PERMANENT = {ForwardDestinationNotFound = true, NotAJobQueue = true}
local SMALL_OUTCOME = 256 -- bytes that a full journal still takes, so that every child can end
local ANSWER_AGAIN = 60000 -- ms after which an answer is repeated that was not heard

local function parse(rest)
  local what, queue, parent = string.match(rest, '[|&]' .. PATTERN.family .. '=(%a+),([^,]*),([^&]*)')
  return what, queue, parent, string.match(rest, '^[^|,]*')
end

local function send_family(c, queue, rest, body)
  send_to(c, the_time, namespace(c.P), c.direct, queue, {owner = '', ttl = '', delay = '', rest = rest, body = body})
end

function request_cancel(c, job)
  if job.cancel then return end
  update_job(c, job, FIELD.cancel, the_time_text)
  call('ZADD', c.P .. JOB_KEY.cancelling, the_time_text, job.number)
  setdue(c, the_time)
end

-- parent_version_property tells the delivery of a child which version its parent on the same queue has now, or is ''. So a child that has not
-- begun needs no pin of its own, and moves when its parent does.
function parent_version_property(c, child)
  local queue, id = string.match(child.parent, ',([^,]*),(.*)$')
  local parent = queue == c.name and not has_field(child, FIELD.untied) and unfinished(job_with_id(c, id))
  if not (parent and parent.flow and parent.digest) or parent.digest == '' then return '' end
  return '&' .. PROPERTY.parent .. '=' .. parent.digest
end

-- is_ending reports whether nothing is left for a job to run but undo steps.
function is_ending(job) return job.cancel or job.flow and flow_of(job).heeded > 0 end

-- is_behind_database reports whether a job is parked because Redis has lost its commits. It and its children may have completed, so only an
-- operator's own cancel undoes them.
function is_behind_database(job)
  return job.state == 'dead' and read_field(job, FIELD.reason) == 'ReceiptLost'
end

-- give_up_child is for a child with a dead letter. Unless its parent awaits a retry, it must never go on, because the parent acts on its failure.
-- So it is cancelled, which runs its undo steps, and the field failure keeps its error for its end. An undo step that has failed stays parked.
function give_up_child(c, job)
  if is_ending(job) or sub(job.parent, 1, 5) == 'wait,' or is_behind_database(job) then return end
  local why = read_fields(job, FIELD.reason, FIELD.description, FIELD.errors)
  write_job(job, FIELD.failure, (why[1] or '') .. '|' .. (why[2] or '') .. '|' .. (why[3] or ''))
  request_cancel(c, job)
end

-- cancel_child only sets the flag, and leaves the rest to maintenance. A dead letter keeps its error.
function cancel_child(c, job)
  if is_behind_database(job) then return end
  if job.state == 'dead' then give_up_child(c, job) end
  request_cancel(c, job)
end

-- report_to_parent has the outcome of a child sent before the script ends, when its result is stored.
function report_to_parent(c, job)
  reports = reports or {}
  reports[#reports + 1] = {c = c, job = job}
end

-- outcome_of returns a child's status, its result or error, and perhaps a detail: the result's type, or the error's cause.
local function outcome_of(c, job)
  if job.state == 'cancelled' then return 'cancelled', '' end
  if job.state == 'deleted' then return 'failed', 'MessageLost|the queue ' .. c.name .. ' was deleted, and the child may have run before that|' end
  if job.state == 'evicted' then
    return 'failed', 'MessageLost|the child has ended, but Redis lost writes and has evicted its outcome; check its work|'
  end
  if job.state == 'completed' then
    local result, result_type = unpack(read_fields(job, FIELD.result, FIELD.result_type))
    return 'completed', result or '', result_type
  end
  local reason, description, errors, cause = unpack(read_fields(job, FIELD.reason, FIELD.description, FIELD.errors, FIELD.cause))
  if reason ~= 'WorkflowFailed' then cause = string.match(errors or '', '&=([^&]*)$') end
  return 'failed', (reason or '') .. '|' .. (description or '') .. '|' .. string.match(errors or '', '^[^|]*'), cause
end

local function tell_workflow(c, parent, kind, child, data, detail)
  local job = c.jobs and unfinished(job_with_id(c, parent))
  if not (job and job.flow) then return end
  if kind == 'failed' and detail and not journal_has_room(job, #data + #detail) then detail = nil end
  if #data > SMALL_OUTCOME and not journal_has_room(job, #data) then
    kind, data = 'failed', "JournalLimitExceeded|its outcome does not fit in the parent's journal; return a reference to the data|"
    detail = nil
  end
  if kind ~= 'rejected' and not store_new_field(job, ended_field(child), '1') then return end
  add_mail(c, job, kind, child, detail or '', data)
end

-- is_answered reports whether m is a request to a child whose outcome is in the mail of its parent on c.
function is_answered(c, m)
  local what, _, parent, child = parse(m.rest)
  local job = REQUESTS[what] and job_with_id(c, parent)
  return job and (job.mail or '0') ~= '0' and has_field(job, ended_field(child))
end

local function forget_answer(c, child)
  if call('ZREM', c.P .. JOB_KEY.unheard, child) == 1 then call('HDEL', c.P .. JOB_KEY.answers, child) end
end

-- send_answer sends the answer that is kept for a child, and reports whether there is one.
local function send_answer(c, child, unless_behind)
  local rest, body = string.match(call('HGET', c.P .. JOB_KEY.answers, child) or '', '^([^\n]*)\n(.*)$')
  if not rest then return false end
  charge(1, #body)
  call('ZADD', c.P .. JOB_KEY.unheard, int(the_time + ANSWER_AGAIN), child)
  setdue(c, the_time + ANSWER_AGAIN)
  local _, queue = parse(rest)
  if not (unless_behind and behind_others(c, 'queue:' .. queue)) then send_family(c, queue, rest, body) end
  return true
end

-- answer_again is for a member of jobs:unheard that is due.
function answer_again(c, child)
  if not send_answer(c, child, true) then forget_answer(c, child) end
end

function send_reports()
  for _, report in ipairs(reports) do
    local c, job = report.c, report.job
    local queue, parent = string.match(job.parent, ',([^,]*),(.*)$')
    local outcome, body, detail = outcome_of(c, job)
    local target = queue_at(c, namespace(c.P), c.direct, queue)
    local is_heard_at_once = target and can_send(target) and not awaits_receipts(target) and not behind_others(target, 'queue:' .. c.name)
    if is_heard_at_once then
      tell_workflow(target, parent, outcome, job.id, body, detail)
    else
      local rest = job.id .. '||' .. PROPERTY.family .. '=' .. outcome .. ',' .. queue .. ',' .. parent .. '&' .. PROPERTY.from .. '=' .. c.name
      if detail then rest = rest .. '&' .. PROPERTY.detail .. '=' .. detail end
      call('HSET', c.P .. JOB_KEY.answers, job.id, rest .. '\n' .. body)
      send_answer(c, job.id)
      if job.uid then note_used(c, job.id, random_of(job.uid)) end -- the parent's node may go back alone, after it has said heard
    end
  end
  reports = nil
end

-- cancels_child reports whether m cancels an unfinished job of t. A queue takes that in any status, because a forced cancel is not repeated.
function cancels_child(t, m)
  local what, _, _, child = parse(m.rest)
  return what == 'cancel' and t.jobs and unfinished(job_with_id(t, child))
end

-- family_refusal is refusal for a message between parent and child. Only a new child needs room.
function family_refusal(t, q, now, m)
  if not t.jobs then return 'NotAJobQueue', 'the queue ' .. q .. ' has no jobs' end
  local what, _, _, child = parse(m.rest)
  local full = (what == 'start' or what == 'wait') and t.status ~= 'off' and not job_with_id(t, child) and overfills(t, now, m.rest, m.body, first_claim())
  if full then return 'ForwardDestinationQuotaExceeded', 'the queue ' .. full end
end

-- helps_job_end reports whether m is an outcome, a cancel or an awaited signal. A full Redis must take those, or its workflows could never end.
function helps_job_end(c, m)
  if not is_family(m) then return is_signal(m) and signal_quota_needed(c, m) == 0 end
  local what = parse(m.rest)
  return what ~= 'start' and what ~= 'wait'
end

-- family_undelivered takes the place of a transfer dead letter. The parent hears of the first rejected request, and repeats from there.
function family_undelivered(c, m, reason, text)
  local what, _, parent, child = parse(m.rest)
  if not REQUESTS[what] and what ~= 'heard' and PERMANENT[reason] then return forget_answer(c, child) end
  if not (REQUESTS[what] and c.jobs) then return end
  if PERMANENT[reason] then return tell_workflow(c, parent, 'failed', child, reason .. '|' .. text .. '|') end
  c.jobs.rejected = c.jobs.rejected or {}
  if not c.jobs.rejected[parent] then tell_workflow(c, parent, 'rejected', child, text) end
  c.jobs.rejected[parent] = true
end

-- was_deleted reports whether m repeats a start that went to an earlier queue with the name of c.
local function was_deleted(c, m)
  local first_sent = string.match(m.rest, '[|&]' .. PATTERN.since .. '=(%d+)')
  return first_sent and tonumber(first_sent) < tonumber(call('HGET', c.P .. 'meta', JOB_META.since) or 0)
end

local function hear_answer(c, m, outcome, parent, child)
  tell_workflow(c, parent, outcome, child, m.body, string.match(m.rest, '&' .. PATTERN.detail .. '=([^&]*)'))
  local from = string.match(m.rest, '&' .. PATTERN.from .. '=([^&]*)')
  if from then send_family(c, from, child .. '||' .. PROPERTY.family .. '=heard,,', '') end
end

function deliver_family(c, now, m)
  local what, queue, parent, child = parse(m.rest)
  if what == 'heard' then return forget_answer(c, child) end
  if not REQUESTS[what] then return hear_answer(c, m, what, parent, child) end
  local job, link = job_with_id(c, child), what .. ',' .. queue .. ',' .. parent
  if not job then
    if send_answer(c, child) then return end
    if what == 'cancel' then return report_to_parent(c, {id = child, parent = link, state = 'cancelled'}) end
    if was_deleted(c, m) then return report_to_parent(c, {id = child, parent = link, state = 'deleted'}) end
    if is_used_start(c, child, m.rest) then return report_to_parent(c, {id = child, parent = link, state = 'evicted'}) end
    local rest = string.gsub(m.rest, '([|&])' .. PATTERN.family .. '=[^&]*&', '%1')
    local bare, untied = string.gsub(rest, '([|&])' .. PATTERN.untied .. '=1&', '%1')
    start_job(c, now, false, (string.gsub(bare, '([|&])' .. PATTERN.since .. '=%d+&', '%1')), m.body)
    if untied > 0 then store_fields(job_with_id(c, child), FIELD.untied, '1') end
    return write_job(job_with_id(c, child), FIELD.parent, link)
  end
  if not job.parent then write_job(job, FIELD.parent, link) end -- its id was started again by hand
  if not unfinished(job) then return report_to_parent(c, job) end
  if what == 'cancel' then return cancel_child(c, job) end
  if job.state == 'dead' then give_up_child(c, job) end
end
