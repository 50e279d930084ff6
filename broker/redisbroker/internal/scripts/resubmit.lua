-- resubmit: one dead letter back to its queue, as lazy/back.lua says.
-- lib: names base entry lock stored scheduled foreign waits notify park giveback dialog transmit reach back gate fairindex
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: sequence number it had, then | and a header if a rule's action changes it
--   3: for an event: how many are asked for together,
--   '' none  4: who asked.
-- RETURNS OK and the new number; DONE and that number when it was resubmitted before; GONE; OFF; ENDED; LOCKED when a receiver holds it;
--   MALFORMED when it is no message of ours; SESSION when it has none, and the queue requires one; REFUSED or FULL, and why, when the queue
--   that this one forwards to would not take it.
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if c and is_fenced(c) then return fence_error(c) end
if not c then return {'NOENT'} end
local number, action = string.match(ARGV[2], '^([^|]*)|?(.*)$')
local answer = bring_back(c, now, number, nil, nil, action)
if answer[1] ~= 'OK' then return answer end
if ARGV[3] ~= '' then event(c, now, 'resubmitted', 'messages', ARGV[3], 'sequence_number', number, 'client', ARGV[4]) end
flush()
return answer
