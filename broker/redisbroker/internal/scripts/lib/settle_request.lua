-- settle_request: the arguments of settle. The items of a list are ARGV[first] to ARGV[last].
-- Generated from package turn by: go test ./broker/redisbroker/internal/turn -run GeneratedLua -update
local last_argument = 9
local function next_list(length)
  length = tonumber(length)
  last_argument = last_argument + length
  return {first = last_argument - length + 1, last = last_argument, length = length}
end

local request = {
  now = ARGV[1], -- in ms; empty for the clock of Redis
  direct_writes = ARGV[2] == '1', -- effects may write to other queues; never on a Cluster
  namespace = ARGV[3], -- escaped
  call_number = ARGV[4], -- never the same twice
  effect_count = tonumber(ARGV[5]), -- each has several items
  committer = ARGV[6], -- who settles, for the history of attempts
  only_on_server = ARGV[7], -- any other settles nothing; empty for any. See lib/history.lua
  effects = next_list(ARGV[8]), -- see lazy/effects.lua
  verdicts = next_list(ARGV[9]), -- eight items for each token; see settle.lua
}
