-- suspect_claim: record which suspect of a crash a process runs. That spans queues, so the caller checks whether the previous one has ended.
-- KEYS 1: version of the namespace.
-- ARGV 1: the process, escaped  2: the claim  3: an earlier claim that has ended, or ''  4: for how many ms to keep it.
-- RETURNS the claim that stands. The call is idempotent.
local key, claim, ended = string.sub(KEYS[1], 1, -#'version' - 1) .. 'hosts:suspect:' .. ARGV[1], ARGV[2], ARGV[3]
redis.call('HDEL', key, '_') -- a full Redis allows it, because the message can then be drained
local standing = redis.call('HGET', key, 'claim')
if not standing or standing == ended then
  redis.call('HSET', key, 'claim', claim)
  standing = claim
end
redis.call('PEXPIRE', key, ARGV[4])
return standing
