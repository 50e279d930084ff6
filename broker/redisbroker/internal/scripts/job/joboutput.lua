-- link: lazy
-- joboutput: the output of a job. It is part of the record, and is evicted with it. The fields o:1, o:2… are its events,
-- as "stamp type attempt data". A stamp is a hash of all events up to there, so a reader's position reveals lost writes. The field output
-- is their size, and the fields out:NAME describe the stream and its open attempt.
-- Settlements know nothing of output. How the open attempt ended follows from the record, until the next delivery stores that as an event.
-- lib: jobrecord signalquota
local EVENT_OVERHEAD = 64 -- bytes, which also bounds the number of events
local FIELDS = {
  OUTPUT.count, OUTPUT.stamp, OUTPUT.capped, OUTPUT.attempt, OUTPUT.writer, OUTPUT.delivery, OUTPUT.flow,
  OUTPUT.phase, OUTPUT.sequence, OUTPUT.digest, OUTPUT.tail, OUTPUT.truncated,
}

-- output_of returns the stream of a job. Fields that are not set are ''.
function output_of(job)
  local out, names = {job = job, added = {}, bytes = 0}, {}
  for i, name in ipairs(FIELDS) do names[i] = FIELD.output_state .. name end
  for i, value in ipairs(read_fields(job, unpack(names))) do out[FIELDS[i]] = value or '' end
  if out.count == '' then out.count, out.attempt = '0', '0' end
  return out
end

-- add_output changes only out, until store_output.
function add_output(out, kind, data)
  local text = kind .. ' ' .. out.attempt .. ' ' .. data
  out.count, out.stamp = int(out.count + 1), sub(redis.sha1hex(out.stamp .. text), 1, 12)
  out.added[#out.added + 1] = out.stamp .. ' ' .. text
  out.bytes = out.bytes + #data + EVENT_OVERHEAD
end

function store_output(c, out)
  local changes = {FIELD.output, int((out.job.output or 0) + out.bytes)}
  local function set(name, value) changes[#changes + 1], changes[#changes + 2] = name, value end
  for _, name in ipairs(FIELDS) do set(FIELD.output_state .. name, out[name]) end
  for i, text in ipairs(out.added) do set(FIELD.output_event .. int(out.count - #out.added + i), text) end
  write_job(out.job, unpack(changes))
  if #out.added == 0 then return end
  if has_quota(c) then count_signal(c, out.job, out.bytes) end
  if tonumber(call('HGET', c.P .. 'meta', JOB_META.watched_until) or 0) >= the_time then publish(c, 'j o' .. out.job.number .. ' ' .. c.P) end
end

function delivery_of(job) return job.message .. ' ' .. (job.attempts or '') end

-- A host seals its attempt before it commits. Only a database then knows whether it did.
local function is_in_doubt(out) return out.phase == 'sealed' and out.job.inbox end

local function has_committed(out)
  local job = out.job
  if job.flow then return job.flow ~= out.flow end
  return job.state == 'completed' and (out.delivery == delivery_of(job) or is_in_doubt(out))
end

-- close_attempt adds the last event of the open attempt, if it needs one.
function close_attempt(out)
  if out.phase == '' then return end
  if not has_committed(out) then
    add_output(out, 'discard', '')
  elseif out.truncated == '' and out.phase == 'unsealed' then
    add_output(out, 'truncated', 'lost')
  elseif out.truncated == '' and out.tail ~= '' then
    add_output(out, 'chunk', out.tail)
  end
  out.phase = ''
end

-- is_attempt_decided reports whether the open attempt has committed, or no longer can.
function is_attempt_decided(out, is_locked)
  if out.phase == '' then return false end
  if has_committed(out) or out.job.state ~= 'active' then return true end
  local is_running = is_locked and out.delivery == delivery_of(out.job)
  return not is_running and not is_in_doubt(out)
end

-- close_output comes before a delivery changes the record.
function close_output(c, job)
  local out = output_of(job)
  if not is_attempt_decided(out, false) then return end
  close_attempt(out)
  store_output(c, out)
end
