-- link: lazy
-- jobrecord: the records of a job queue (gate letter j). A job is a session with one message, which names its job in the property parley.job.
-- job/jobhash.lua stores its record; its number is the sequence number of its first message. jobs:ids maps each id to its oldest unfinished job, or
-- else to its latest. A job's state is scheduled, active (queued, running or retrying, as its lock says), waiting (job/workflow.lua), dead
-- (failed, with a dead letter) or final: completed, cancelled or failed. docs/internals/redis.md lists the fields.
-- Scripts that only read jobs lack the parts for workflows, so those are called through lazy.
-- lib: jobhash flow jobevict jobinput outputjoin
local INDEX = {
  scheduled = JOB_INDEX.scheduled, active = JOB_INDEX.active, waiting = JOB_INDEX.waiting, dead = JOB_INDEX.failed,
  failed = JOB_INDEX.failed, completed = JOB_INDEX.completed, cancelled = JOB_INDEX.cancelled,
}
local UNFINISHED = {scheduled = true, active = true, waiting = true, dead = true}

local function cache_of(c)
  local cache = c.jobs
  if not cache.records then cache.records, cache.ids, cache.changed, cache.ended, cache.completed = {}, {}, {}, {}, {} end
  return cache
end

local function present(value) return value ~= '' and value end

-- is_large_header reports whether a header of that size is too large to stay as long as its job; see job/jobinput.lua.
function is_large_header(bytes) return bytes > 1024 end

-- The fields that a job without a journal does not need in order to complete are read when the first of them is asked for.
local further_fields = {__index = function(job, field)
  local v = read_fields(job, FIELD.started, FIELD.inbox, FIELD.digest, FIELD.force, FIELD.upgrade, FIELD.restored, FIELD.filed, FIELD.backoff, FIELD.priority,
    FIELD.dialogs, FIELD.kept)
  local further = {
    started = v[1], inbox = present(v[2]), digest = v[3], force = v[4], upgrade = present(v[5]), restored = v[6],
    filed = present(v[7]), backoff = present(v[8]), priority = present(v[9]), dialogs = present(v[10]), kept = present(v[11]),
  }
  setmetatable(job, {__index = further})
  return further[field]
end}

-- job_numbered returns a job, or false. Fields that are not set are false.
function job_numbered(c, number)
  local records = cache_of(c).records
  if records[number] == nil then
    local record = record_of(c.P, number)
    local v = read_fields(record, FIELD.id, FIELD.uid, FIELD.state, FIELD.message, FIELD.attempts, FIELD.ref, FIELD.size, FIELD.flow,
      FIELD.cancel, FIELD.next, FIELD.after, FIELD.mail, FIELD.parent, FIELD.large, FIELD.output)
    charge(1, 0)
    records[number] = v[1] and setmetatable({
      prefix = c.P, number = number, key = record.key, changed = false, id = v[1], uid = v[2], state = v[3], message = v[4], attempts = v[5], ref = present(v[6]),
      size = present(v[7]), flow = v[8], cancel = v[9], next = present(v[10]), after = present(v[11]), mail = v[12], parent = v[13],
      large = present(v[14]), output = v[15],
    }, further_fields)
  end
  return records[number]
end

-- job_with_uid also checks the random part of the uid, because numbers repeat after Redis lost writes or the queue was recreated.
function job_with_uid(c, uid)
  local job = job_numbered(c, string.match(uid, '^%d*'))
  return job and job.uid == uid and job
end

function job_with_id(c, id)
  local ids = cache_of(c).ids
  if ids[id] == nil then ids[id] = call('HGET', c.P .. JOB_KEY.ids, id) end
  return ids[id] and job_numbered(c, ids[id])
end

