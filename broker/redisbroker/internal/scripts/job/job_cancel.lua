-- job_cancel: cancel a job, and the debounced job that waits behind it. The call is idempotent.
-- lib: names base history entry lock stored scheduled foreign waits notify park giveback dialog transmit reach gate fairindex jobcancel jobview
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: the job's uid  3: who asked  4: 1 to skip a workflow's undo steps.
-- RETURNS the job as it is afterwards (job/jobview.lua), or an empty list.
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if c and is_fenced(c) then return fence_error(c) end
local job = c and c.jobs and job_with_uid(c, ARGV[2])
if not job then return {} end
call('HDEL', c.P .. 'meta', '_') -- also on a full Redis
if unfinished(job) then
  notice_rewind(c)
  if not job.cancel then event(c, now, 'job_cancelled', 'message_id', job.id, 'client', ARGV[3]) end
  local follower = job.next and job_numbered(c, job.next)
  if follower then
    update_job(c, job, FIELD.took, follower.uid)
    cancel_job(c, follower)
  end
  cancel_job(c, job, ARGV[4] == '1')
end
local described = describe_job(c, job, false)
flush()
return described
