-- link: lazy
-- room: how a queue shares its room among the sends that wait for it (on_full_target: wait).
-- The first waiting send of each source reserves its size, and no later send may take that. Its source renews the reservation with each try.
-- meta.room is the bytes that a relay (lazy/relay.lua) has in transmission|the reservations, oldest first. Most queues have neither, and no field.
-- A claim is what a send in transmission asks for room with: its source, and since when it waits. A send without one is the latest.
local MOST_RESERVATIONS = 16 -- a later one is added once it is among the oldest
local RESERVED_FOR = 5000 -- ms without a try, after which the source may be gone

local function room_of(queue)
  local room = rawget(queue, 'parsed_room')
  if room then return room end
  local in_transmission, reservations = string.match(queue.room or '0|', '^(%d+)|(.*)$')
  -- Hosts of 0.9 transmit without counting, so the count starts again with an empty stream.
  room = {in_transmission = queue.tx_was > 0 and tonumber(in_transmission) or 0, reservations = {}}
  for source, since, size, tried_at, round in string.gmatch(reservations, '([^ ,]+) (%d+) (%d+) (%d+) (%d+)') do
    if math.abs(the_time - tonumber(tried_at)) <= RESERVED_FOR then
      table.insert(room.reservations, {source = source, since = tonumber(since), size = tonumber(size), tried_at = tried_at, round = round})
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
    for i, held in ipairs(room.reservations) do texts[i] = fmt('%s %d %d %s %s', held.source, held.since, held.size, held.tried_at, held.round) end
    room.is_changed = false
    if room.in_transmission == 0 and not texts[1] then return call('HDEL', queue.P .. 'meta', 'room') end
    call('HSET', queue.P .. 'meta', 'room', fmt('%d|%s', room.in_transmission, table.concat(texts, ',')))
  end)
  return room
end

-- Reservations

local function is_older(one, other) return one.since < other.since or one.since == other.since and one.source < other.source end

-- reserved_bytes adds up the reservations ahead of a claim. One above largest is left out, because no consumer could make room for it.
function reserved_bytes(queue, claim, largest)
  local bytes = 0
  for _, held in ipairs(room_of(queue).reservations) do
    local is_ahead = not claim or held.source ~= claim.source and is_older(held, claim)
    if is_ahead and held.size <= largest then bytes = bytes + held.size end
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
  cancel_reservation(queue, claim.source)
  local reservations = change_room(queue).reservations
  table.insert(reservations, {source = claim.source, since = claim.since, size = size, tried_at = the_time_text, round = hold_state(queue).round})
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
