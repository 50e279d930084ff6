-- usage: estimate the memory of a queue from its counters and a few samples. It writes nothing, and reads no more of a long queue than of a short one.
-- isCountedByUsage in internal/inspect lists the keys that it covers; key_sizes measures all others.
-- lib: names base size jobhash flow outgrown
-- KEYS 1: meta of the queue; its sub-queues are counted too.
-- ARGV 1: now in ms, '' for the server's  2: the bytes of a job's record, without its result, input and journal.
--   3: the pass, from 0. Each samples other elements, and only the first reads the archive and the logs.
-- RETURNS the bytes of the backlog, of waiting workflows, of finished jobs, of the archive, of dead letters and of logs; stopped, tried, closed or '' (lazy/outgrown.lua); how many
--   passes to average; then for each template's plugin that has sent some of the samples: its name, its bytes and their number. Or an empty list.
local SAMPLE_BITS, SAMPLES = 7, 128
-- A sample of few elements misses large ones among many small ones. A sample of many bytes finds whoever has a notable part of the bytes.
local SAMPLED_BYTES, MOST_READ_BYTES = 8388608, 67108864 -- by all passes: of one kind of element, and in total
local MOST_PASSES, PASSES_IF_SMALL = SAMPLES, 8
local NODE_BYTES = 4096 -- stream-node-max-bytes, by default
local ENTRY_BYTES, PENDING_BYTES, SCHEDULED_BYTES, SIGNAL_BYTES = 40, 120, 300, 100 -- what Redis needs for one, beyond its header and body
local SIGNAL_INDEX_BYTES = 400 -- key_sizes counts these, but cannot tell the sender
local UNFINISHED_SHARE = 0.5 -- of a finished job's record, which has more fields
local ID_BYTES = 110 -- in the set of duplicate detection
local ARCHIVE_INDEX_BYTES = 550 -- for each conversation
local record_bytes, pass = tonumber(ARGV[2]), tonumber(ARGV[3])
clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c then return {} end
local P, senders, passes, read_bytes = c.P, {}, 1, 0

local function sender_in(header) return string.match(header or '', '[|&]parley%.plugin=([^&|\n]+)') end

-- sender_of_id relies on the prefix that a template's plugin gets for its ids in other queues.
local function sender_of_id(id) return string.match(id or '', '^([^:]+):') end

-- spread_out reverses the bits of a number below SAMPLES. A sample in that order covers the whole range, however soon its budget ends.
local function spread_out(number)
  local reversed = 0
  for _ = 1, SAMPLE_BITS do reversed, number = 2 * reversed + number % 2, floor(number / 2) end
  return reversed
end

