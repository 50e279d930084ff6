-- hold_probe: how much room a queue has for a sender that is held back (lazy/holdback.lua). It writes nothing.
-- lib: names base entry lock stored scheduled foreign waits notify park giveback dialog transmit reach gate fairindex
-- KEYS 1: meta of the target.
-- ARGV none.
-- RETURNS NOENT; or OK, 1 if it takes sends and is at most half full, 1 if it takes sends and has no message to deliver, and then the targets that
--   reject its own sends or hold it back.
local queue = open(sub(KEYS[1], 1, -5))
if not queue then return {'NOENT'} end
local is_half_empty = can_send(queue) and (queue.maxsize == 0 or quota_used(queue) <= queue.maxsize / 2) and not (queue.topic and topic_overflow(queue))
local is_empty = can_send(queue) and queue.ready + queue.locked + queue.retrying <= 0
local reply = {'OK', is_half_empty and '1' or '0', is_empty and '1' or '0'}
for _, hold in ipairs(hold_state(queue).holds) do reply[#reply + 1] = hold.target end
reply[#reply + 1] = open(queue.P .. 't:').bytes > 0 and call('HGET', KEYS[1], 'rejected_by') or nil
return reply
