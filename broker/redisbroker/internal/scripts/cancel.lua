-- cancel: delete messages whose time has not come, by their numbers: all of them, or none.
-- lib: names base history entry lock stored scheduled foreign waits notify park giveback dialog transmit gate fairindex
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: number of this call, never the same twice; then the numbers of the messages, each once.
-- RETURNS OK, the same again when the call is repeated within a minute; MISSING and the numbers that are not scheduled; NOENT.
clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c then return {'NOENT'} end
local done = c.P .. 'done:' .. ARGV[2]
if call('EXISTS', done) == 1 then return {'OK'} end
if is_fenced(c) then return fence_error(c) end
local answer = {'MISSING'}
for i = 3, #ARGV do
  if call('HEXISTS', c.P .. 'schm', ARGV[i]) == 0 then answer[#answer + 1] = ARGV[i] end
end
if #answer > 1 then return answer end
call('HDEL', c.P .. 'meta', '_') -- also of a full Redis
if c.jobs then notice_rewind(c) end
for i = 3, #ARGV do
  local _, _, rest = take_scheduled(c, ARGV[i])
  if c.jobs then job_deleted(c, rest or '') end
end
call('SET', done, 'OK', 'EX', '60')
flush()
return {'OK'}
