-- job_signal: add a signal to the mail of an unfinished job, and wake it. The host drops a repeated key.
-- lib: names base entry lock stored scheduled foreign waits notify park giveback dialog transmit reach gate fairindex jobview
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: the job's uid  3: the signal's key  4: its name  5: its body  6: how many may be unread
--   7: the words with which the job's field waits would name it.
-- RETURNS OK, ENDED, TOO_MANY, TOO_LARGE or FULL, and then the job (lazy/jobview.lua). Or an empty list.
clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
local job = c and c.jobs and job_with_uid(c, ARGV[2])
if not job then return {} end
local key, name, body, most = ARGV[3], ARGV[4], ARGV[5], tonumber(ARGV[6])

local FOR_STEPS, SMALL_SIGNAL = 2097152, 256 -- bytes of the journal that only small signals may take, so that a flood cannot fill it

local function signal()
  local record = c.P .. 'job:' .. job.number
  local last_key, in_mail, waits = unpack(call('HMGET', record, 'signal', 'signals', 'waits'))
  in_mail = tonumber(in_mail or 0)
  if last_key == key then -- also when that signal has ended the job
    call('HSET', record, 'signal', key) -- a WAIT behind a repeat waits only for its own writes
    return 'OK'
  end
  if not unfinished(job) then return 'ENDED' end
  -- Unread signals go only when the job goes on, so no limit may keep out the one that it awaits. The mail bounds those.
  local is_awaited = find(waits or '', ARGV[7], 1, true)
  local unread = in_mail + (job.flow and flow_of(job).signals or 0)
  if unread >= most and not (is_awaited and in_mail <= most) then return 'TOO_MANY' end
  local is_next, size = is_awaited and in_mail == 0, #name + #body
  if not journal_has_room(job, #body + (#body > SMALL_SIGNAL and not is_next and FOR_STEPS or 0)) then return 'TOO_LARGE' end
  if not is_next and no_room(c, the_time, size) then return 'FULL' end
  if has_quota(c) then count_signal(c, job, size) end
  call('HSET', record, 'signal', key, 'signals', int(in_mail + 1))
  add_mail(c, job, 'signal', key, name, body)
  return 'OK'
end

local answer = signal()
local described = describe_job(c, job, false)
flush()
return {answer, unpack(described)}
