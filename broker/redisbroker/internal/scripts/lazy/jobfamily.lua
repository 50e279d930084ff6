-- jobfamily: messages between a workflow and its children, which travel like any send. Their id is the child's, and their property parley.family is
-- "what,queue,id" with the parent's queue and id. A parent says start, wait (a start whose dead letter is no outcome) or cancel; a child answers
-- completed, failed or cancelled. All may be repeated, and the parent repeats its requests until it has an answer.
-- lib: reach gate workflow
local REQUESTS = {start = true, wait = true, cancel = true}
local PERMANENT = {ForwardDestinationNotFound = true, NotAJobQueue = true}
local SMALL_OUTCOME = 256 -- bytes that a full journal still takes, so that every child can end

local function parse(rest)
  local what, queue, parent = string.match(rest, '[|&]parley%.family=(%a+),([^,]*),([^&]*)')
  return what, queue, parent, string.match(rest, '^[^|,]*')
end

local function request_cancel(c, job)
  if job.cancel then return end
  update_job(c, job, 'cancel', the_time_text)
  call('ZADD', c.P .. 'jobs:cancelling', the_time_text, job.number)
  setdue(c, the_time)
end

-- give_up_child is for a child with a dead letter. Unless its parent awaits a retry, it must never go on, because the parent acts on its failure.
-- So it is cancelled, which runs its undo steps, and the field failure keeps its error for its end. An undo step that has failed stays parked.
function give_up_child(c, job)
  local is_ending = job.cancel or job.flow and flow_of(job).heeded > 0
  if is_ending or sub(job.parent, 1, 5) == 'wait,' then return end
  local why = call('HMGET', c.P .. 'job:' .. job.number, 'reason', 'description', 'errors')
  write_job(c, job, 'failure', (why[1] or '') .. '|' .. (why[2] or '') .. '|' .. (why[3] or ''))
  request_cancel(c, job)
end

-- restore_failure gives a child that was given up its error back, and reports whether it is one.
function restore_failure(c, job)
  local failure = call('HGET', c.P .. 'job:' .. job.number, 'failure') or ''
  local reason, description, errors = string.match(failure, '^([^|]*)|([^|]*)|(.*)$')
  if not reason then return false end
  write_job(c, job, 'reason', reason, 'description', description, 'errors', errors, 'size', int(#failure), 'failure', '')
  return true
end

-- report_to_parent has the outcome of a child sent before the script ends, when its result is stored.
function report_to_parent(c, job)
  reports = reports or {}
  reports[#reports + 1] = {c = c, job = job}
end

local function outcome_of(c, job)
  if job.state == 'cancelled' then return 'cancelled', '' end
  local key = c.P .. 'job:' .. job.number
  if job.state == 'completed' then return 'completed', call('HGET', key, 'result') or '' end
  local reason, description, errors = unpack(call('HMGET', key, 'reason', 'description', 'errors'))
  return 'failed', (reason or '') .. '|' .. (description or '') .. '|' .. string.match(errors or '', '^[^|]*')
end

function send_reports()
  for _, report in ipairs(reports) do
    local c, job = report.c, report.job
    local queue, parent = string.match(job.parent, ',([^,]*),(.*)$')
    local outcome, body = outcome_of(c, job)
    local rest = job.id .. '||parley.family=' .. outcome .. ',' .. queue .. ',' .. parent
    send_to(c, the_time, namespace(c.P), c.direct, queue, {owner = '', ttl = '', delay = '', rest = rest, body = body})
  end
  reports = nil
end

local function tell_workflow(c, parent, kind, child, data)
  local job = c.jobs and unfinished(job_with_id(c, parent))
  if not (job and job.flow) then return end
  if #data > SMALL_OUTCOME and not journal_has_room(job, #data) then
    kind, data = 'failed', "JournalLimitExceeded|its outcome does not fit in the parent's journal; return a reference to the data|"
  end
  add_mail(c, job, kind, child, '', data)
end

-- family_refusal is refusal for a message between parent and child. Only a new child needs room.
function family_refusal(t, q, now, m)
  if not t.jobs then return 'NotAJobQueue', 'the queue ' .. q .. ' has no jobs' end
  local what, _, _, child = parse(m.rest)
  local full = (what == 'start' or what == 'wait') and t.status ~= 'off' and not job_with_id(t, child) and overfills(t, now, m.rest, m.body)
  if full then return 'ForwardDestinationQuotaExceeded', 'the queue ' .. full end
end

-- family_undelivered takes the place of a transfer dead letter. The parent hears of the first rejected request, and repeats from there.
function family_undelivered(c, m, reason, text)
  local what, _, parent, child = parse(m.rest)
  if not (REQUESTS[what] and c.jobs) then return end
  if PERMANENT[reason] then return tell_workflow(c, parent, 'failed', child, reason .. '|' .. text .. '|') end
  c.jobs.rejected = c.jobs.rejected or {}
  if not c.jobs.rejected[parent] then tell_workflow(c, parent, 'rejected', child, text) end
  c.jobs.rejected[parent] = true
end

function deliver_family(c, now, m)
  local what, queue, parent, child = parse(m.rest)
  if not REQUESTS[what] then return tell_workflow(c, parent, what, child, m.body) end
  local job, link = job_with_id(c, child), what .. ',' .. queue .. ',' .. parent
  if not job and what == 'cancel' then return report_to_parent(c, {id = child, parent = link, state = 'cancelled'}) end
  if not job then
    start_job(c, now, false, (string.gsub(m.rest, '([|&])parley%.family=[^&]*&', '%1')), m.body)
    return write_job(c, job_with_id(c, child), 'parent', link)
  end
  if not job.parent then write_job(c, job, 'parent', link) end -- its id was started again by hand
  if not unfinished(job) then return report_to_parent(c, job) end
  if job.state == 'dead' then give_up_child(c, job) end
  if what == 'cancel' then request_cancel(c, job) end
end
