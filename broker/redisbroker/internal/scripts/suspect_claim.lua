-- suspect_claim: admit suspects of a crash to a process (lazy/suspects.lua). Its limit starts at one, and each attempt that ends without a crash adds
-- one, which doubles it every round. The claims span queues, so the caller finds out which of them have ended.
-- KEYS 1: version of the namespace.
-- ARGV 1: the process, escaped  2: when the last crash that the caller knows of was, in ms  3: for how many ms the record stands
--   4: the highest limit  5: how many claims have ended, and then those; then for each new claim: its text, and held or alone (suspect.lua).
-- RETURNS for how many more suspects there is room, then the new claims that stand. The call can be repeated.
local call = redis.call
local prefix = string.sub(KEYS[1], 1, -#'version' - 1)
local claims_key, limit_key = prefix .. 'hosts:suspects:' .. ARGV[1], prefix .. 'hosts:suspect_limit:' .. ARGV[1]
local crashed, lifetime_ms, highest_limit, last_ended = tonumber(ARGV[2]), ARGV[3], tonumber(ARGV[4]), 5 + tonumber(ARGV[5])
call('HDEL', claims_key, '_') -- a full Redis allows it, because the messages can then be drained

local stored = call('HMGET', limit_key, 'limit', 'crashed')
local limit, known_crash = tonumber(stored[1] or 1), tonumber(stored[2] or 0)
for i = 6, last_ended do limit = math.min(limit + call('HDEL', claims_key, ARGV[i]), highest_limit) end
if crashed > known_crash then limit, known_crash = 1, crashed end
call('HSET', limit_key, 'limit', string.format('%d', limit), 'crashed', string.format('%d', known_crash))
call('PEXPIRE', limit_key, lifetime_ms)

local running = call('HLEN', claims_key)
local is_exclusive = running == 1 and call('HGETALL', claims_key)[2] == 'alone'
local reply = {'0'}
for i = last_ended + 1, #ARGV, 2 do
  local claim, needs_process = ARGV[i], ARGV[i + 1] == 'alone'
  local fits = not is_exclusive and running < (needs_process and 1 or limit)
  if call('HEXISTS', claims_key, claim) == 1 then
    reply[#reply + 1] = claim
  elseif fits then
    call('HSET', claims_key, claim, ARGV[i + 1])
    reply[#reply + 1], running, is_exclusive = claim, running + 1, needs_process
  end
end
if #reply > 1 then call('PEXPIRE', claims_key, lifetime_ms) end
if not is_exclusive then reply[1] = string.format('%d', math.max(limit - running, 0)) end
return reply
