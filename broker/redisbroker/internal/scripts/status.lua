-- status: switch a queue (see lazy/switch.lua).
-- lib: names base deletion entry stored foreign waits notify switch fairindex
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: status  3: epoch that must still hold, '' any. With one, only a queue that poison turned off is
--   switched: what an operator switched since stays as it is.  4: who switches it, for people
-- RETURNS the status before; NOENT; DELETING (lib/deletion.lua); or CHANGED when the epoch is another, or the queue is not off.
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c then return 'NOENT' end
if ARGV[3] ~= '' and (ARGV[3] ~= c.epoch or c.status ~= 'off') then return 'CHANGED' end
if is_partly_deleted(KEYS[1]) then return 'DELETING' end
local before = c.status
call('HDEL', c.P .. 'meta', '_') -- a queue can be turned on, and so be drained, when Redis is full
switch(c, now, ARGV[2], ARGV[4])
flush()
return before
