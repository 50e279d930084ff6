-- link: lazy
-- holdback: a queue whose sends have no room delivers nothing, or one unit at a time. Each hold has a reason and a target, named as in transmission.
--   full_target            with on_full_target: wait, sends wait for room; until their stream is empty
--   transmission           with on_full_target: wait, their stream is long; until it is half as long
--   transfer_dead_letters  the target rejects sends, and these exceed the queue's max_size; until they do not
--   redis_full             its commits add more than they free; until they do not, or Redis has room
-- Under the last two, a client probes the targets, which may be on other nodes, and admits one unit at a time (package promote).
-- A relay (lazy/relay.lua) is held back from taking waiting sends instead, with full_target, until it passes something on.
-- meta.held is window|next review|pause between reviews|round|growth|holds. The window is how many messages may be locked, and is empty for any
-- number. When the last hold ends it grows from 1 with each commit, so that readers do not fill the target with a whole prefetch again.
-- A plugin that is stopped for its memory (lazy/outgrown.lua) has a closed window and no hold.
-- lib: outgrown
local STREAM_ENTRIES, STREAM_BYTES = 1000, 2097152 -- above either, a stream is long
local MOST_HOLDS = 16
local SHORTEST_PAUSE, LONGEST_PAUSE = 10, 1000 -- ms between two reviews. The window is lifted after the longest
local MESSAGE_OVERHEAD = 128 -- bytes that a message takes in Redis beside its body and properties
local ALLOWED_GROWTH = 65536 -- bytes on a full Redis, so that an occasional larger send holds nothing back
local ALLOWED_STATE = 1048576 -- bytes of state on a full Redis, beyond what its commits have freed. meta.state_growth counts them
local IS_PROBED = {transfer_dead_letters = true, redis_full = true}

