-- job_supply: resubmit the dead letter of a workflow, with the result of the step at which it is parked. The call is idempotent.
-- lib: names base entry lock stored scheduled foreign waits notify park giveback dialog transmit reach back gate fairindex jobsettle
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: the job's uid  3: the number of its dead letter  4: the step's key  5: the result  6: who asked.
-- RETURNS OK; GONE if the job no longer has that dead letter; TOO_LARGE; or a rejection of the script resubmit.
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if c and is_fenced(c) then return fence_error(c) end
local job = c and c.jobs and job_with_uid(c, ARGV[2])
local dead_letter, step_key, result = ARGV[3], ARGV[4], ARGV[5]
local supplied = dead_letter .. ' ' .. redis.sha1hex(result)
if job and read_field(job, FIELD.supplied) == supplied then return {'OK'} end
if not (job and job.state == 'dead' and job.message == dead_letter) then return {'GONE'} end
if not journal_has_room(job, #result) then return {'TOO_LARGE'} end
local answer = bring_back(c, now, dead_letter)
if answer[1] ~= 'OK' then return answer end
store_fields(job, FIELD.supplied, supplied)
prepend_mail(job, 'result', step_key, '', result) -- a delivery reads only the start of a long mail
event(c, now, 'resubmitted', 'messages', '1', 'sequence_number', dead_letter, 'client', ARGV[6])
flush()
return {'OK'}
