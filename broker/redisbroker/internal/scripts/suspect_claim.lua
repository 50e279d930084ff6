-- suspect_claim: record that a process runs one suspect of a crash, or any number of bystanders (lazy/suspects.lua). That spans queues, so the caller
-- checks whether a claim in its way has ended.
-- KEYS 1: version of the namespace.
-- ARGV 1: the process, escaped  2: 1 for a suspect  3: an earlier claim that has ended, or ''  4: for how many ms a claim stands
--   5: the claim, then those of further bystanders.
-- RETURNS a claim that is in the way, or '' if the new ones stand. The call can be repeated.
local MOST_BYSTANDERS = 1000
local prefix = string.sub(KEYS[1], 1, -#'version' - 1)
local suspect_key, bystanders_key = prefix .. 'hosts:suspect:' .. ARGV[1], prefix .. 'hosts:bystanders:' .. ARGV[1]
local is_suspect, ended, lifetime_ms = ARGV[2] == '1', ARGV[3], ARGV[4]
redis.call('HDEL', suspect_key, '_') -- a full Redis allows it, because the message can then be drained
local suspect = redis.call('HGET', suspect_key, 'claim')
if suspect and suspect ~= ended and suspect ~= ARGV[5] then return suspect end
redis.call('HDEL', suspect_key, 'claim')

if is_suspect then
  if redis.call('LINDEX', bystanders_key, 0) == ended then redis.call('LPOP', bystanders_key) end
  local bystander = redis.call('LINDEX', bystanders_key, 0)
  if bystander then return bystander end
  redis.call('HSET', suspect_key, 'claim', ARGV[5])
  redis.call('PEXPIRE', suspect_key, lifetime_ms)
  return ''
end
for i = 5, math.min(#ARGV, 4 + MOST_BYSTANDERS) do
  if redis.call('RPUSH', bystanders_key, ARGV[i]) > MOST_BYSTANDERS then redis.call('LPOP', bystanders_key) end
end
redis.call('PEXPIRE', bystanders_key, lifetime_ms)
return ''
