-- drop: delete keys of a queue that was removed from the catalog. Removal disables a queue first, so one with another status was
-- created again since the caller read the catalog, and keeps its keys. So does one without meta.removed, which is written after the
-- catalog: a failover may have lost the removal.
-- lib: none
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, unused  2: a key of the queue; more follow.
-- RETURNS DONE, or LIVE when nothing was deleted.
local status = redis.call('HGET', KEYS[1], 'status') or redis.call('HGET', KEYS[1], 'state')
local is_removed = status == 'disabled' and redis.call('HEXISTS', KEYS[1], 'removed') == 1
if status and not is_removed then return 'LIVE' end
for i = 2, #ARGV do redis.call('UNLINK', ARGV[i]) end
return 'DONE'
