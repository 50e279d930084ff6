-- job_forget: delete a finished job with its journal and output. The call is idempotent.
-- lib: names base entry lock stored scheduled foreign waits notify park giveback dialog transmit reach gate fairindex jobrecord
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: the job's uid  3: its entry in jobs:finished  4: who asked  5: the highest index of that entry.
-- RETURNS OK, also if the job is gone; or CHANGED if it is unfinished, or its entry is not there.
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if c and is_fenced(c) then return fence_error(c) end
local job = c and c.jobs and job_with_uid(c, ARGV[2])
if not job then return {'OK'} end
local _, number = parse_finished(ARGV[3])
if unfinished(job) or number ~= job.number or not unlist_finished(c, ARGV[3], tonumber(ARGV[5] or '')) then return {'CHANGED'} end
call('ZREM', c.P .. JOB_KEY.index .. job.state, job.number)
call('UNLINK', journal_key(job))
delete_records({job})
if call('HGET', c.P .. JOB_KEY.ids, job.id) == job.number then call('HDEL', c.P .. JOB_KEY.ids, job.id) end
event(c, now, 'job_forgotten', 'job_uid', job.uid, 'client', ARGV[4])
setdue(c, now) -- maintenance drops its entry in jobs:inputs
flush()
return {'OK'}
