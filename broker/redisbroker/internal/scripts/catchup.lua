-- catchup: before dead letters come back, what is unread up to their numbers is filed, so that one that held up its session (on_dead_letter: park) can
-- stand behind what came before it: it may have been taken out of the middle of what nobody had read. What is read stays so.
-- lib: names base entry lock stored foreign waits notify park attempt dead giveback lists dialog transmit fairindex take backlog fresh pick lapse
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: the greatest number that one of them had in the queue  3: how many entries to file at most.
-- RETURNS OK; MORE when the call is to be repeated, since more are unread; NOENT.
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c then return 'NOENT' end
if (c.parked or 0) == 0 then return 'OK' end
call('HDEL', c.P .. 'meta', '_') -- dead letters can be resubmitted on a full Redis
local all = file_up_to(c, now, tonumber(ARGV[2]), tonumber(ARGV[3]))
flush()
return all and 'OK' or 'MORE'
