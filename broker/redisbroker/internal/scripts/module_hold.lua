-- module_hold: keep a module for the workflows of a queue, whatever is deployed, or end that. A hold counts among the module's uses.
-- lib: names base module
-- KEYS 1: version of the namespace.
-- ARGV 1: now in ms, '' for the server's  2: digest  3: queue  4: hold or release  5: to hold, the version as JSON; to release, the time of the
--   hold as it was read.
-- RETURNS DONE; LOST if the module to hold is not stored; RENEWED if the hold to release has been renewed.
clock(ARGV[1])
local N, digest = sub(KEYS[1], 1, -8), ARGV[2]
local module, field = N .. 'module:' .. digest, digest .. ' ' .. ARGV[3]
if ARGV[4] == 'hold' then
  if call('HEXISTS', module, 'chunks') == 0 then return 'LOST' end
  call('HDEL', N .. 'held', '_') -- also on a full Redis, which workflows must be able to drain
  if call('HSET', N .. 'held', field, the_time_text .. '|' .. ARGV[5]) == 1 then call('HINCRBY', module, 'uses', '1') end
  return 'DONE'
end
local held = call('HGET', N .. 'held', field)
if not held then return 'DONE' end
if string.match(held, '^%d+') ~= ARGV[5] then return 'RENEWED' end
call('HDEL', N .. 'held', field)
end_module_use(N, digest)
return 'DONE'
