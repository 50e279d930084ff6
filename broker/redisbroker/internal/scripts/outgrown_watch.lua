-- outgrown_watch: choose the one host that measures the plugins of a crowded Redis from time to time, and renews their marks.
-- lib: none
-- KEYS 1: version of the namespace.
-- ARGV 1: now in ms, unused  2: the caller  3: for how many ms it is chosen
-- RETURNS 1 if the caller is the watcher, else 0.
local key = string.sub(KEYS[1], 1, -8) .. 'memory_watcher'
local watcher = redis.call('GET', key)
if watcher and watcher ~= ARGV[2] then return 0 end
redis.call('DEL', key) -- a full Redis allows this write, and then all that follow
redis.call('SET', key, ARGV[2], 'PX', ARGV[3])
return 1
