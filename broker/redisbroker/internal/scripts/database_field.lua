-- database_field: write a field of the namespace's hash of databases. A full Redis allows it, because draining needs the identity, and
--   operators need true reports.
-- lib: none
-- KEYS 1: version of the namespace.
-- ARGV 1: now in ms, unused  2: field  3: value  4: 1 to keep a value that the field already has.
-- RETURNS the value that the field has now.
local hash, field, value, keep_existing = string.sub(KEYS[1], 1, -#'version' - 1) .. 'databases', ARGV[2], ARGV[3], ARGV[4] == '1'
local existing = keep_existing and redis.call('HGET', hash, field)
if existing then return existing end
redis.call('HDEL', hash, field) -- after a write, Redis no longer checks maxmemory in this script
redis.call('HSET', hash, field, value)
return value
