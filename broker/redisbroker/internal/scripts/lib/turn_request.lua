-- turn_request: the arguments of turn. The items of a list are ARGV[first] to ARGV[last].
-- Generated from package turn by: go test ./broker/redisbroker/internal/turn -run GeneratedLua -update
local last_argument = 32
local function next_list(length)
  length = tonumber(length)
  last_argument = last_argument + length
  return {first = last_argument - length + 1, last = last_argument, length = length}
end

local request = {
  reader = ARGV[1], -- its name
  now = ARGV[2], -- in ms; empty for the clock of Redis
  lease_ms = tonumber(ARGV[3]), -- of the reader, or of each token
  direct_writes = ARGV[4] == '1', -- effects may write to other queues; never on a Cluster
  namespace = ARGV[5], -- escaped
  call_number = ARGV[6], -- never the same twice
  last_call = ARGV[7], -- the last answered call that settled or delivered something
  held_units = ARGV[8], -- the lines of the reader's record that remain
  committed_bytes = tonumber(ARGV[9]), -- the size of the committed messages
  row_start = tonumber(ARGV[10]), -- their lowest number if no other entry is among them, else 0
  row_end = tonumber(ARGV[11]), -- their highest number in that case
  usual_lane_only = ARGV[12] == '1', -- all of them are in lane 5
  has_followers = ARGV[13] == '1', -- some settled units are followers in a run
  effect_count = tonumber(ARGV[14]), -- each has several items
  top = tonumber(ARGV[15]), -- the most messages of one group
  top_is_run = ARGV[16] == '1', -- top is the length of a run; see lazy/runs.lua
  by_range = ARGV[17] == '1', -- plain messages may be delivered as a range; see lib/range.lua
  empty_slots = tonumber(ARGV[18]), -- how many of free_slots, from the first, hold no unit
  with_state = ARGV[19] == '1', -- deliver the state of each group
  with_endpoints = ARGV[20] == '1', -- deliver the endpoint of each conversation
  free_slots = next_list(ARGV[21]), -- a slot for each unit to deliver
  plain_refs = next_list(ARGV[22]), -- plain messages to commit
  group_refs = next_list(ARGV[23]), -- messages of groups to commit, unit by unit
  groups = next_list(ARGV[24]), -- the group of each of those units
  group_sizes = next_list(ARGV[25]), -- its number of messages; empty if each has one
  resolved_counts = next_list(ARGV[26]), -- pairs to set in dc
  attempt_fields = next_list(ARGV[27]), -- fields to delete from att
  unsequenced_handles = next_list(ARGV[28]), -- the conversation of each committed timer, Error or resubmitted message
  hot_groups = next_list(ARGV[29]), -- groups that the reader has kept long enough
  versions = next_list(ARGV[30]), -- pairs of a unit's number and the digest of the plugin that ran the commits from that one on
  effects = next_list(ARGV[31]), -- see lazy/effects.lua
  uncommitted = next_list(ARGV[32]), -- see lazy/turn_uncommitted.lua
}
