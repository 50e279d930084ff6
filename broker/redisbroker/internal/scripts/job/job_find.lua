-- job_find: read the current jobs of some ids, without their results. It writes nothing.
-- lib: names base entry lock stored scheduled foreign waits notify park giveback dialog transmit reach gate fairindex jobview
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: 1 for only the status of a job that is neither retrying nor failed, else 0
--   3…: the ids.
-- RETURNS for as many ids as the budget allows, the job (job/jobview.lua) or an empty list.
clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
local reply = {}
for i = 3, #ARGV do
  local job = c and c.jobs and job_with_id(c, ARGV[i])
  local status = job and job_status(c, job)
  local is_brief = ARGV[2] == '1' and status ~= 'retrying' and status ~= 'failed'
  if not job then
    reply[#reply + 1] = {}
  else
    reply[#reply + 1] = is_brief and {'status', status} or describe_job(c, job, false)
  end
  charge(SINGLY, 0)
  if exhausted() then break end
end
return reply
