-- turn_settle: the settle stage of turn, as far as most calls need it: commits that succeed.
-- Units are numbered from 1: the plain commits, the commits of groups, then the uncommitted units.

local function new_settlement(queue, now)
  return {
    queue = queue,
    now = now,
    groups = copy_of(ARGV, request.groups.first, request.groups.length),
    effects = new_effects(queue, now),
    rejected = {}, -- unit number → why it does not commit
    any_commit_rejected = false,
    results = {}, -- "number code" of each unit that did not simply commit
    freed = {}, -- groups that the fetch stage hands over or unlocks
    idle_groups = false, -- groups that only need to be unlocked
    effect_answers = false,
  }
end

-- split_idle_groups is a shortcut for a call that only commits, without effects. It sorts the groups into those with a backlog and the idle ones,
-- and reports false if the reader has lost one.
local function split_idle_groups(settlement, locks)
  local groups, reader, backlogged = settlement.groups, request.reader, {}
  local idle, count = groups, #groups
  for i = 1, count do
    if locks[i] ~= reader then
      if lock_parse(locks[i]) ~= reader then return false end
      backlogged[#backlogged + 1] = i
    end
  end
  for k, i in ipairs(backlogged) do
    settlement.freed[k] = groups[i]
    settlement.queue.lock[groups[i]] = locks[i]
  end
  if #backlogged > 0 then idle = copy_of(groups, 1, count) end
  for k = #backlogged, 1, -1 do
    idle[backlogged[k]] = idle[count]
    idle[count], count = nil, count - 1
  end
  settlement.idle_groups = idle
  return true
end

-- check_commits finds the commits that must be rejected. It writes nothing.
local function check_commits(settlement)
  local queue, groups, reader, plain_count = settlement.queue, settlement.groups, request.reader, request.plain_refs.length
  local locks = hmget(queue.P .. 'lock', groups, #groups)
  local only_commits = request.effect_count + request.uncommitted.length == 0
  if queue.jobs then
    look_up_jobs(queue, groups)
  elseif only_commits and split_idle_groups(settlement, locks) then -- a workflow's group is not idle, even without effects
    return
  end
  local group_of_unit = {}
  for i, group in ipairs(groups) do
    queue.lock[group], group_of_unit[plain_count + i] = locks[i], group
  end
  if request.effect_count > 0 then
    settlement.rejected = check_all(queue, settlement.effects, request.effects.first, request.effect_count, group_of_unit)
  end
  -- A cancelled job is in jobs:cancelling, unless it is a workflow.
  local may_be_cancelled = queue.jobs and #groups > 0 and
    (settlement.effects.journaled or call('EXISTS', queue.P .. JOB_KEY.cancelling, queue.P .. JOB_KEY.pins) > 0)
  for i, group in ipairs(groups) do
    if may_be_cancelled and cancels_attempt(queue, reader, group, 'C') then settlement.rejected[plain_count + i] = 'cancelled' end
    if locks[i] ~= reader and lock_parse(locks[i]) ~= reader then settlement.rejected[plain_count + i] = 'LOST' end
  end
  settlement.any_commit_rejected = next(settlement.rejected) ~= nil
end

-- consume_all consumes the messages of all commits straight from ARGV, except the set unconsumed. It returns the number and size of all.
local function consume_all(queue, now, unconsumed)
  local first, last = request.plain_refs.first, request.group_refs.last -- the two lists are adjacent
  if queue.retention and request.group_refs.length > 0 then retain_received(queue, now, ARGV, request.group_refs.first, last) end
  if unconsumed and next(unconsumed) then
    local refs = {}
    for i = first, last do refs[#refs + 1] = not unconsumed[ARGV[i]] and ARGV[i] or nil end
    consume(queue, refs, 1, #refs)
  elseif request.usual_lane_only then
    consume_range(queue, first, last, request)
  else
    consume(queue, ARGV, first, last)
  end
  call_chunked('HSET', queue.P .. 'dc', ARGV, request.resolved_counts.first, request.resolved_counts.last)
  call_chunked('HDEL', queue.P .. 'att', ARGV, request.attempt_fields.first, request.attempt_fields.last)
  for i = request.unsequenced_handles.first, request.unsequenced_handles.last do
    local conversation = conv_get(queue, ARGV[i])
    if conversation then
      conversation.w = conversation.w - 1
      queue.cvd[ARGV[i]] = true
    end
  end
  if request.resolved_counts.length + request.unsequenced_handles.length > 0 and call('HEXISTS', queue.P .. 'meta', 'flushed') == 1 then
    review_flushed(queue, request.resolved_counts, 1)
    review_flushed(queue, request.unsequenced_handles, 0)
  end
  return last - first + 1, request.committed_bytes
end

local function consume_commits(settlement)
  local queue = settlement.queue
  call('HDEL', queue.P .. 'meta', '_') -- a full Redis allows this write, and then all that follow
  if queue.jobs then complete_jobs(settlement) end
  local count, bytes
  if settlement.any_commit_rejected or settlement.effects.dead then
    count, bytes = consume_accepted(settlement)
  else
    count, bytes = consume_all(queue, settlement.now, settlement.effects.unconsumed)
  end
  count_commits(queue, count, bytes)
end

local function release_committed_groups(settlement)
  local groups = settlement.groups
  if settlement.idle_groups then
    hdel(settlement.queue.P .. 'lock', settlement.idle_groups, #settlement.idle_groups)
  elseif settlement.any_commit_rejected or settlement.queue.parking then
    for i, group in ipairs(groups) do
      if not settlement.rejected[request.plain_refs.length + i] then release_group(settlement, group) end
    end
  else
    settlement.freed = copy_of(groups, 1, #groups)
  end
end

-- settle_units settles every unit of the request, and returns the settlement.
local function settle_units(queue, now)
  local settlement = new_settlement(queue, now)
  check_commits(settlement)
  local any_fails = settlement.any_commit_rejected or request.uncommitted.length > 0
  local followers = any_fails and request.has_followers and stop_runs(settlement)
  -- A continued workflow has no message until the fetch stage, so nothing else may happen to jobs in between.
  local may_continue = queue.jobs and not (any_fails or settlement.effects.dead or queue.fair or queue.limited)
  if may_continue then settlement.effects.continued, settlement.effects.unconsumed = {}, {} end
  consume_commits(settlement)
  if followers then return_followers(queue, request.reader, followers) end
  apply_effects(settlement)
  release_committed_groups(settlement)
  if settlement.any_commit_rejected or settlement.effects.retried then roll_back_rejected(settlement) end
  if request.uncommitted.length > 0 then settle_uncommitted(settlement) end
  if queue.jobs and queue.jobs.interrupted then end_interrupted(queue) end
  return settlement
end
