-- link: lazy
-- jobstart: a message that comes to a job queue starts a job, is a duplicate, or debounces one. A sender's options stand in the property
-- parley.start, as "debounce ms:owner", which is not stored.
-- lib: jobrecord scheduled uid
local RECHECK = 60000 -- ms by which a follower is put off while the job before it is unfinished; the end of that job releases it at once
local SMALL_BODY = 512 -- bytes of an input that its start copies; see job/jobinput.lua

local function id_in(rest) return string.match(rest, '^[^|,]+') end

-- property_in matches a pattern only from where the name occurs, since a plain search is many times faster.
local function property_in(rest, name, pattern)
  local at = find(rest, name, 1, true)
  if at then return string.match(rest, pattern, math.max(at - 1, 1)) end
  return nil
end

-- start_options returns the debounce period in ms, or false, and the owner.
function start_options(rest)
  local debounce, owner = property_in(rest, PROPERTY.start .. '=', '[|&]' .. PATTERN.start .. '=(%d+):([^&]*)')
  return debounce and debounce ~= '0' and tonumber(debounce), owner or ''
end

-- job_refusal says why a job queue does not take a message that no sender has checked for it.
function job_refusal(m)
  if (m.ttl or '') ~= '' then return 'a time to live' end
  if (m.owner or '') ~= '' and m.owner ~= 's:' .. (id_in(m.rest) or '') then return 'a session id' end
end

local function uid_in(rest) return property_in(rest, 'parley.uid=', '[|&]parley%.uid=([^&]*)') end

-- is_used_start reports whether jobs:used has a start (job/used.lua).
function is_used_start(c, id, rest)
  local uid = uid_in(rest)
  return uid and call('ZSCORE', c.P .. JOB_KEY.used, id .. '|' .. sub(uid, 1, 8))
end

-- has_run_before reports whether a start has committed in a database, and comes again because its sender has lost writes.
local function has_run_before(c, id, rest)
  local latest = job_with_id(c, id)
  local uid = latest and latest.restored and uid_in(rest)
  if uid and find(latest.restored, sub(uid, 1, 8) .. ' ', 1, true) then return true end
  if c.jobs.has_used == nil then c.jobs.has_used = c.swept and call('EXISTS', c.P .. JOB_KEY.used) == 1 end
  return c.jobs.has_used and is_used_start(c, id, rest)
end

-- is_held_by_cancelled_job reports whether a start that is dropped for its id would leave no job to do its work.
function is_held_by_cancelled_job(c, rest)
  local id = id_in(rest)
  local job = id and unfinished(job_with_id(c, id))
  return job and job.cancel and not has_run_before(c, id, rest)
end

-- mark_repeated_jobs sets dropped[i] if rests[i] has the id of an unfinished job and may not debounce it, or has run already. It only reads.
function mark_repeated_jobs(c, rests, dropped)
  local owners = {} -- of the unfinished jobs, by id
  local sessions = {}
  for i, rest in ipairs(rests) do sessions[i] = 's:' .. (id_in(rest) or '') end
  look_up_jobs(c, sessions)
  for i, rest in ipairs(rests) do
    local id = id_in(rest)
    if id and has_run_before(c, id, rest) then
      dropped[i] = true
    elseif id then
      local job = not owners[id] and unfinished(job_with_id(c, id))
      if job then owners[id] = read_field(job, FIELD.owner) or '' end
      local debounce, owner = start_options(rest)
      if not owners[id] then
        owners[id] = owner
      elseif not debounce or owner ~= '' and owner ~= owners[id] then
        dropped[i] = true
      end
    end
  end
end

-- marked returns the rest of a header with the job's uid, and without the sender's options.
local function marked(rest, uid)
  local bare = find(rest, PROPERTY.start .. '=', 1, true) and string.gsub(rest, '([|&])' .. PATTERN.start .. '=[^&]*&', '%1') or rest
  local at = find(bare, '|parley.uid=', 1, true) or find(bare, '&parley.uid=', 1, true)
  return sub(bare, 1, at) .. PROPERTY.job .. '=' .. uid .. '&' .. sub(bare, at + 1)
end

-- without_property keeps a header short. Redis stores a hash compactly only while each value has at most 64 bytes.
local function without_property(header, name)
  local at = find(header, name, 1, true)
  local separator = at and sub(header, at - 1, at - 1)
  local is_property = (separator == '&' or separator == '|') and not find(header, '|', at, true)
  if not is_property then return header end
  local last = find(header, '&', at, true)
  if last then return sub(header, 1, at - 1) .. sub(header, last + 1) end
  return sub(header, 1, separator == '&' and at - 2 or at - 1)
end

