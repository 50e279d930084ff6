-- job_pin: move a workflow to another version, on which the caller has replayed its journal. If it has gone on since, or may be doing so, its next
-- delivery tries the move instead. The call is idempotent.
-- lib: names base entry lock stored scheduled foreign waits notify park giveback dialog transmit reach gate fairindex jobview
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: the job's uid  3: the position of the journal that was replayed  4: the version's digest.
-- RETURNS MOVED, LATER, or ENDED.
clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if c and is_fenced(c) then return fence_error(c) end
local job = c and c.jobs and unfinished(job_with_uid(c, ARGV[2]))
if not (job and job.flow) then return 'ENDED' end
local position, digest = ARGV[3], ARGV[4]
if job.digest == digest then return 'MOVED' end
local unchanged = flow_of(job).position == position and not job.inbox and job_status(c, job) ~= 'running'
if unchanged then
  pin_version(c, job, digest)
else
  write_job(job, FIELD.upgrade, '1')
  wake_workflow(c, job)
end
flush()
return unchanged and 'MOVED' or 'LATER'
