-- link: lazy
-- rotation: groups take turns. One that has had its turn goes behind all others of its priority, also those whose messages are still unread,
-- which lazy/lookahead.lua then files. Its score in ready is above the queue's last sequence number.
local LEVEL = 1e14 -- of a score in ready
local CLOSE_UP_EVERY = 32
local last_given = {} -- the start of a level → the last place that this call has given there

-- close_up renumbers the groups of a level that stand after the score newest, and returns the next free score. Without sends, each turn would move them
-- further from it, and as many later arrivals would pass them.
local function close_up(queue, newest, place)
  local key, after = queue.P .. 'ready', '(' .. int(newest)
  local count = call('ZCOUNT', key, after, int(place))
  local is_worth_it = 8 * count < place - newest and count <= entries_left
  if not is_worth_it then return place end
  charge(count, 0)
  for i, group in ipairs(call('ZRANGEBYSCORE', key, after, int(place))) do
    call('ZADD', key, int(newest + i), group)
    if queue.fair then lock_set(queue, group, lock_get(queue, group)) end -- so that the index follows
  end
  return newest + count + 1
end

local function last_place(queue, group)
  local level_start = queue.lanes == '5' and 5 * LEVEL or floor(tonumber(score(queue, group)) / LEVEL) * LEVEL
  local newest = level_start + queue.seq
  local last = last_given[level_start] or
    call('ZRANGE', queue.P .. 'ready', '(' .. int(level_start + LEVEL), int(newest), 'BYSCORE', 'REV', 'LIMIT', '0', '1', 'WITHSCORES')[2]
  local place = math.max(tonumber(last or 0), newest) + 1
  if (place - newest) % CLOSE_UP_EVERY == 0 then place = close_up(queue, newest, place) end
  last_given[level_start] = place
  return int(place)
end

-- end_turn frees a group that has been served, with so many messages waiting. A single one keeps its place, unless a reader has held the group for
-- a whole turn: the EndDialog after a request should not wait for the backlog a second time. Jobs keep theirs, so that started workflows finish first.
function end_turn(queue, group, waiting, was_whole_turn)
  local goes_behind = waiting > (was_whole_turn and 0 or 1) and not queue.jobs
  local stays_locked = queue.passing and queue.passing[group] or queue.parking and queue.parking[group]
  if not goes_behind or stays_locked then return free(queue, group, waiting) end
  free(queue, group, waiting, queue.age == 0 and last_place(queue, group)) -- with aging, the usual score is the last
  local others_may_be_unread = queue.ready > waiting and not queue.fair
  if others_may_be_unread then ask_for_filing(queue) end
end

-- ask_for_filing has the next fetches file what is unread now. The count keeps fast senders from making that endless.
function ask_for_filing(queue)
  if queue.to_file then return end
  queue.to_file = int(queue.ready)
  call('HSET', queue.P .. 'meta', 'to_file', queue.to_file)
end
