-- suspect_claim: record which suspect of a crash a process runs. That spans queues, so the caller checks whether the previous one has ended.
-- KEYS 1: the process's hash.
-- ARGV 1: the claim  2: an earlier claim that has ended, or ''  3: for how many ms to keep the key.
-- RETURNS the claim that stands. The call is idempotent.
local key, claim, ended = KEYS[1], ARGV[1], ARGV[2]
redis.call('HDEL', key, '_') -- a full Redis allows it, because the message can then be drained
local standing = redis.call('HGET', key, 'claim')
if not standing or standing == ended then
  redis.call('HSET', key, 'claim', claim)
  standing = claim
end
redis.call('PEXPIRE', key, ARGV[3])
return standing
