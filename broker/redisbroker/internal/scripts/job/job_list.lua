-- job_list: read a page of jobs, newest first, without their results. It writes nothing.
-- lib: names base entry lock stored scheduled foreign waits notify park giveback dialog transmit reach gate fairindex jobview
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: status, '' for any  3: only jobs with lower numbers, 0 for all  4: how many at most.
-- RETURNS the number to go on below, 0 at the end; each status with its count; then the jobs (job/jobview.lua). Or an empty list.
clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c or not c.jobs then return {} end
local status, below, most = ARGV[2], ARGV[3], tonumber(ARGV[4])
local OWN_INDEX = {JOB_INDEX.scheduled, JOB_INDEX.waiting, JOB_INDEX.completed, JOB_INDEX.failed, JOB_INDEX.cancelled}

local count = {queued = c.ready, running = c.locked, retrying = c.retrying}
local counts = {'queued', int(c.ready), 'running', int(c.locked), 'retrying', int(c.retrying)}
for _, name in ipairs(OWN_INDEX) do
  count[name] = call('ZCARD', c.P .. JOB_KEY.index .. name)
  counts[#counts + 1] = name
  counts[#counts + 1] = int(count[name])
end
local reply = {'0', counts}
if count[status] == 0 then return reply end

local look_at = shares_index(status) and math.max(most, PAGE_ENTRIES) or most
local numbers = job_numbers(c, status, below, look_at + 1)
load_records(c, numbers)
for i, number in ipairs(numbers) do
  if i > 1 and (i > look_at or #reply - 2 == most or exhausted()) then
    reply[1] = numbers[i - 1]
    break
  end
  local job = job_numbered(c, number)
  if job and (status == '' or job_status(c, job) == status) then reply[#reply + 1] = describe_job(c, job, false) end
end
return reply
