-- usage: estimate the memory of a queue from its counters and a few samples. It writes nothing, and reads no more of a long queue than of a short one.
-- isCountedByUsage in internal/inspect lists the keys that it covers; key_sizes measures all others.
-- lib: names base jobhash flow
-- KEYS 1: meta of the queue; its sub-queues are counted too.
-- ARGV 1: now in ms, unused  2: the bytes of a job's record, without its result, input and journal.
-- RETURNS the bytes of the backlog, of waiting workflows, of history, of dead letters and of logs. Or an empty list.
local SAMPLES = 16
local MESSAGE_BYTES, SCHEDULED_BYTES = 100, 300 -- what Redis needs for one, beyond the body and the sender's properties
local ARCHIVE_INDEX_BYTES = 550 -- for each conversation
local record_bytes = tonumber(ARGV[2])
local c = open(sub(KEYS[1], 1, -5))
if not c then return {} end
local P = c.P

-- sampled estimates the sum of size over a sorted set, from evenly spaced members.
local function sampled(key, size)
  local count = call('ZCARD', key)
  local wanted, taken, sum = math.min(count, SAMPLES), 0, 0
  while taken < wanted and (taken == 0 or not exhausted()) do
    local rank = int(floor((taken + 0.5) * count / wanted))
    sum, taken = sum + size(call('ZRANGE', key, rank, rank)[1]), taken + 1
  end
  return taken > 0 and sum / taken * count or 0
end

-- stream_bytes takes the newest entry as typical.
local function stream_bytes(key)
  local newest = not exhausted() and call('XREVRANGE', key, '+', '-', 'COUNT', '1')[1]
  local bytes = newest and #table.concat(newest[2]) or MESSAGE_BYTES
  charge(1, bytes)
  return bytes * call('XLEN', key)
end

local function scheduled_bytes(number)
  local bytes = #(call('HGET', P .. 'schm', number) or '')
  charge(1, bytes)
  return SCHEDULED_BYTES + bytes
end

local function job_bytes(number)
  local job = record_of(P, number)
  local flow, mail, output, copied, input = unpack(read_fields(job, FIELD.flow, FIELD.mail, FIELD.output, FIELD.copied, FIELD.input))
  job.flow = flow
  charge(1, #(input or ''))
  return record_bytes + (flow and flow_of(job).bytes or 0) + (mail or 0) + (output or 0) + (copied or #(input or ''))
end

local function message_bytes(queue)
  return queue and queue.bytes + MESSAGE_BYTES * (queue.ready + queue.locked + queue.retrying + (queue.deferred or 0)) or 0
end

local function index(name) return P .. JOB_KEY.index .. name end

local finished_bytes, input_bytes, early_bytes = unpack(call('HMGET', KEYS[1], JOB_META.finished_bytes, JOB_META.input_bytes, JOB_META.early_bytes))
local backlog = message_bytes(c) + (early_bytes or 0) + sampled(index(JOB_INDEX.active), job_bytes)
local workflows = sampled(index(JOB_INDEX.waiting), function(number) return SCHEDULED_BYTES + job_bytes(number) end)
if c.jobs then -- its other scheduled messages are those of waiting workflows
  backlog = backlog + sampled(index(JOB_INDEX.scheduled), function(number)
    return job_bytes(number) + scheduled_bytes(read_field(record_of(P, number), FIELD.message) or '')
  end)
else
  backlog = backlog + sampled(P .. 'sch', scheduled_bytes)
end
local history = (finished_bytes or 0) + (input_bytes or 0) + record_bytes * call('LLEN', P .. JOB_KEY.finished) + stream_bytes(P .. 'archive')
history = history + ARCHIVE_INDEX_BYTES * call('ZCARD', P .. 'archive:order')
local dead = message_bytes(open(P .. 'd:')) + message_bytes(open(P .. 't:')) + (c.jobs and record_bytes * call('ZCARD', P .. 'd:ix') or 0)
local logs = stream_bytes(P .. 'events') + stream_bytes(P .. 'trail')
return {int(floor(backlog)), int(floor(workflows)), int(history), int(dead), int(logs)}
