-- bulk: one part of a job that brings many dead letters back: some of them, each as lazy/back.lua says, or as lazy/again.lua says of transfer dead letters,
-- and in the same step a note of how far the job is. So a job that was cut short goes on where it was, and none comes back twice.
-- lib: names base numbering entry lock stored scheduled foreign waits notify park giveback dialog transmit reach back again gate fairindex
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: flags (e the last part of the job, t transfer dead letters, d direct writes)  3: name of the job  4: number of
--   this call, never the same twice  5: number that the job has reached, '' when it begins  6: number that it reaches by this part  7: how many dead
--   letters it is about  8: the greatest number that one of them has in the dead-letter queue itself, perhaps with the plan's numbering  9: what chose them, for who goes on  10: who asked
--   11: the numbers that they had in their queue, ascending, each with a minus in front when the caller knows that it cannot go, or
--   followed by a header as for resubmit.
-- RETURNS OK and for each number the new one, or what resubmit or resend answers for it, joined by colons, or NO behind a minus; the same again when the
--   call is repeated within a minute; ELSEWHERE when the job is not where the call says; OFF and the status, and nothing has happened; NOENT; RENUMBERED.
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c then return {'NOENT'} end
local name, reached, transfer, direct = ARGV[3], ARGV[5], find(ARGV[2], 't', 1, true), find(ARGV[2], 'd', 1, true) ~= nil
local jobs = c.P .. (transfer and 't:jobs' or 'd:jobs')
local done = c.P .. 'done:' .. ARGV[4]
local before = call('GET', done)
if before then return fields(before) end
if is_fenced(c) then return fence_error(c) end
if not transfer and not can_send(c) then return {'OFF', c.status} end

-- A job: reached|last|letters|moved|refused|began|latest part|client|choice.
local job = call('HGET', jobs, name)
job = job and fields(job)
if (job and job[1] or '') ~= reached then return {'ELSEWHERE'} end
call('HDEL', c.P .. 'meta', '_') -- also on a full Redis
if not job then
  local up_to, numbering = split_number(ARGV[8])
  if is_renumbered(c, numbering) then return {'RENUMBERED'} end
  job = {'', up_to, ARGV[7], '0', '0', int(now), '', ARGV[10], ARGV[9]}
  local all = call('HGETALL', jobs)
  for i = 1, #all, 2 do -- nobody goes on with these any more
    if tonumber(fields(all[i + 1])[7]) < now - 604800000 then call('HDEL', jobs, all[i]) end
  end
end
local out, moved, leaving, first_moved = {'OK'}, 0, {new = {}, reasons = {}}, nil
local is_last_part = find(ARGV[2], 'e', 1, true)

-- back_again brings the dead letter with that number back.
local function back_again(number, action)
  if byte(number, 1) == 45 then return {'NO'} end
  if transfer then return send_again(c, now, direct, number) end
  return bring_back(c, now, number, nil, leaving, action)
end
for i = 11, #ARGV do
  local a = back_again(string.match(ARGV[i], '^([^|]*)|?(.*)$'))
  if a[1] == 'OK' then moved, first_moved = moved + 1, first_moved or string.match(ARGV[i], '^[^|]*') end
  out[#out + 1] = a[1] == 'OK' and a[2] or string.gsub(table.concat(a, ':'), '|', '%%7C')
end
if not transfer then leave_together(c, leaving) end
if first_moved and job[4] == '0' then
  event(c, now, 'resubmitted', 'messages', is_last_part and int(moved) or ARGV[7], 'sequence_number', first_moved, 'client', job[8])
end
job[1], job[7] = ARGV[6], int(now)
job[4], job[5] = int(job[4] + moved), int(job[5] + #out - 1 - moved)
if is_last_part then call('HDEL', jobs, name) else call('HSET', jobs, name, table.concat(job, '|')) end
call('SET', done, table.concat(out, '|'), 'EX', '60')
flush()
return out
