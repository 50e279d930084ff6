-- job_append: append a chunk to the output of a running job. Only the holder of its lock can.
-- lib: names base entry lock stored scheduled foreign waits notify park giveback dialog transmit reach gate fairindex joboutput
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: the reader or lock token  3: the job's id, '' of a token  4: a name for the attempt, '' of a token
--   5: the number of this call in the attempt, from 1  6: the step's name  7: the chunk  8: 1 if the attempt is about to commit
--   9: 1 if it has failed  10: 1 to fail on a full Redis, so that the caller can make room first.
-- RETURNS OK, LOST when the holder does not have the job, TRUNCATED when the chunk was dropped, or REUSED when another chunk had the number.
local OUTPUT_BYTES = 4194304 -- MaxJobOutput in package broker
local STORED_BYTES = 10 * OUTPUT_BYTES -- with discarded attempts, which stay because readers have positions in them
clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
local holder, id, sequence, step, chunk = ARGV[2], ARGV[3], tonumber(ARGV[5]), ARGV[6], ARGV[7]
local job = c and c.jobs and held_job(c, holder, id)
if not job then return {'LOST'} end
local out, digest = output_of(job), redis.sha1hex(chunk)
local writer = ARGV[4] ~= '' and ARGV[4] or holder

local function answer() return {out.truncated ~= '' and 'TRUNCATED' or 'OK'} end

-- A worker keeps its lock if Redis loses the end of its step, and then runs the step again.
local is_first_of_worker_step = id == '' and step ~= '' and sequence == 1
if is_first_of_worker_step and out.writer == writer and (read_field(job, FIELD.output_state .. OUTPUT.first) or digest) ~= digest then out.writer = '' end

if out.writer == writer and sequence <= tonumber(out.sequence) then
  return sequence == tonumber(out.sequence) and digest ~= out.digest and {'REUSED'} or answer()
end
if out.writer == writer and out.phase == '' then return {'LOST'} end

-- An attempt that an older host began has no note, and counts as kept.
local size, discarded_field = tonumber(job.output or 0), FIELD.output_state .. OUTPUT.discarded
local noted_attempt, size_at_start, discarded = string.match(read_field(job, discarded_field) or '', '^(%d+) (%d+) (%d+)$')
discarded = tonumber(discarded or 0)
if out.writer ~= writer then
  close_attempt(out)
  local last_event = out.added[#out.added] or read_field(job, FIELD.output_event .. out.count) or ''
  if noted_attempt == out.attempt and find(last_event, '^%x+ discard ') then
    discarded = discarded + math.max(size + out.bytes - size_at_start, 0)
    if size < STORED_BYTES then out.capped = '' end
  end
  if out.capped ~= '' then return {'TRUNCATED'} end
end

-- A full Redis rejects only a script's first write. It gets no chunks, but readers must learn that.
if ARGV[10] == '1' and chunk ~= '' then store_fields(job, FIELD.output_state .. OUTPUT.count, out.count) end
local is_redis_full = not try_store_field(job, FIELD.output_state .. OUTPUT.count, out.count)
if is_redis_full then call('HDEL', KEYS[1], '_') end

local function open_attempt()
  store_fields(job, discarded_field, int(out.attempt + 1) .. ' ' .. int(size + out.bytes) .. ' ' .. int(discarded))
  out.attempt, out.writer, out.delivery, out.flow = int(out.attempt + 1), writer, delivery_of(job), job.flow or ''
  local will_be_sealed = id ~= '' or step ~= '' -- by a host, also for a worker's step
  out.phase, out.sequence, out.tail, out.truncated = will_be_sealed and 'unsealed' or 'token', '0', '', ''
  add_output(out, 'attempt', step)
end

local function reason_to_truncate()
  if chunk ~= '' and size + #chunk > math.min(discarded + OUTPUT_BYTES, STORED_BYTES) then return 'limit' end
  if sequence > out.sequence + 1 then return 'lost' end
  if chunk == '' then return end
  if is_redis_full then return 'memory' end
  -- Messages are left out, or a backlog at max_size would silence the jobs that drain it.
  if has_quota(c) and signal_bytes(c) + #chunk > c.maxsize then return 'quota' end
end

-- unfinished_bytes is the length of a UTF-8 character that text ends in the middle of.
local function unfinished_bytes(text)
  for length = 1, math.min(3, #text) do
    local first = byte(text, #text - length + 1)
    local needed = first >= 240 and 4 or first >= 224 and 3 or first >= 192 and 2 or first < 128 and 1
    if needed then return needed > length and length or 0 end
  end
  return 0
end

local function append()
  out.truncated = reason_to_truncate() or ''
  if out.truncated == 'limit' then out.capped = '1' end
  if out.truncated ~= '' then return add_output(out, 'truncated', out.truncated) end
  local text = out.tail .. chunk
  local complete = #text - unfinished_bytes(text)
  out.tail = sub(text, complete + 1)
  if complete > 0 then add_output(out, 'chunk', sub(text, 1, complete)) end
end

if out.writer ~= writer then open_attempt() end
if is_first_of_worker_step then store_fields(job, FIELD.output_state .. OUTPUT.first, digest) end
if out.truncated == '' then append() end
out.sequence, out.digest = ARGV[5], digest
if ARGV[8] == '1' then out.phase = 'sealed' end
if ARGV[9] == '1' then close_attempt(out) end
store_output(c, out)
return answer()
