-- forward: forward some of what waits in a queue with forward_to (lazy/goon.lua). A sender whose messages were queued behind that backlog calls it,
-- so that they do not depend on a host.
-- lib: names base entry lock stored foreign waits notify park attempt dead giveback lists dialog transmit lapse gate scheduled reach fairindex take backlog fresh pick goon
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's
-- RETURNS 1 when there is more, else 0.
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c or not c.fwd then return 0 end
call('HDEL', c.P .. 'meta', '_') -- also on a full Redis
local more = go_on(c, now)
flush()
return more and 1 or 0
