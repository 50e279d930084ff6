-- link: lazy
-- jobview: jobs as clients see them.
-- lib: jobrecord
local SUMMARY = {
  FIELD.id, FIELD.uid, FIELD.message, FIELD.attempts, FIELD.created, FIELD.due, FIELD.started, FIELD.finished, FIELD.cancel,
  FIELD.owner, FIELD.trace, FIELD.progress, FIELD.reason, FIELD.description, FIELD.errors,
  FIELD.digest, FIELD.flow, FIELD.waits, FIELD.parent, FIELD.took, FIELD.result_type, FIELD.priority, FIELD.rerun_of, FIELD.rerun_from, FIELD.rerun,
  FIELD.signals, FIELD.ended_by, FIELD.early_cancel, FIELD.progress_at,
}

-- job_status reads running and retrying from the session's lock, so that they cannot disagree with the queue.
function job_status(c, job)
  if job.state ~= 'active' then return job.state == 'dead' and 'failed' or job.state end
  local holder, mark = lock_parse(lock_get(c, 's:' .. job.id))
  return holder ~= '' and 'running' or mark == '~' and 'retrying' or 'queued'
end

-- watch_job has scripts publish the changes of the queue's jobs for about that many ms.
function watch_job(c, job, ms)
  if ms > 0 and unfinished(job) and math.abs(tonumber(call('HGET', c.P .. 'meta', JOB_META.watched_until) or 0) - the_time - ms) > ms / 2 then
    pcall_('HSET', c.P .. 'meta', JOB_META.watched_until, int(the_time + ms)) -- on a full Redis the waiter's polling remains
  end
end

-- describe_job returns the names and values of a job's fields. Of two with the same name, the later one counts.
function describe_job(c, job, with_result)
  local status, described, count, bytes = job_status(c, job), {}, 0, 0
  local function add(name, value)
    if value then described[count + 1], described[count + 2], count, bytes = name, value, count + 2, bytes + #value end
  end
  local values = read_fields(job, unpack(SUMMARY))
  for i = 1, #SUMMARY do
    if values[i] then add(SUMMARY[i], values[i]) end -- most are not set
  end
  add(FIELD.header, not find(c.gate, 'n', 1, true) and read_field(job, FIELD.header))
  add('status', status)
  add(FIELD.state, job.state)
  add(FIELD.after, job.after and read_field(record_of(c.P, job.after), FIELD.uid))
  add(FIELD.errors, job.state == 'active' and call('HGET', c.P .. 'att', 'e' .. ref_of_job(job)))
  local retry_due = status == 'retrying' and call('ZSCORE', c.P .. 'retry', 's:' .. job.id)
  add(FIELD.due, retry_due)
  add('suspect', retry_due and retry_due == call('ZSCORE', c.P .. 'suspects', 's:' .. job.id) and '1')
  add(FIELD.result, with_result and status == 'completed' and read_field(job, FIELD.result))
  charge(0, bytes)
  return described
end

-- load_records reads the packs of jobs in two commands. Each text starts with a job's number, or is skipped.
function load_records(c, texts)
  local numbers = {}
  for i = 1, math.min(#texts, PAGE_ENTRIES) do numbers[i] = string.match(texts[i], '^%d+') or false end
  load_states(c.P, numbers)
  load_starts(c.P, numbers)
end

-- Jobs that are queued, running or retrying have no index of their own, so their locks must be read.
local ALL_INDEXES = {JOB_INDEX.active, JOB_INDEX.scheduled, JOB_INDEX.waiting, JOB_INDEX.completed, JOB_INDEX.failed, JOB_INDEX.cancelled}
local SHARED_INDEX = {queued = JOB_INDEX.active, running = JOB_INDEX.started, retrying = JOB_INDEX.started}

function shares_index(status) return SHARED_INDEX[status] end

-- merged returns the greatest count numbers of two descending lists.
local function merged(a, b, count)
  local all, i, k = {}, 1, 1
  for n = 1, math.min(count, #a + #b) do
    if tonumber(a[i] or 0) > tonumber(b[k] or 0) then all[n], i = a[i], i + 1 else all[n], k = b[k], k + 1 end
  end
  return all
end

-- job_numbers returns, newest first, up to count numbers of jobs that may have a status, or any for ''.
function job_numbers(c, status, below, count)
  local numbers, oldest = {}, '+inf'
  for _, index in ipairs(status == '' and ALL_INDEXES or {SHARED_INDEX[status] or status}) do
    local found = call('ZRANGEBYSCORE', c.P .. JOB_KEY.index .. index, below == '0' and '-inf' or '(-' .. below, oldest, 'LIMIT', '0', int(count))
    if #found > 0 then numbers = #numbers == 0 and found or merged(numbers, found, count) end
    if numbers[count] then oldest = '-' .. numbers[count] end
  end
  return numbers
end