-- input_fields returns the names and values with which a record keeps the input.
local function input_fields(c, rest, body)
  if find(c.gate, 'n', 1, true) then return end
  local header = sub(rest, (find(rest, '|', 1, true)))
  if #header > 64 then header = without_property(without_property(header, 'parley.uid='), 'traceparent=') end
  if is_large_header(#header) then return FIELD.large, int(#body) end
  if #body > SMALL_BODY then return FIELD.header, header, FIELD.large, int(#body) end
  return FIELD.header, header, FIELD.input, body
end

local function priority_in(rest) return property_in(rest, PROPERTY.priority .. '=', '[|&]' .. PATTERN.priority .. '=(%d+)') end

-- append_job makes a message of the job ready, in the lane of its priority. It returns the number, and the record's field ref.
function append_job(c, job, rest, body)
  if not job.priority then return append_plain(c, the_time, 's:' .. job.id, '', rest, body), '' end
  use_lane(c, job.priority)
  local message = put(c, job.priority, header_of('s:' .. job.id, #body, '', '', the_time_text, 'S', rest), body)
  c.ready = c.ready + 1
  wake(c)
  return message, ref_of(job.priority, message .. '-0')
end

-- requeue_job gives a job that has no message a ready one, and returns its number.
function requeue_job(c, job, rest, body)
  local message, ref = append_job(c, job, rest, body)
  move_job(c, job, 'active', FIELD.message, message, FIELD.ref, ref)
  return message
end

-- debounced_by is the field debounced: when the job's message came, and the random part of its uid.
local function debounced_by(rest) return the_time_text .. ' ' .. sub(uid_in(rest), 1, 8) end

-- debounce_job replaces the message of a scheduled job. The job waits no longer than max_wait, or than its first period if that is more.
local function debounce_job(c, job, due, rest, body)
  local created, was_due = unpack(read_fields(job, FIELD.created, FIELD.due))
  due = math.min(due, math.max(tonumber(created) + job_settings(c).max_wait, tonumber(was_due)))
  if call('HEXISTS', c.P .. 'schm', job.message) == 1 then take_scheduled(c, job.message) end
  local priority = priority_in(rest)
  if priority then
    write_job(job, FIELD.priority, priority)
  elseif job.priority then
    rest = string.gsub(rest, '([|&])(parley%.uid=)', '%1' .. PROPERTY.priority .. '=' .. job.priority .. '&%2', 1)
  end
  local message = append_scheduled(c, due, 's:' .. job.id, '', marked(rest, job.uid), body)
  delete_fields(job, FIELD.header, FIELD.input, FIELD.large)
  job.large = false
  update_job(c, job, FIELD.message, message, FIELD.due, int(due), FIELD.input_due, int(due), FIELD.debounced, debounced_by(rest), input_fields(c, rest, body))
  return message
end

-- can_debounce reports whether a start may replace the job's message. After lost writes, an overdue one may have committed in a database.
local function can_debounce(c, job)
  if job.state ~= 'scheduled' or job.cancel then return false end
  local is_overdue = tonumber(read_field(job, FIELD.due)) <= the_time
  return not (is_overdue and call('HEXISTS', c.P .. 'meta', JOB_META.inbox) == 1)
end

-- start_job stores a message that mark_repeated_jobs has let pass, and returns its sequence number. due is false for now.
function start_job(c, now, due, rest, body)
  local number = int(c.seq + 1)
  local random = uid_in(rest)
  if not random then
    rest = pin_uid(rest, c.name, number, the_time_text)
    random = uid_in(rest)
  end
  local id, debounce, owner = id_in(rest) or random, start_options(rest)
  local latest = job_with_id(c, id)
  local current = unfinished(latest)
  if debounce or current then due = now + (debounce or 0) end
  local waiting = current and (current.next and job_numbered(c, current.next) or can_debounce(c, current) and current)
  if waiting then return debounce_job(c, waiting, due, rest, body) end

  batch_job_writes(c)
  local job, uid = new_job(c, number), number .. '-' .. sub(random, 1, 8)
  job.id, job.priority = id, priority_in(rest)
  local message, ref
  if due then
    message, ref = append_scheduled(c, due, 's:' .. id, '', marked(rest, uid), body), ''
  else
    message, ref = append_job(c, job, marked(rest, uid), body)
  end
  local state = due and 'scheduled' or 'active'
  local trace = property_in(rest, 'traceparent=', '[|&]traceparent=%x%x%-(%x+)%-') or ''
  move_job(c, job, state, FIELD.id, id, FIELD.uid, uid, FIELD.message, message, FIELD.created, the_time_text, FIELD.trace, trace, input_fields(c, rest, body))
  if job.priority then write_job(job, FIELD.priority, job.priority, FIELD.ref, ref) end
  -- The job before may have been cancelled without a commit. Only this one's receipt can then keep a repeat of that cancel from ending it.
  local earlier_cancel = latest and latest.cancel and read_field(latest, FIELD.cancelled_by)
  if earlier_cancel then write_job(job, FIELD.cancelled_by, earlier_cancel) end
  if owner ~= '' then update_job(c, job, FIELD.owner, owner) end
  if due then update_job(c, job, FIELD.due, int(due), FIELD.input_due, int(due)) end
  if debounce then write_job(job, FIELD.debounced, debounced_by(rest)) end
  if current then
    update_job(c, job, FIELD.after, current.number)
    update_job(c, current, FIELD.next, number)
  else
    make_current(c, job)
    if c.jobs.has_early == nil then c.jobs.has_early = call('EXISTS', c.P .. JOB_KEY.early) == 1 end
    if c.jobs.has_early then release_early_signals(c, id) end
  end
  return message
end

-- promote_job makes the scheduled message with that number ready, unless its job follows one that is unfinished.
function promote_job(c, now, number)
  local stored = call('HGET', c.P .. 'schm', number)
  local job = stored and job_in(c, string.match(stored, '^[^\n]*\n[^\n]*\n[^\n]*'))
  if job and job.state == 'waiting' then return lazy.wake_workflow(c, job) end
  if job and job.after then return call('ZADD', c.P .. 'sch', int(now + RECHECK), number) end
  local owner, ttl, rest, body = take_scheduled(c, number)
  if job then requeue_job(c, job, rest, body) elseif owner then append_plain(c, now, owner, ttl, rest, body) end
end
