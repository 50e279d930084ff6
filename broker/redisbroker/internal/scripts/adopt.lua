-- adopt: dead letters of other queues that are forwarded to this one, each once, whoever brings it and however often.
-- lib: names base entry lock stored scheduled foreign waits notify park giveback dialog transmit reach gate fairindex
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: the queue's name, escaped  then for each dead letter: its own name, owner ('' or s:<session>), rest, body.
-- RETURNS OK, also for none; REFUSED and why nothing is taken now; NOENT.
-- A dead letter stays where it is until this was answered, and is handed out again when its lock has ended. ad knows for a day which ones came.
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c then return {'NOENT'} end
local _, why = closed(c, ARGV[2])
if why or not can_send(c) then return {'REFUSED', why or 'the queue ' .. ARGV[2] .. ' is ' .. c.status} end
if c.jobs and is_fenced(c) then return {'REFUSED', 'the queue ' .. ARGV[2] .. ' waits for a sweep of receipts'} end
local overflow = c.topic and topic_overflow(c)
if overflow then return {'REFUSED', 'the queue ' .. overflow} end
if #ARGV == 2 then return {'OK'} end
local names, came = {}, {}
for i = 3, #ARGV, 4 do names[#names + 1] = ARGV[i] end
local had = call('ZMSCORE', c.P .. 'ad', unpack(names))
for i, name in ipairs(names) do
  local at = 4 * i - 1
  if not had[i] then deliver(c, now, {owner = ARGV[at + 1], ttl = '', delay = '', rest = ARGV[at + 2], body = ARGV[at + 3]}) end
  came[#came + 1] = int(now); came[#came + 1] = name
end
call('ZADD', c.P .. 'ad', unpack(came)) -- for a repeat, too: a server may let a WAIT behind it wait for its own writes only
local old = call('ZRANGEBYSCORE', c.P .. 'ad', '-inf', int(now - 24 * 60 * 60 * 1000), 'LIMIT', '0', '1000')
if #old > 0 then call('ZREM', c.P .. 'ad', unpack(old)) end
flush()
return {'OK'}
