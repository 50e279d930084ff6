-- link: lazy
-- jobinput: the input that a job keeps. The record's field header has the type and properties of its first message, and input has the body.
-- A start copies small ones, which max_finished bounds. A large one is copied only when its message goes, so that a backlog does not take
-- twice the memory: large is the size of its body, and copied that of the copy. jobs:inputs lists the copies of finished jobs as
-- "number size", oldest first, and meta.inputbytes is their sum. A queue with the gate letter n keeps nothing.
-- lib: jobhash
local KEPT_BYTES = 67108864 -- MaxKeptInputBytes in package broker
local MEMORY_CHECK = 5000 -- ms

local function message_of(c, job)
  if job.state == 'scheduled' then
    local stored = call('HGET', c.P .. 'schm', job.message) or ''
    local _, last, header = find(stored, '^[^\n]*\n[^\n]*\n[^|]*([^\n]*)\n')
    charge(1, #stored)
    return header, last and sub(stored, last + 1)
  end
  local header, body
  if job.state == 'active' then
    header, body = read(c, ref_of_job(job))
  elseif job.state == 'dead' then
    local id = call('ZRANGEBYSCORE', c.P .. 'd:ix', job.message, job.message, 'LIMIT', '0', '1')[1]
    if id then header, body = read(open(c.P .. 'd:'), id) end
  end
  local parts = fields(header or '')
  return parts[9] and '|' .. parts[8] .. '|' .. parts[9], body
end

-- first_message_of returns nothing once a workflow has gone on to its later messages, which are empty.
local function first_message_of(c, job)
  local header, body = message_of(c, job)
  if header and (not job.flow or #body == tonumber(job.large or '')) then return header, body end
end

-- kept_input returns the header and the body. Either may be missing.
function kept_input(c, job)
  if find(c.gate, 'n', 1, true) then return end
  local header, body, due, due_then = unpack(read_fields(job, FIELD.header, FIELD.input, FIELD.due, FIELD.input_due))
  charge(1, #(header or '') + #(body or ''))
  local is_outdated = due_then and due ~= due_then -- an older release has debounced the job
  if is_outdated then return first_message_of(c, job) end
  if body then return header, body end
  local first_header, first_body = first_message_of(c, job)
  return header or first_header, first_body
end

-- copy_large_input is for a job whose message is about to go. It returns the size of the copy, if there is one.
function copy_large_input(c, job)
  local copied = read_field(job, FIELD.copied)
  if copied or find(c.gate, 'n', 1, true) then return copied end
  local header, body = first_message_of(c, job)
  if not header then return end
  copied = int(#header + #body)
  store_fields(job, FIELD.header, header, FIELD.input, body, FIELD.copied, copied)
  return copied
end

-- list_large_input is for a job that is about to end.
function list_large_input(c, job)
  local copied = copy_large_input(c, job)
  if not copied then return end
  call('RPUSH', c.P .. JOB_KEY.inputs, job.number .. ' ' .. copied)
  call('HINCRBY', c.P .. 'meta', JOB_META.input_bytes, copied)
  setdue(c, the_time + MEMORY_CHECK)
end

-- drop_inputs deletes the oldest copies until they fit in room, and forgets those of evicted jobs. It reports whether it stopped after most.
-- It spares the jobs that finished at or after the time spared_from, if that is given.
function drop_inputs(c, bytes, room, most, spared_from)
  for _ = 1, most do
    local number, size = string.match(call('LINDEX', c.P .. JOB_KEY.inputs, '0') or '', '^(%d+) (%d+)$')
    if not number then return false end
    local record = record_of(c.P, number)
    if has_record(record) then
      if bytes <= math.min(room, KEPT_BYTES) then return false end
      if spared_from and tonumber(read_field(record, FIELD.finished) or 0) >= spared_from then return false end
      call('HINCRBY', c.P .. 'meta', JOB_META.evicted .. 'input_only', '1')
    end
    local header_bytes = size - (read_field(record, FIELD.large) or size)
    delete_fields(record, FIELD.input, is_large_header(header_bytes) and FIELD.header or FIELD.input) -- a small one stays, for searches
    call('LPOP', c.P .. JOB_KEY.inputs)
    bytes = call('HINCRBY', c.P .. 'meta', JOB_META.input_bytes, '-' .. size)
  end
  return true
end

-- yield_inputs drops the copies if Redis is full, so that draining a backlog makes room for sends. It returns when to check again.
function yield_inputs(c, is_full)
  local has_more = is_full and drop_inputs(c, tonumber(call('HGET', c.P .. 'meta', JOB_META.input_bytes) or 0), 0, PAGE_ENTRIES)
  if has_more then return the_time end
  -- Every receive comes here. A time that moved with each would be a write, and an idle queue would never hold still for the audit.
  local is_planned = c.nextdue > the_time and c.nextdue <= the_time + MEMORY_CHECK
  return is_planned and c.nextdue or the_time + MEMORY_CHECK
end
