-- job_signal: add a signal to the mail of an unfinished job, and wake it. The host drops a repeated key.
-- lib: names base entry lock stored scheduled foreign waits notify park giveback dialog transmit reach gate fairindex jobview
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: the job's uid  3: the signal's key  4: the rest of its header (job/jobsignal.lua)
--   5: its body.
-- RETURNS OK, ENDED, TOO_MANY, TOO_LARGE or FULL, and then the job (job/jobview.lua). Or an empty list.
clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if c and is_fenced(c) then return fence_error(c) end
local job = c and c.jobs and job_with_uid(c, ARGV[2])
if not job then return {} end
local key, m = ARGV[3], {owner = '', ttl = '1', rest = ARGV[4], body = ARGV[5], may_go_unread = true}

local function signal()
  if read_field(job, FIELD.last_signal) == key then -- also when that signal has ended the job
    delete_fields(job, FIELD.last_signal) -- first, since a full Redis allows it
    store_fields(job, FIELD.last_signal, key) -- a WAIT behind a repeat waits only for its own writes
    return 'OK'
  end
  if not unfinished(job) then return 'ENDED' end
  local exceeded, is_exempt = signal_limit(job, m)
  if exceeded then return exceeded end
  if not is_exempt and no_room(c, the_time, signal_size(m)) then return 'FULL' end
  if is_exempt then call('HDEL', KEYS[1], '_') end -- a full Redis takes it too, or its waiting workflows could never end
  store_fields(job, FIELD.last_signal, key)
  if job.after then apply_signal(c, job, m) else deliver_signal(c, m) end -- the id does not name a follower yet
  return 'OK'
end

local answer = signal()
local described = describe_job(c, job, false)
flush()
return {answer, unpack(described)}
