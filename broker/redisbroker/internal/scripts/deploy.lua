-- deploy: change which versions of a plugin run, unless somebody has changed that since it was read, and forget the modules that nobody names any more.
-- lib: names base module deployment
-- KEYS 1: version of the namespace.
-- ARGV 1: now in ms, '' for the server's  2: plugin, escaped  3: revision that was read, 0 none  4: name of this call, which no other has
--   5: digests of all modules that the record names, joined by commas  6: the record, as JSON; '' deletes it
--   7: words of the event in front of its time, or none. Other plugins can follow, as change_deployment says: all change, or none.
-- RETURNS DONE; MOVED, it has another revision; or LOST and a digest whose module is not there. After the last two nothing has changed.
local now = clock(ARGV[1])
local N = sub(KEYS[1], 1, -8)
call('HDEL', N .. 'plugins', '_') -- an earlier version can be made to run again when Redis is full
local status, digest = change_deployment(N, now, 2, false)
return digest and {status, digest} or status