function hold_state(queue)
  local state = rawget(queue, 'parsed_holds')
  if state then return state end
  local window, review_at, pause, round, growth, holds = string.match(queue.held or '|0|0|0||', '^(%d*)|(%d+)|(%d+)|(%d+)|([^|]*)|(.*)$')
  state = {window = tonumber(window), review_at = tonumber(review_at), pause = tonumber(pause), round = round, growth = tonumber(growth), holds = {}}
  for reason, target in string.gmatch(holds, '([^ ,]+) ([^,]+)') do state.holds[#state.holds + 1] = {reason = reason, target = target} end
  queue.parsed_holds = state
  return state
end

local function holds_text(state)
  local texts = {}
  for i, hold in ipairs(state.holds) do texts[i] = hold.reason .. ' ' .. hold.target end
  return table.concat(texts, ',')
end

function save_holds(queue)
  local state, text = hold_state(queue), false
  if state.window or state.growth then
    text = table.concat({state.window and int(state.window) or '', int(state.review_at), int(state.pause), state.round,
      state.growth and int(state.growth) or '', holds_text(state)}, '|')
  end
  if text == queue.held then return end
  if text then call('HSET', queue.P .. 'meta', 'held', text) else call('HDEL', queue.P .. 'meta', 'held') end
  queue.held = text
end

function is_held_back(queue) return hold_state(queue).holds[1] ~= nil end

local function plan_review(queue, time)
  local state = hold_state(queue)
  state.review_at, state.pause = time, 0
  setdue(queue, time)
end

-- open_window always notifies, because a reader that is held back does not mark the queue as asleep.
function open_window(queue, window)
  hold_state(queue).window, queue.has_resumed = window, true
  publish(queue, 'w ' .. queue.P)
end

function close_window(queue)
  if hold_state(queue).window then return end
  hold_state(queue).window = 0
  plan_review(queue, the_time + LONGEST_PAUSE)
  save_holds(queue)
end

function hold_back(queue, reason, target)
  local state = hold_state(queue)
  for _, hold in ipairs(state.holds) do
    if hold.reason == reason and hold.target == target then return end
  end
  if #state.holds >= MOST_HOLDS then return end -- a target that is left out is added when it next rejects a send
  state.holds[#state.holds + 1] = {reason = reason, target = target}
  state.window, state.round = 0, the_time_text
  plan_review(queue, the_time)
  save_holds(queue)
end

-- lift_holds removes the holds that is_over selects. The caller saves the state.
function lift_holds(queue, is_over)
  local state, remaining = hold_state(queue), {}
  for _, hold in ipairs(state.holds) do
    if not is_over(hold) then remaining[#remaining + 1] = hold end
  end
  local was_last = state.holds[1] and not remaining[1]
  state.holds = remaining
  if not was_last then return end
  open_window(queue, 1)
  plan_review(queue, the_time + LONGEST_PAUSE)
end

-- Fetching

-- limit_to_window leaves a hand no more places than the window has, and returns their number.
function limit_to_window(hand)
  local queue = hand.c
  local state = hold_state(queue)
  if not state.window then return #hand.tokens end
  local places = is_stopped_for_memory(queue) and 0 or math.max(state.window - queue.locked, 0)
  hand.places = math.min(hand.places, places)
  hand.n = math.min(hand.n, places)
  return places
end

-- use_admission is for a fetch that has delivered something.
function use_admission(queue)
  if not is_held_back(queue) then return end
  hold_state(queue).window = 0
  save_holds(queue)
end

-- Sending

-- waits_for_others reports whether a handler's send to another queue waits for room, or else the forwarded message that has that number in queue.
function waits_for_others(queue, number)
  if number then return tonumber(number) <= queue.last_waiting end
  if rawget(queue, 'waits') == nil then queue.waits = call('HGET', queue.P .. 'meta', 'waits') == '1' end
  return queue.waits
end

function waits_for_room(queue, target, number)
  return waits_for_others(queue, number) and sub(target, 1, 6) == 'queue:' and sub(target, 7) ~= queue.name
end

local function stream_length(queue, target) return call('XLEN', queue.P .. 'tx:' .. target) end

-- limit_stream is for a send that has gone into transmission. Nothing counts the bytes of a stream, so its entries are taken to be of that size too.
function limit_stream(queue, target, size)
  local longest = math.min(STREAM_ENTRIES, floor(STREAM_BYTES / (size + MESSAGE_OVERHEAD)))
  if queue.tx <= longest or not waits_for_room(queue, target) or stream_length(queue, target) <= longest then return end
  call('HSET', queue.P .. 'meta', 'short_stream', int(floor(longest / 2)))
  hold_back(queue, 'transmission', target)
end

local function has_drained(queue, hold)
  if queue.topic and hold.reason == 'full_target' then return queue.ready <= 0 end
  if hold.reason == 'full_target' then return stream_length(queue, hold.target) == 0 end
  return hold.reason == 'transmission' and stream_length(queue, hold.target) <= tonumber(call('HGET', queue.P .. 'meta', 'short_stream') or 0)
end

-- lift_drained is for a queue whose transmission has advanced, or a topic whose fan-out has.
function lift_drained(queue)
  lift_holds(queue, function(hold) return hold.reason == 'full_target' and (queue.topic or queue.fwd) or has_drained(queue, hold) end)
  save_holds(queue)
end

-- hold_topic leaves a topic held back for that subscription alone.
function hold_topic(topic, subscription)
  local target = 'queue:' .. subscription.name
  hold_back(topic, 'full_target', target)
  lift_holds(topic, function(hold) return hold.target ~= target end)
  save_holds(topic)
end

local function has_excess_dead_letters(queue) return queue.maxsize > 0 and open(queue.P .. 't:').bytes > queue.maxsize end

-- note_rejection is for a new transfer dead letter. meta.rejected_by lets a probe find a cycle, which meta.cycle then exempts for a while.
function note_rejection(queue, target)
  if rawget(queue, 'rejected_by') ~= target then
    queue.rejected_by = target
    call('HSET', queue.P .. 'meta', 'rejected_by', target)
  end
  if not has_excess_dead_letters(queue) then return end
  local exempt_until, exempt = string.match(call('HGET', queue.P .. 'meta', 'cycle') or '', '^(%d+)|(.*)$')
  if not (exempt == target and tonumber(exempt_until) > the_time) then hold_back(queue, 'transfer_dead_letters', target) end
end

-- Committing

-- weigh_send is for a commit on a full Redis.
function weigh_send(effects, target, size)
  local targets = effects.targets or {}
  effects.added, effects.targets = (effects.added or 0) + size + MESSAGE_OVERHEAD, targets
  if not targets[target] then targets[target], targets[#targets + 1] = true, target end
end

-- weigh_state is for a change of state on a full Redis. value is nil for a deletion.
function weigh_state(queue, effects, group, key, value)
  local before = call('HGET', queue.P .. 'st:' .. group, key)
  local change = (value and #key + #value + MESSAGE_OVERHEAD or 0) - (before and #key + #before + MESSAGE_OVERHEAD or 0)
  effects.added, effects.state_added = effects.added or 0, (effects.state_added or 0) + change
end

function report_own_growth(queue) event(queue, the_time, 'held_back', 'reason', 'redis_full', 'target', queue.name) end

local function state_growth(queue) return tonumber(call('HGET', queue.P .. 'meta', 'state_growth') or 0) end

-- account_state is for a commit on a full Redis that has freed so many bytes beyond its sends. It reports whether the queue keeps too much.
-- No consumer frees state, so no probe admits a unit then.
local function account_state(queue, added, freed)
  local before = state_growth(queue)
  local growth = math.max(before + added - math.max(freed, 0), 0)
  if growth ~= before then call('HSET', queue.P .. 'meta', 'state_growth', int(growth)) end
  return growth > ALLOWED_STATE
end

-- account_commits is for a call that has consumed count messages of that many bytes, and has applied its effects.
function account_commits(queue, effects, count, bytes)
  local state = hold_state(queue)
  if state.window and not state.holds[1] then state.window = state.window + count end
  local freed = bytes + count * MESSAGE_OVERHEAD
  local growth = (state.growth or 0) + (effects.added or 0) - freed
  if state.growth and not effects.is_redis_full then call('HDEL', queue.P .. 'meta', 'journal_growth') end
  state.growth = effects.is_redis_full and math.min(growth, 2 * ALLOWED_GROWTH) or nil
  if effects.is_redis_full and account_state(queue, effects.state_added or 0, freed - (effects.added or 0)) then
    hold_back(queue, 'redis_full', 'queue:' .. queue.name)
  elseif (state.growth or 0) <= 0 then
    lift_holds(queue, function(hold) return hold.reason == 'redis_full' end)
  elseif state.growth > ALLOWED_GROWTH then
    for _, target in ipairs(effects.targets or {}) do hold_back(queue, 'redis_full', target) end
  end
  if count > 0 and queue.locked == 0 and state.holds[1] and IS_PROBED[state.holds[1].reason] then plan_review(queue, the_time) end
  save_holds(queue)
end

-- Reviewing

-- is_quiet reports whether the targets have all that the queue has sent them, and can get no more before a probe ends.
local function is_quiet(queue, state)
  if queue.locked > 0 or state.window > 0 or state_growth(queue) > ALLOWED_STATE then return false end
  for _, hold in ipairs(state.holds) do
    if not IS_PROBED[hold.reason] or stream_length(queue, hold.target) > 0 then return false end
  end
  return true
end

-- review_holds ends what the queue's own keys show to be over. It returns when to look again, 0 for never, and if the script hold_review
-- is to follow, the round in which a unit may be admitted ('' for none), | and the holds.
function review_holds(queue, is_redis_full)
  local state, review = hold_state(queue), ''
  if not is_redis_full then
    state.growth = nil
    call('HDEL', queue.P .. 'meta', 'state_growth', 'journal_growth')
  end
  lift_holds(queue, function(hold)
    if hold.reason == 'redis_full' then return not is_redis_full end
    if hold.reason == 'transfer_dead_letters' then return not has_excess_dead_letters(queue) end
    return has_drained(queue, hold)
  end)
  local is_due = state.review_at <= the_time or state.review_at > the_time + LONGEST_PAUSE -- a later time is from before the clock was set back
  if is_due and state.holds[1] then
    local awaits_admission = state.window == 0 and IS_PROBED[state.holds[1].reason]
    local is_polled = awaits_admission or queue.topic -- each call of due is followed by a fan-out
    state.pause = is_polled and math.min(math.max(2 * state.pause, SHORTEST_PAUSE), LONGEST_PAUSE) or LONGEST_PAUSE
    state.review_at = the_time + state.pause
    review = (is_quiet(queue, state) and state.round or '') .. '|' .. holds_text(state)
  elseif is_due and state.window and is_stopped_for_memory(queue) then
    state.review_at = the_time + LONGEST_PAUSE
  elseif is_due and state.window then
    open_window(queue, nil)
  end
  save_holds(queue)
  return state.window and state.review_at or 0, review
end