-- look_up_jobs reads the jobs with these sessions in two commands, for active_job.
function look_up_jobs(c, groups)
  local known, ids = cache_of(c).ids, {}
  for _, group in ipairs(groups) do
    local id = sub(group, 3)
    if known[id] == nil then ids[#ids + 1] = id end
  end
  local numbers = hmget(c.P .. JOB_KEY.ids, ids, #ids)
  for i, number in ipairs(numbers) do known[ids[i]] = number end
  load_states(c.P, numbers)
end

function unfinished(job) return job and UNFINISHED[job.state] and job end

-- job_number_in returns the number of a message's job, by its header or the rest of it.
function job_number_in(header)
  local _, last = find(header, '|' .. PROPERTY.job .. '=', 1, true)
  if not last then _, last = find(header, '&' .. PROPERTY.job .. '=', 1, true) end
  return last and string.match(header, '^%d+', last + 1)
end

-- job_in returns that job if it is unfinished.
function job_in(c, header)
  local number = job_number_in(header)
  return number and unfinished(job_numbered(c, number))
end

-- note_first_attempt records the delivery of a job to which nothing has happened since its start, without decoding the record. It reports false
-- for any other job.
function note_first_attempt(c, number)
  local cache = cache_of(c)
  if cache.records[number] ~= nil or not start_plain_record(c.P, number) then return false end
  charge(1, 0)
  cache.changed[#cache.changed + 1] = number
  return true
end

-- complete_plain_job is end_job for such a job, whose session is g. It returns what flush_jobs needs of it, or nothing for any other job.
function complete_plain_job(c, g, ref, version)
  local cache, id = cache_of(c), sub(g, 3)
  local number = cache.ids[id]
  local uid = number and complete_plain_record(c.P, number, ref, version)
  if not uid then return end
  local ended = {number = number, id = id, uid = uid, state = 'completed', size = false, is_plain = true}
  cache.changed[#cache.changed + 1], cache.completed[#cache.completed + 1], cache.ended[#cache.ended + 1] = number, number, ended
  charge(1, 0)
  return ended
end

-- active_job returns the job whose session is g, if its message is in the queue.
function active_job(c, g)
  local job = job_with_id(c, sub(g, 3))
  return job and job.state == 'active' and job
end

-- held_job returns the job that a reader has locked, or with the id '' that of a lock token.
function held_job(c, holder, id)
  if tonumber(call('ZSCORE', c.P .. 'rd', holder) or 0) < the_time then return end
  local g = id ~= '' and 's:' .. id or string.match(call('HGET', c.P .. 'win', holder) or '', '^%d+ %S+ ([^\n]*)\n')
  return g and lock_parse(lock_get(c, g)) == holder and active_job(c, g)
end

-- ref_of_job is the ref of an active job's message.
function ref_of_job(job) return job.ref or job.message .. '-0' end

-- write_job sets fields, given as names and values. An empty value clears one.
function write_job(job, ...)
  local changes = {...}
  for i = 1, #changes, 2 do job[changes[i]] = present(changes[i + 1]) end
  change_fields(job, changes)
end

-- update_job is write_job for a change that waiters are told of.
function update_job(c, job, ...)
  write_job(job, ...)
  if not job.changed then
    local changed = cache_of(c).changed
    job.changed, changed[#changed + 1] = true, job.number
  end
end

-- move_job is update_job with a new state. Indexes have negative scores, so that the newest job comes first.
function move_job(c, job, state, ...)
  local from, to = INDEX[job.state], INDEX[state]
  if from == 'active' and to == 'completed' then
    table.insert(cache_of(c).completed, job.number) -- flush_jobs moves them all at once
  elseif from ~= to then
    if from then call('ZREM', c.P .. JOB_KEY.index .. from, job.number) end
    if from == 'active' and job.started then call('ZREM', c.P .. JOB_KEY.index .. JOB_INDEX.started, job.number) end
    call('ZADD', c.P .. JOB_KEY.index .. to, '-' .. job.number, job.number)
  end
  update_job(c, job, FIELD.state, state, ...)
end

-- batch_job_writes has flush write the records that the rest of this call changes.
function batch_job_writes(c)
  cache_of(c)
  defer_records()
end

-- new_job returns a job that has no record until move_job gives it a state.
function new_job(c, number)
  local job = new_record_of(c.P, number)
  cache_of(c).records[number] = job
  return job
end

-- make_current has the id name job. The field restored (job/jobrestore.lua) is about the id, so it moves along.
function make_current(c, job)
  local before = job_with_id(c, job.id)
  if before and before.restored then write_job(job, FIELD.restored, before.restored) end
  cache_of(c).ids[job.id] = job.number
  call('HSET', c.P .. JOB_KEY.ids, job.id, job.number)
end

-- grown_size is the job's size after storing text in it.
function grown_size(job, text) return int((job.size or 0) + #text) end

-- release_follower lets the job that a debounced start left behind an unfinished one become due.
local function release_follower(c, follower)
  local due = math.max(the_time, tonumber(read_field(follower, FIELD.due)))
  update_job(c, follower, FIELD.after, '')
  make_current(c, follower)
  if call('HEXISTS', c.P .. 'schm', follower.message) == 1 then call('ZADD', c.P .. 'sch', int(due), follower.message) end
  setdue(c, due)
end

-- restore_failure applies the field failure, and reports whether it is set. It has the error with which a job fails once a cancel has ended it.
local function restore_failure(job)
  local failure = read_field(job, FIELD.failure) or ''
  local reason, description, errors = string.match(failure, '^([^|]*)|([^|]*)|(.*)$')
  if not reason then return false end
  if errors ~= '' then write_job(job, FIELD.errors, errors, FIELD.size, '') end
  write_job(job, FIELD.reason, reason, FIELD.description, description, FIELD.size, grown_size(job, failure), FIELD.failure, '')
  return true
end

-- end_job gives a job its final state, with further fields as for update_job. Its message is the caller's to remove.
function end_job(c, job, state, ...)
  if job.large then list_large_input(c, job) end
  if state == 'cancelled' and restore_failure(job) then state = 'failed' end
  if job.state == 'dead' and state == 'failed' then
    move_job(c, job, state, ...) -- it finished when it failed
  else
    move_job(c, job, state, FIELD.finished, the_time_text, ...)
  end
  if job.cancel then call('ZREM', c.P .. JOB_KEY.cancelling, job.number) end
  if job.flow and job.digest then lazy.count_pin(c, job.digest, '-1') end
  if job.mail or job.output then lazy.release_signals(c, job.number) end
  if job.flow and job.dialogs then lazy.end_dialogs(c, job, state) end
  if job.parent then lazy.report_to_parent(c, job) end
  local earlier, follower = job.after and job_numbered(c, job.after), job.next and job_numbered(c, job.next)
  if earlier then update_job(c, earlier, FIELD.next, '') end
  if follower then release_follower(c, follower) end
  if (job.mail or '0') ~= '0' then
    local may_be_workflow = job.flow or state ~= 'completed' -- one has no journal before its first commit
    local is_discarded = job.force or job.is_deleted
    if may_be_workflow and not is_discarded then lazy.settle_unread(c, job) end
  end
  if job.mail then
    call('UNLINK', lazy.mail_key(job))
    delete_fields(job, FIELD.next_start)
  end
  table.insert(cache_of(c).ended, job)
end

-- finished_entry returns a job's item in jobs:finished, and its size. max_finished bounds the rest of the records.
function finished_entry(job, time)
  local size = #job.id + (job.size or 0) + (job.output or 0) + (job.flow and flow_of(job).bytes or 0)
  return time .. ' ' .. job.number .. ' ' .. job.state .. ' ' .. int(size) .. ' ' .. job.id, size
end

-- index_jobs adds the jobs with these numbers to an index.
function index_jobs(c, index, numbers)
  local scored = {}
  for i, number in ipairs(numbers) do scored[2 * i - 1], scored[2 * i] = '-' .. number, number end
  call_chunked('ZADD', c.P .. JOB_KEY.index .. index, scored, 1, #scored)
end

-- flush_jobs lists the jobs that this script ended, whose results are known only now, and notifies their waiters.
function flush_jobs(c)
  local cache, entries, bytes = c.jobs, {}, 0
  call_chunked('ZREM', c.P .. JOB_KEY.index .. JOB_INDEX.active, cache.completed, 1, #cache.completed)
  call_chunked('ZREM', c.P .. JOB_KEY.index .. JOB_INDEX.started, cache.completed, 1, #cache.completed)
  index_jobs(c, JOB_INDEX.completed, cache.completed)
  for i, job in ipairs(cache.ended) do
    if job.output then plan_join(c, job) end
    local entry, size = finished_entry(job, the_time_text)
    entries[i], bytes = entry, bytes + size
    if c.hasstate and not job.after then call('DEL', c.P .. 'st:s:' .. job.id) end
  end
  if #entries > 0 or c.seq > c.seq_was and find(c.gate, 'q', 1, true) then keep_finished(c, entries, bytes) end
  if #cache.changed > 0 and tonumber(call('HGET', c.P .. 'meta', JOB_META.watched_until) or 0) >= the_time then
    publish(c, 'j ' .. table.concat(cache.changed, ',') .. ' ' .. c.P)
  end
  flush_records()
  c.jobs = {}
end
