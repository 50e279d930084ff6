-- job_drop: ask the host of a workflow to drop calls that have not completed, and to move it to the deployed version. The host checks the
-- request against the journal, so a repeated one has no effect.
-- lib: names base entry lock stored scheduled foreign waits notify park giveback dialog transmit reach gate fairindex
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: the job's uid  3: the request.
-- RETURNS OK, or ENDED.
clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if c and is_fenced(c) then return fence_error(c) end
local job = c and c.jobs and unfinished(job_with_uid(c, ARGV[2]))
if not (job and job.flow) then return 'ENDED' end
if job.state == 'dead' then
  prepend_mail(job, 'drop', '', '', ARGV[3]) -- a delivery reads only the start of a long mail
else
  add_mail(c, job, 'drop', '', '', ARGV[3])
end
flush()
return 'OK'
