-- cancel: delete messages whose time has not come, by their numbers: all of them, or none.
-- lib: names base numbering entry lock stored scheduled foreign waits notify park giveback dialog transmit gate fairindex
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: number of this call, never the same twice; then the numbers of the messages, each once, perhaps with its id (lib/numbering.lua);
--   then optionally "by " and an escaped owner, whose messages alone count as scheduled.
-- RETURNS OK, the same again when the call is repeated within a minute; MISSING and the numbers that are not scheduled;
--   OTHER and a number that has another id; NOENT.
clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c then return {'NOENT'} end
local done = c.P .. 'done:' .. ARGV[2]
if call('EXISTS', done) == 1 then return {'OK'} end
if is_fenced(c) then return fence_error(c) end
local sender = string.match(ARGV[#ARGV], '^by (.*)')
local last = sender and #ARGV - 1 or #ARGV

local function is_of_sender(id)
  local rest = string.match(call('HGET', c.P .. 'schm', id), '^[^\n]*\n[^\n]*\n([^\n]*)') or ''
  if not c.jobs then return string.match(rest, '[|&]parley%.sender=([^&]*)') == sender end
  local job = job_in(c, rest) -- deleting a workflow's timer would skip its undo steps
  return job and job.state == 'scheduled' and not job.flow and read_field(job, FIELD.owner) == plain_text(sender)
end

local answer = {'MISSING'}
for i = 3, last do
  local number, expected_id = split_number(ARGV[i])
  if call('HEXISTS', c.P .. 'schm', number) == 0 or sender and not is_of_sender(number) then
    answer[#answer + 1] = number
  elseif expected_id ~= '' and expected_id ~= scheduled_id(c, number) then
    return {'OTHER', number}
  end
end
if #answer > 1 then return answer end
call('HDEL', c.P .. 'meta', '_') -- also of a full Redis
if c.jobs then notice_rewind(c) end
for i = 3, last do
  local _, _, rest = take_scheduled(c, (split_number(ARGV[i])))
  if c.jobs then job_deleted(c, rest or '') end
end
call('SET', done, 'OK', 'EX', '60')
flush()
return {'OK'}