-- sampled estimates a sum over count elements from evenly spaced ones. measure gets a position between 0 and 1. It may also return the plugin that
-- has sent the element, and all the bytes that this has caused. Without most_passes, the elements are of similar sizes.
local function sampled(count, measure, most_passes)
  local wanted, taken, sum, sent, left_before = math.min(count, SAMPLES), 0, 0, {}, bytes_left
  local offset = ((spread_out(pass) + 0.5) / SAMPLES + 0.5) % 1
  for number = 0, SAMPLES - 1 do
    if taken == wanted or taken > 0 and exhausted() then break end
    local place = spread_out(number)
    if place < wanted then
      local bytes, plugin, caused = measure((place + offset) / wanted)
      if plugin then sent[#sent + 1] = {plugin = plugin, bytes = caused} end
      sum, taken = sum + bytes, taken + 1
    end
  end
  local bytes_read = math.max(left_before - bytes_left, 1)
  read_bytes = read_bytes + bytes_read
  if taken > 0 then passes = math.max(passes, math.min(count / taken, SAMPLED_BYTES / bytes_read, most_passes or 1)) end
  for _, sample in ipairs(sent) do
    local sender = senders[sample.plugin] or {samples = 0, bytes = 0}
    sender.samples, sender.bytes = sender.samples + 1, sender.bytes + sample.bytes / taken * count
    senders[sample.plugin] = sender
  end
  return taken > 0 and sum / taken * count or 0
end

local function sampled_members(key, measure, most_passes)
  local count = call('ZCARD', key)
  return sampled(count, function(position)
    local rank = int(floor(position * count))
    return measure(call('ZRANGE', key, rank, rank)[1])
  end, most_passes or MOST_PASSES)
end

-- sampled_entries passes the fields of a stream's entries to measure.
local function sampled_entries(key, measure, most_passes)
  local count = call('XLEN', key)
  if count == 0 then return 0 end
  local first = tonumber(string.match(call('XRANGE', key, '-', '+', 'COUNT', '1')[1][1], '^%d+'))
  local last = tonumber(string.match(call('XREVRANGE', key, '+', '-', 'COUNT', '1')[1][1], '^%d+'))
  return sampled(count, function(position)
    local from = fmt('%.0f', math.min(floor(first + position * (last - first + 1)), last))
    local entry = call('XRANGE', key, from, '+', 'COUNT', '1')[1] -- none if a foreign id is too large for a Lua number
    local texts = entry and entry[2] or {'', ''}
    charge(1, #texts[1] + #texts[2])
    return measure(texts)
  end, most_passes)
end

local function stream_bytes(key)
  return sampled_entries(key, function(texts) return ENTRY_BYTES + #table.concat(texts) end)
end

-- closed_nodes counts the nodes of a stream that take no more entries.
local function closed_nodes(key)
  local info = call('XLEN', key) > 1 and pcall_('XINFO', 'STREAM', key) or {}
  for i = 1, #info, 2 do
    if info[i] == 'radix-tree-keys' then return math.max(info[i + 1] - 1, 0) end
  end
  return 0
end

-- message_bytes takes the bodies from the exact counter, since a sample would miss a few large ones. That counts them uncompressed.
-- Redis frees a node only with its last entry. Nodes are over half full on average, so if the entries are smaller than that, the rest is deleted ones.
local function message_bytes(queue, per_message)
  if not queue then return 0 end
  local headers, stored, counted, node_bytes = 0, 1, 1, 0
  for lane in string.gmatch(lanes_of(queue), '[^,]+') do
    headers = headers + sampled_entries(queue.P .. 's:' .. lane, function(texts)
      local header, body = texts[1], texts[2]
      stored, counted = stored + #body, counted + size_of(header, body)
      return ENTRY_BYTES + #header, sender_in(header), per_message + ENTRY_BYTES + #header + #body
    end, queue.largest > 0 and MOST_PASSES or PASSES_IF_SMALL)
    node_bytes = node_bytes + NODE_BYTES * closed_nodes(queue.P .. 's:' .. lane)
  end
  local entries = headers + queue.bytes * stored / counted
  return (2 * entries < node_bytes and node_bytes or entries) + PENDING_BYTES * (queue.locked + queue.retrying + (queue.deferred or 0))
end

local per_job = c.jobs and UNFINISHED_SHARE * record_bytes or 0

local function scheduled_bytes(number)
  local stored = call('HGET', P .. 'schm', number) or ''
  charge(1, #stored)
  return SCHEDULED_BYTES + #stored, sender_in(string.match(stored, '^[^\n]*\n[^\n]*\n([^\n]*)')), per_job + SCHEDULED_BYTES + #stored
end

-- signal_bytes leaves out the body, which has a counter.
local function signal_bytes(number)
  local stored = call('HGET', P .. JOB_KEY.early, number) or ''
  local header = string.match(stored, '^[^\n]*\n[^\n]*\n([^\n]*)') or ''
  charge(1, #stored)
  return SIGNAL_BYTES + #header, sender_in(header), SIGNAL_INDEX_BYTES + SIGNAL_BYTES + #stored
end

local function job_bytes(number)
  local job = record_of(P, number)
  local flow, mail, output, copied, input, progress, errors, header = unpack(read_fields(job, FIELD.flow, FIELD.mail, FIELD.output, FIELD.copied, FIELD.input,
    FIELD.progress, FIELD.errors, FIELD.header))
  local texts = #(progress or '') + #(errors or '') + #(header or '')
  job.flow = flow
  charge(1, #(input or '') + texts)
  return UNFINISHED_SHARE * record_bytes + texts + (flow and flow_of(job).bytes or 0) + (mail or 0) + (output or 0) + (copied or #(input or '')), sender_in(header)
end

local function record_only(number) return (job_bytes(number)) end -- its message names the sender

local function index(name) return P .. JOB_KEY.index .. name end

-- part gives each figure a budget of its own, so that large messages of one leave samples for the next.
local function part(bytes)
  entries_left, bytes_left = BUDGET_ENTRIES, BUDGET_BYTES
  return bytes
end

local finished_bytes, input_bytes, early_bytes = unpack(call('HMGET', KEYS[1], JOB_META.finished_bytes, JOB_META.input_bytes, JOB_META.early_bytes))
local backlog = part(message_bytes(c, per_job)) + (early_bytes or 0) + sampled_members(P .. JOB_KEY.early_all, signal_bytes)
backlog = backlog + part(sampled_members(index(JOB_INDEX.active), record_only))
if c.jobs then -- its other scheduled messages are those of waiting workflows
  backlog = backlog + part(sampled_members(index(JOB_INDEX.scheduled), function(number)
    local bytes, sender, caused = scheduled_bytes(read_field(record_of(P, number), FIELD.message) or '')
    return job_bytes(number) + bytes, sender, caused
  end))
else
  backlog = backlog + part(sampled_members(P .. 'sch', scheduled_bytes))
end
local workflows = part(sampled_members(index(JOB_INDEX.waiting), function(number)
  local bytes, sender = job_bytes(number)
  return SCHEDULED_BYTES + bytes, sender, SCHEDULED_BYTES + bytes
end))
sampled_members(P .. 'dd', function(id) return 0, sender_of_id(id), ID_BYTES + #id end, 1) -- key_sizes counts these too
local finished = (finished_bytes or 0) + (input_bytes or 0) + record_bytes * call('LLEN', P .. JOB_KEY.finished)
local dead = part(message_bytes(open(P .. 'd:'), per_job) + message_bytes(open(P .. 't:'), 0))
local dead_jobs = c.jobs and call('ZCARD', P .. 'd:ix') or 0
if dead_jobs > 0 then
  local failed = call('ZCARD', index(JOB_INDEX.failed))
  dead = dead + dead_jobs * math.max(record_bytes, part(sampled_members(index(JOB_INDEX.failed), record_only)) / math.max(failed, 1))
end
local archive = pass > 0 and 0 or stream_bytes(P .. 'archive') + ARCHIVE_INDEX_BYTES * call('ZCARD', P .. 'archive:order')
local logs = pass > 0 and 0 or stream_bytes(P .. 'events') + stream_bytes(P .. 'trail')

local mark = is_stopped_for_memory(c) and 'stopped' or is_outgrown(c) and (parse_outgrown(c.outgrown).pause > 0 and 'tried' or 'closed') or ''
local reply = {int(floor(backlog)), int(floor(workflows)), int(finished), int(floor(archive)), int(floor(dead)), int(floor(logs)), mark,
  int(math.ceil(math.min(passes, MOST_READ_BYTES / math.max(read_bytes, 1))))}
for plugin, sender in pairs(senders) do
  reply[#reply + 1], reply[#reply + 2], reply[#reply + 3] = plugin, int(floor(sender.bytes)), int(sender.samples)
end
return reply
