-- job_report: store the progress of running jobs, and tell which are being cancelled. Only the holder of a job's lock is heard.
-- lib: names base entry lock stored scheduled foreign waits notify park giveback dialog transmit reach gate fairindex jobrecord
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  then for each job: the reader or lock token that holds it, its id ('' of a token), and an equals sign
--   with its progress, or '' for no news.
-- RETURNS for each OK, CANCELLED, or LOST when the holder does not have it.
clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))

local function report(holder, id, progress)
  local job = c and c.jobs and held_job(c, holder, id)
  if not job then return 'LOST' end
  if progress ~= '' then
    call('HDEL', c.P .. 'meta', '_') -- also on a full Redis: progress is small, and its reader must hear of a cancellation
    update_job(c, job, FIELD.progress, sub(progress, 2), FIELD.progress_at, the_time_text)
  end
  return job.cancel and owes_cancel(job) and 'CANCELLED' or 'OK'
end

local answers = {}
for i = 2, #ARGV, 3 do answers[#answers + 1] = report(unpack(ARGV, i, i + 2)) end
flush()
return answers
