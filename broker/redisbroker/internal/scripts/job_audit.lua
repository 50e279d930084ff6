-- job_audit: compare a page of one index of jobs with their records and messages. Each call is atomic, so it works on a busy queue.
-- lib: names base entry lock stored scheduled foreign waits notify park giveback dialog transmit reach gate fairindex jobsettle
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: the index, such as active  3: only jobs with lower numbers, 0 for all  4: 1 to repair.
-- RETURNS the number to go on below, 0 at the end; then for each difference the rule, what it wants, what is there, and 1 if it was repaired.
clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c or not c.jobs then return {'0'} end
local index, below, repairs = ARGV[2], ARGV[3], ARGV[4] == '1'
local key, reply = c.P .. 'jobs:' .. index, {'0'}
if repairs then call('HDEL', c.P .. 'meta', '_') end

local function differs(rule, want, got, repair)
  if repair and repairs then repair() end
  for _, text in ipairs({rule, want, got, repair and repairs and '1' or '0'}) do reply[#reply + 1] = text end
end

local has_message = {
  scheduled = function(job) return call('HEXISTS', c.P .. 'schm', job.message) == 1 end,
  active = function(job) return read(c, ref_of_job(job)) end,
  dead = function(job) return call('ZCOUNT', c.P .. 'd:ix', job.message, job.message) > 0 end,
}
has_message.waiting = has_message.scheduled

local function check_unfinished(job, name)
  if not has_message[job.state](job) then
    return differs('an unfinished job has its message', name .. ' with message ' .. job.message, 'no such message', function() end_lost_job(c, job) end)
  end
  local current = job_with_id(c, job.id)
  if not current or current.number ~= (job.after or job.number) then
    differs('an id names its oldest unfinished job', name, current and 'job number ' .. current.number or 'no job')
  end
  local pages = job.flow and call('LLEN', journal_key(c, job))
  if pages and pages ~= flow_of(job).pages then
    differs('a workflow has its whole journal', name .. ' with ' .. int(flow_of(job).pages) .. ' pages', int(pages))
  end
  if job.cancel and owes_cancel(job) and not call('ZSCORE', c.P .. 'jobs:cancelling', job.number) then
    differs('maintenance knows each job that is being cancelled', name, 'not listed', function()
      call('ZADD', c.P .. 'jobs:cancelling', the_time_text, job.number)
      setdue(c, the_time)
    end)
  end
end

local function check(number)
  local job = job_numbered(c, number)
  if not job or (job.state == 'dead' and 'failed' or job.state) ~= index then
    local got = job and job.state or 'no record'
    return differs('a job is listed under its state', 'job number ' .. number .. ' ' .. index, got, function() call('ZREM', key, number) end)
  end
  if unfinished(job) then check_unfinished(job, 'job ' .. job.id) end
end

local numbers = call('ZRANGEBYSCORE', key, below == '0' and '-inf' or '(-' .. below, '+inf', 'LIMIT', '0', int(PAGE_ENTRIES))
for i, number in ipairs(numbers) do
  check(number)
  if i == PAGE_ENTRIES or exhausted() then
    reply[1] = number
    break
  end
end
local messages = ({scheduled = c.scheduled - call('ZCARD', c.P .. 'jobs:waiting'), active = c.ready + c.locked + c.retrying})[index]
if reply[1] == '0' and messages and call('ZCARD', key) < messages then
  differs('each message of a job queue has a job', int(messages) .. ' ' .. index, int(call('ZCARD', key)))
end
flush()
return reply
