-- link: lazy
-- relay: a topic or a queue with forward_to, as a sender that waits for room (on_full_target: wait) sees it. What it has taken from such a sender waits
-- in it for the next queue, and so do the messages in front of that: all up to the number meta.last_waiting. A relay is full for such senders while
-- it is held back, or has RELAY_BYTES to pass on. So the wait reaches back along any route.
-- lib: room
local RELAY_BYTES = 1048576
local RELAY_OVERHEAD = 128 -- bytes for each message, so that empty ones count

-- expect_waiting_send is called before a relay stores or forwards one.
function expect_waiting_send(relay) relay.last_waiting, relay.has_new_waiting = relay.seq + 1, true end

-- count_relayed is for a forwarded message that enters transmission (sign 1) or leaves it (-1).
function count_relayed(relay, message, sign) count_in_transmission(relay, sign * (#message.rest + #message.body + RELAY_OVERHEAD)) end

local function bytes_to_pass_on(relay, claim)
  local taken = relay.topic and relay.bytes + relay.ready * RELAY_OVERHEAD or 0
  return relay.room and taken + bytes_in_transmission(relay) + reserved_bytes(relay, claim, math.huge) or taken
end

-- is_relay_full is for a waiting send of that size, with its claim (lazy/room.lua). An empty relay takes one of any size.
function is_relay_full(relay, size, claim)
  if relay.held and is_held_back(relay) and not has_turn(relay, claim) then return true end
  local taken = bytes_to_pass_on(relay, claim)
  return taken > 0 and taken + size > RELAY_BYTES
end

-- topic_overflow says why a topic takes nothing more from any sender, in the form of no_room; it returns nothing while it does.
-- meta.stopped names the subscription that last had no room for a waiting message. It stays until the topic is empty, or each message that leaves
-- would admit many. The size of the new message does not count, so that a webhook's large delivery is taken whenever a small one would be.
function topic_overflow(topic, claim)
  local taken = bytes_to_pass_on(topic, claim)
  local subscription = taken >= RELAY_BYTES and call('HGET', topic.P .. 'meta', 'stopped')
  if subscription then return fmt('%s is full: %d more bytes wait at its topic', subscription, taken) end
end
