-- job_audit: compare a page of one index of jobs with their records, messages, timers and journals. Each call is atomic, so it works on a busy queue.
-- lib: names base entry lock stored scheduled foreign waits notify park giveback dialog transmit reach gate fairindex jobsettle
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: the index, such as active, or early for early signals
--   3: only jobs with lower numbers, 0 for all  4: 1 to repair.
-- RETURNS the number to go on below, 0 at the end; then for each difference the rule, what it wants, what is there, and 1 if it was repaired.
--   Among them stand the children that can go on: uid|id, queue and id of the parent, and the word child.
clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c or not c.jobs then return {'0'} end
local index, below, repairs = ARGV[2], ARGV[3], ARGV[4] == '1'
local key, reply = c.P .. JOB_KEY.index .. index, {'0'}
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

local TIMER_RULE = 'a waiting workflow has its timer'

-- check_timer finds a workflow that would wake later than its record says. Waking early is harmless, so that is the repair too.
local function check_timer(job, name)
  local flow, timer = flow_of(job), tonumber(call('ZSCORE', c.P .. 'sch', job.message) or '')
  local has_news = flow.outcome or (job.mail or '0') ~= '0'
  local due = has_news and the_time or flow.wake and math.max(flow.wake, the_time)
  if timer and (not due or timer <= due) then return end
  local want = name .. (not due and ' with a timer' or due == the_time and ' due now' or ' due in ' .. int(due - the_time) .. ' ms')
  differs(TIMER_RULE, want, timer and 'due in ' .. int(timer - the_time) .. ' ms' or 'no timer', function() wake_workflow(c, job) end)
end

local function check_completed(job, name)
  local is_open = job.flow and flow_of(job).outcome ~= 'completed' or not job.flow and call('EXISTS', journal_key(job)) == 1
  if not is_open then return end
  differs('a completed workflow has run to its end', name .. ' with a closed journal',
    'an open one, which no repair can mend: see its steps with job show, and finish or undo its work by hand')
end

local function check_unfinished(job, name)
  if job.state == 'waiting' and not has_message.waiting(job) then
    return differs(TIMER_RULE, name .. ' with message ' .. job.message, 'no such message', function() revive_workflow(c, job) end)
  end
  if not has_message[job.state](job) then
    return differs('an unfinished job has its message', name .. ' with message ' .. job.message, 'no such message', function() end_lost_job(c, job) end)
  end
  local current = job_with_id(c, job.id)
  if not current or current.number ~= (job.after or job.number) then
    differs('an id names its oldest unfinished job', name, current and 'job number ' .. current.number or 'no job')
  end
  local pages = job.flow and call('LLEN', journal_key(job))
  if pages and pages ~= flow_of(job).pages then
    differs('a workflow has its whole journal', name .. ' with ' .. int(flow_of(job).pages) .. ' pages',
      int(pages) .. ', which no repair can mend: cancel it with --force')
  end
  if job.state == 'waiting' then check_timer(job, name) end
  if job.parent and not is_ending(job) and not is_behind_database(job) then
    local queue, parent = string.match(job.parent, ',([^,]*),(.*)$')
    for _, text in ipairs({job.uid .. '|' .. job.id, queue, parent, 'child'}) do reply[#reply + 1] = text end
  end
  if job.cancel and owes_cancel(job) and not call('ZSCORE', c.P .. JOB_KEY.cancelling, job.number) then
    differs('maintenance knows each job that is being cancelled', name, 'not listed', function()
      call('ZADD', c.P .. JOB_KEY.cancelling, the_time_text, job.number)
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
  if job.state == 'completed' then check_completed(job, 'job ' .. job.id) end
end

-- check_early_signals goes up the numbers. It can compare the counters only if one call has read all signals.
local function check_early_signals()
  local bytes = 0
  for i, number in ipairs(call('ZRANGEBYSCORE', c.P .. JOB_KEY.early_all, '(' .. below, '+inf', 'LIMIT', '0', int(PAGE_ENTRIES))) do
    local m, name = early_signal(c, number), 'signal number ' .. number
    if not m then
      differs('an early signal has its record', name, 'no record', function() remove_early_signal(c, number) end)
    elseif not is_early_signal_indexed(c, number, m) then
      differs('an early signal is listed for its job and its expiry', name, 'not listed', function() index_early_signal(c, number, m) end)
    end
    bytes = bytes + (m and signal_size(m) or 0)
    if i == PAGE_ENTRIES or exhausted() then return number end
  end
  local counted = call('HGET', c.P .. 'meta', JOB_META.early_bytes) or '0'
  if below == '0' and counted ~= int(bytes) then
    differs('the bytes of early signals are counted', int(bytes), counted, function() call('HSET', c.P .. 'meta', JOB_META.early_bytes, int(bytes)) end)
  end
  return '0'
end

if index == JOB_KEY.early then
  reply[1] = check_early_signals()
  flush()
  return reply
end

local numbers = call('ZRANGEBYSCORE', key, below == '0' and '-inf' or '(-' .. below, '+inf', 'LIMIT', '0', int(PAGE_ENTRIES))
for i, number in ipairs(numbers) do
  check(number)
  if i == PAGE_ENTRIES or exhausted() then
    reply[1] = number
    break
  end
end
local messages = ({scheduled = c.scheduled - call('ZCARD', c.P .. JOB_KEY.index .. JOB_INDEX.waiting), active = c.ready + c.locked + c.retrying})[index]
if reply[1] == '0' and messages and call('ZCARD', key) < messages then
  differs('each message of a job queue has a job', int(messages) .. ' ' .. index, int(call('ZCARD', key)))
end
flush()
return reply
