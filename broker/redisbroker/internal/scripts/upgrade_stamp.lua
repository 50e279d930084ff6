-- upgrade_stamp: give a catalog another version, at the start of a migration and at its end. Earlier releases reject both.
-- lib: none
-- KEYS 1: version of the namespace.
-- ARGV 1: now in ms, unused  2: the version that was read  3: the next one  4: the name and value of each catalog entry that was in a list of 0.1.
-- RETURNS DONE, or MOVED if the version is another.
local namespace = string.sub(KEYS[1], 1, -#'version' - 1)
if redis.call('GET', KEYS[1]) ~= ARGV[2] then return 'MOVED' end
redis.call('HDEL', namespace .. 'entities', 'p/', 'n/', 't/') -- first, since a full Redis allows it
redis.call('DEL', namespace .. 'hosts:pluginless')
for i = 4, #ARGV, 2 do redis.call('HSET', namespace .. 'entities', ARGV[i], ARGV[i + 1]) end
-- Release 0.1 checks no format, but counts its connections in boot, and fails unless that is a number.
redis.call('SET', namespace .. 'boot', 'closed' .. string.match(redis.call('GET', namespace .. 'boot') or '', '%d*$'))
redis.call('SET', KEYS[1], ARGV[3])
return 'DONE'
