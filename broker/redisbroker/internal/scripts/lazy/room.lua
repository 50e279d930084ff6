-- link: lazy
-- room: how a queue shares its room among the sends that wait for it (on_full_target: wait).
-- The first waiting send of each source reserves its size, and no later send may take that. Its source renews the reservation with each try.
-- meta.room is the bytes that a relay (lazy/relay.lua) has in transmission|the reservations, oldest first. Most queues have neither, and no field.
-- A claim is what a send in transmission asks for room with: its source, and since when it is the first of that source, so that sources take turns.
-- A send without one is the latest.
local MOST_RESERVATIONS = 16 -- a later one is added once it is among the oldest
local RESERVED_FOR = 5000 -- ms without a try, after which the source may be gone
local DUE_SOON = 5000 -- ms within which a delayed message counts as one that a consumer can free

local function room_of(queue)
  local room = rawget(queue, 'parsed_room')
  if room then return room end
  local in_transmission, reservations = string.match(queue.room or '0|', '^(%d+)|(.*)$')
  -- Hosts of 0.9 transmit without counting, so the count starts again with an empty stream.
  room = {in_transmission = queue.tx_was > 0 and tonumber(in_transmission) or 0, reservations = {}}
  for source, since, size, tried_at, round, stuck, obstacles in string.gmatch(reservations, '([^ ,]+) (%d+) (%d+) (%d+) (%d+) ?(%d*) ?(%d*)') do
    if math.abs(the_time - tonumber(tried_at)) <= RESERVED_FOR then
      table.insert(room.reservations, {source = source, since = tonumber(since), size = tonumber(size), tried_at = tried_at, round = round,
        stuck = tonumber(stuck) or 0, obstacles = tonumber(obstacles) or 0})
    end
  end
  queue.parsed_room = room
  return room
end

-- change_room returns the state of a queue, which flush then saves.
local function change_room(queue)
  local room = room_of(queue)
  if room.is_changed then return room end
  room.is_changed, queue.room = true, true -- callers skip this part for a queue without one
  after_effects(function()
    local texts = {}
    for i, held in ipairs(room.reservations) do texts[i] = fmt('%s %d %d %s %s %d %d', held.source, held.since, held.size, held.tried_at, held.round, held.stuck, held.obstacles) end
    room.is_changed = false
    if room.in_transmission == 0 and not texts[1] then return call('HDEL', queue.P .. 'meta', 'room') end
    call('HSET', queue.P .. 'meta', 'room', fmt('%d|%s', room.in_transmission, table.concat(texts, ',')))
  end)
  return room
end

-- Reservations

local function is_older(one, other) return one.since < other.since or one.since == other.since and one.source < other.source end

-- freeable_room is the part of max_size that is free, or that consumers can free as far as the queue's counters tell.
function freeable_room(queue)
  local delayed, early_signals = unpack(call('HMGET', queue.P .. 'meta', 'schb', JOB_META.early_bytes))
  local due_later = queue.scheduled > 0 and call('ZCOUNT', queue.P .. 'sch', int(the_time + DUE_SOON), '+inf') / queue.scheduled or 0
  local dead_letters = open(queue.P .. 'd:').bytes + open(queue.P .. 't:').bytes
  return queue.maxsize - dead_letters - (delayed or 0) * due_later - (early_signals or 0) - (can_receive(queue) and 0 or queue.bytes)
end

-- stuck_bytes returns the bytes of deferred messages, of those in backoff and of parked sessions, and the number of these obstacles. No counter has
-- the bytes: they are what is left when consumers find nothing. The source's last reservation keeps that figure until an obstacle goes.
local function stuck_bytes(queue, last)
  local obstacles = (queue.deferred or 0) + queue.retrying + (queue.parked or 0)
  if obstacles <= 0 or not can_receive(queue) then return 0, 0 end
  local is_drained = queue.locked <= 0 and (queue.ready <= 0 or queue.asleep and not (queue.limited or queue.fair))
  if is_drained then return math.max(queue.bytes, 0), obstacles end
  if last and obstacles >= last.obstacles then return math.min(last.stuck, math.max(queue.bytes, 0)), last.obstacles end
  return 0, 0
end

-- reserved_bytes adds up the reservations ahead of a claim. One above largest is left out, because no consumer could make room for it.
function reserved_bytes(queue, claim, largest)
  local bytes = 0
  for _, held in ipairs(room_of(queue).reservations) do
    local is_ahead = not claim or held.source ~= claim.source and is_older(held, claim)
    if is_ahead and held.size + held.stuck <= largest then bytes = bytes + held.size end
  end
  return bytes
end

local function reservation_of(queue, source)
  for place, held in ipairs(room_of(queue).reservations) do
    if held.source == source then return held, place end
  end
end

function cancel_reservation(queue, source)
  local _, place = reservation_of(queue, source)
  if place then table.remove(change_room(queue).reservations, place) end
end

function reserve_room(queue, claim, size)
  local stuck, obstacles = stuck_bytes(queue, (reservation_of(queue, claim.source)))
  cancel_reservation(queue, claim.source)
  local reservations = change_room(queue).reservations
  table.insert(reservations, {source = claim.source, since = claim.since, size = size, tried_at = the_time_text, round = hold_state(queue).round,
    stuck = stuck, obstacles = obstacles})
  table.sort(reservations, is_older)
  reservations[MOST_RESERVATIONS + 1] = nil
end

-- Relays

function count_in_transmission(relay, bytes)
  local room = change_room(relay)
  room.in_transmission = math.max(room.in_transmission + bytes, 0)
end

function bytes_in_transmission(relay) return room_of(relay).in_transmission end

-- has_turn reports whether a relay has passed something on since it last rejected the source of claim. A relay with a slow target is held back
-- again at once, so without this only the source that asks first would get in.
function has_turn(relay, claim)
  local held = claim and reservation_of(relay, claim.source)
  return held and held.round ~= hold_state(relay).round
end
