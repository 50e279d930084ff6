-- receive_request: the arguments of receive. The items of a list are ARGV[first] to ARGV[last].
-- Generated from package turn by: go test ./broker/redisbroker/internal/turn -run GeneratedLua -update
local last_argument = 13
local function next_list(length)
  length = tonumber(length)
  last_argument = last_argument + length
  return {first = last_argument - length + 1, last = last_argument, length = length}
end

local request = {
  now = ARGV[1], -- in ms; empty for the clock of Redis
  lease_ms = tonumber(ARGV[2]), -- of the reader, or of each token
  direct_writes = ARGV[3] == '1', -- effects may write to other queues; never on a Cluster
  most_groups = tonumber(ARGV[4]), -- the most groups and plain messages
  top = tonumber(ARGV[5]), -- the most messages of one group
  group = ARGV[6], -- to receive from; empty for any, s: for any session
  conversation = ARGV[7], -- to receive from; empty for any
  client = ARGV[8], -- who receives, for people
  runs_workflows = ARGV[9] == '1', -- the receiver is a worker of workflows
  screens_suspects = ARGV[10] == '1', -- the receiver starts a suspect of a crash only once that is admitted
  is_prefetch = ARGV[11] == '1', -- the messages may wait for a handler
  promoted_until = tonumber(ARGV[12]), -- in ms: when the caller's last call of due is too old; 0 if it has just made one
  tokens = next_list(ARGV[13]), -- an unused one for each message to deliver
}
