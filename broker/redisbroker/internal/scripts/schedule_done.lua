-- schedule_done: the queues have followed a change of a run-time schedule. It stays pending if it has changed again.
-- lib: none
-- KEYS 1: version of the namespace.
-- ARGV 1: now in ms, unused  2: name  3: its field of schedules:pending, as schedule_read returned it
-- RETURNS 1 when it is no longer pending, else 0.
local pending = string.sub(KEYS[1], 1, -8) .. 'schedules:pending'
if redis.call('HGET', pending, ARGV[2]) ~= ARGV[3] then return 0 end
return redis.call('HDEL', pending, ARGV[2])
