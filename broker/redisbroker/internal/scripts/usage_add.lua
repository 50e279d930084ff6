-- usage_add: add one host's batch to the plugins' usage of today, unless it has been added. A full Redis does it too.
-- lib: names base
-- KEYS 1: version of the namespace.
-- ARGV 1: now in ms, '' for the server's  2: the writer  3: the number of its batch, which grows  4: the retention in ms, then for each plugin: its
--   name, escaped, and its counts separated by spaces.
-- RETURNS DONE, or REPEAT and nothing has changed.
local usage = sub(KEYS[1], 1, -8) .. 'usage:'
local day, writer = usage .. int(floor(clock(ARGV[1]) / 86400000)), usage .. 'writer:' .. ARGV[2]
if tonumber(ARGV[3]) <= tonumber(call('GET', writer) or 0) then return 'REPEAT' end
call('HDEL', day, '') -- a full Redis lets a script go on whose first write frees memory
call('SET', writer, ARGV[3])
call('PEXPIRE', writer, ARGV[4])
for i = 5, #ARGV, 2 do
  local stored, sums = {}, {}
  for count in string.gmatch(call('HGET', day, ARGV[i]) or '', '%d+') do stored[#stored + 1] = tonumber(count) end
  for count in string.gmatch(ARGV[i + 1], '%d+') do sums[#sums + 1] = fmt('%.0f', tonumber(count) + (stored[#sums + 1] or 0)) end
  call('HSET', day, ARGV[i], table.concat(sums, ' '))
end
call('PEXPIRE', day, ARGV[4])
return 'DONE'
