-- link: lazy
-- outputjoin: joining the chunks of a final job's output (job/joboutput.lua), since a field for each token takes many times the memory of its text.
-- The result is an ordinary output with fewer events. A joined event has the stamp of its last chunk, and out:joined
-- has the lengths of each event's chunks, as "0;4,5,3;", so that a position from before still finds its place.
-- lib: jobhash
local DELAY = 5000 -- ms after the job's end. Followers have finished by then; a later one gets a reset.
local EVENT_OVERHEAD = 64 -- as in job/joboutput.lua
local EVENTS_PER_ATTEMPT, LENGTH_BYTES = 3, 2 -- what an attempt usually has after the join; of one length in out:joined
local MOST_EVENTS, MOST_BYTES = 8192, 2097152 -- of an output that one call joins
local JOINED_BYTES = 32768 -- of one joined event

local function event_field(n) return FIELD.output_event .. int(n) end
local function parse_event(text) return string.match(text or '', '^(%x+) (%a+ %d+) (.*)$') end

-- plan_join is for a job that has ended with output. The field output becomes about the size after the join, since the job's entry in
-- jobs:finished cannot change later.
function plan_join(c, job)
  local count, attempts, joined = unpack(read_fields(job,
    FIELD.output_state .. OUTPUT.count, FIELD.output_state .. OUTPUT.attempt, FIELD.output_state .. OUTPUT.joined))
  local size, events = tonumber(job.output), tonumber(count or 0)
  local saved = (events - EVENTS_PER_ATTEMPT * (attempts or 0)) * EVENT_OVERHEAD - events * LENGTH_BYTES
  local is_worthwhile = saved > size / 8
  if joined or not is_worthwhile or events > MOST_EVENTS or size > MOST_BYTES then return end
  call('ZADD', c.P .. JOB_KEY.unjoined, int(the_time + DELAY), job.number)
  setdue(c, the_time + DELAY)
  job.output = int(size - saved)
  store_fields(job, FIELD.output, job.output)
end

-- runs_of groups consecutive chunks of an attempt. Any other event is a run of its own. It returns nothing if an event is damaged.
local function runs_of(events)
  local runs, run = {}, nil
  for _, text in ipairs(events) do
    local stamp, head, data = parse_event(text)
    if not stamp then return end
    local continues = run and run.head == head and sub(head, 1, 6) == 'chunk ' and run.bytes + #data <= JOINED_BYTES
    if not continues then
      run = {head = head, parts = {}, lengths = {}, bytes = 0}
      runs[#runs + 1] = run
    end
    run.parts[#run.parts + 1], run.lengths[#run.lengths + 1] = data, int(#data)
    run.stamp, run.bytes = stamp, run.bytes + #data
  end
  return runs
end

-- join_output is the maintenance task for one member of jobs:unjoined. The job may have been evicted since.
function join_output(c, number)
  call('ZREM', c.P .. JOB_KEY.unjoined, number)
  local job = record_of(c.P, number)
  local finished, size, count, joined = unpack(read_fields(job,
    FIELD.finished, FIELD.output, FIELD.output_state .. OUTPUT.count, FIELD.output_state .. OUTPUT.joined))
  count = tonumber(count or 0)
  if (finished or '') == '' or joined or count == 0 or count > MOST_EVENTS then return end
  charge(count, tonumber(size))
  local names = {}
  for n = 1, count do names[n] = event_field(n) end
  local runs = runs_of(read_many_fields(job, names))
  if not runs then return end
  delete_many_fields(job, names)
  local index = {}
  for n, run in ipairs(runs) do
    store_fields(job, event_field(n), run.stamp .. ' ' .. run.head .. ' ' .. table.concat(run.parts))
    index[n] = table.concat(run.lengths, ',') .. ';'
  end
  store_fields(job, FIELD.output_state .. OUTPUT.count, int(#runs), FIELD.output_state .. OUTPUT.joined, table.concat(index))
end

-- rest_of_run returns what follows the first chunks of a joined event, if they end with that stamp.
local function rest_of_run(previous_event, event, lengths, chunks, wanted_stamp)
  local last_stamp, head, data = parse_event(event)
  local stamp, at = parse_event(previous_event), 1
  if not (stamp and last_stamp) then return end
  for digits in string.gmatch(lengths, '%d+') do
    if chunks == 0 then break end
    local length = tonumber(digits)
    chunks = chunks - 1
    stamp, at = sub(redis.sha1hex(stamp .. head .. ' ' .. sub(data, at, at + length - 1)), 1, 12), at + length
  end
  return stamp == wanted_stamp and last_stamp .. ' ' .. head .. ' ' .. sub(data, at)
end

-- position_after_join translates a position from before the join. It returns how many of today's events the reader has whole, and the rest
-- of the next one if the reader has a part of it. It returns 0 for a position that this output never had.
function position_after_join(job, event_at, seen, stamp)
  local whole = 0
  for lengths in string.gmatch(read_field(job, FIELD.output_state .. OUTPUT.joined) or '', '([^;]+);') do
    local _, chunks = string.gsub(lengths, '%d+', '')
    if seen < chunks then
      if seen == 0 then break end
      local rest = rest_of_run(event_at(whole), event_at(whole + 1), lengths, seen, stamp)
      return rest and whole or 0, rest
    end
    whole, seen = whole + 1, seen - chunks
  end
  return parse_event(event_at(whole + seen)) == stamp and whole + seen or 0
end
