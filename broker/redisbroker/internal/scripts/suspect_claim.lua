-- suspect_claim: admit suspects of a crash to a process (lazy/suspects.lua). Its limit starts at one, and each attempt that ends or outlasts its
-- probation without a crash adds one, which doubles it every round. The claims span queues, so the caller finds out which of them have ended.
-- lib: names base
-- KEYS 1: version of the namespace.
-- ARGV 1: now in ms, '' for the server's  2: the process, escaped  3: when the last crash that the caller knows of was, in ms
--   4: for how many ms the record stands  5: the most claims at a time  6: how many claims have ended, and then those;
--   then for each new claim: its text, and the end of its probation or alone.
-- RETURNS for how many more suspects there is room, then the new claims that stand. The call can be repeated.
local now, prefix = clock(ARGV[1]), sub(KEYS[1], 1, -#'version' - 1)
local claims_key, limit_key = prefix .. 'hosts:suspects:' .. ARGV[2], prefix .. 'hosts:suspect_limit:' .. ARGV[2]
local crashed, lifetime_ms, most_claims, last_ended = tonumber(ARGV[3]), ARGV[4], tonumber(ARGV[5]), 6 + tonumber(ARGV[6])
call('HDEL', claims_key, '_') -- a full Redis allows it, because the messages can then be drained

local has_ended = {}
for i = 7, last_ended do has_ended[ARGV[i]] = true end
local claims, running, on_probation, successes, is_exclusive = call('HGETALL', claims_key), 0, 0, 0, false
for i = 1, #claims, 2 do
  local claim, state = claims[i], claims[i + 1]
  local has_outlasted = tonumber(state) and tonumber(state) <= now
  if state ~= 'cleared' then
    if has_ended[claim] or has_outlasted then successes = successes + 1 else on_probation = on_probation + 1 end
  end
  if has_ended[claim] then
    call('HDEL', claims_key, claim)
  else
    if has_outlasted then call('HSET', claims_key, claim, 'cleared') end
    running, is_exclusive = running + 1, is_exclusive or state == 'alone'
  end
end

local stored = call('HMGET', limit_key, 'limit', 'crashed')
local limit, known_crash = math.min(tonumber(stored[1] or 1) + successes, most_claims), tonumber(stored[2] or 0)
if crashed > known_crash then limit, known_crash = 1, crashed end
call('HSET', limit_key, 'limit', int(limit), 'crashed', int(known_crash))
call('PEXPIRE', limit_key, lifetime_ms)

local spare = is_exclusive and 0 or math.max(math.min(limit - on_probation, most_claims - running), 0)
local reply = {''}
for i = last_ended + 1, #ARGV, 2 do
  local claim, needs_process = ARGV[i], ARGV[i + 1] == 'alone'
  if call('HEXISTS', claims_key, claim) == 1 then
    reply[#reply + 1] = claim
  elseif spare > 0 and (running == 0 or not needs_process) then
    call('HSET', claims_key, claim, ARGV[i + 1])
    reply[#reply + 1], running, spare = claim, running + 1, needs_process and 0 or spare - 1
  end
end
if #reply > 1 then call('PEXPIRE', claims_key, lifetime_ms) end
reply[1] = int(spare)
return reply
