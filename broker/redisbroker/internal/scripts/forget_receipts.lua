-- forget_receipts: drop the numbers of applied database receipts. The number 0 keeps the time before which they are forgotten, so that
--   a forgotten receipt can be told from a lost one.
-- lib: none
-- KEYS 1: meta of the queue, which need not exist.
-- ARGV 1: now in ms, unused  2: source of the database  3: drop those that were applied before this time  4: at most so many.
-- RETURNS how many were dropped.
local applied, before, most = string.sub(KEYS[1], 1, -#'meta' - 1) .. 'ap:' .. ARGV[2], ARGV[3], ARGV[4]
local numbers = redis.call('ZRANGEBYSCORE', applied, '-inf', '(' .. before, 'LIMIT', '0', most)
if #numbers == 0 or #numbers == 1 and numbers[1] == '0' then return 0 end
redis.call('ZREM', applied, unpack(numbers))
if tonumber(redis.call('ZSCORE', applied, '0') or 0) < tonumber(before) then redis.call('ZADD', applied, before, '0') end
return #numbers
