-- resend: one transfer dead letter to the queue that did not take it, as lazy/again.lua says.
-- lib: names base entry lock stored scheduled foreign waits notify park giveback dialog transmit reach again gate fairindex
-- KEYS 1: meta of the queue that sent it.
-- ARGV 1: now in ms, '' for the server's  2: flags (d direct writes)  3: its sequence number in the transfer dead-letter queue
--   4: for an event: how many are asked for together, '' none  5: who asked.
-- RETURNS OK and its number there, 0 while it is on its way; DONE and the same when it was sent again before; REFUSED and why, when the queue
--   would not take it again, or is off; FULL and why; GONE; LOCKED when a receiver holds it; MALFORMED when it is no message of ours, or names no queue;
--   ENDED when its conversation is not open here.
--   JOB_STATUS and why, for a signal that its job cannot take.
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c then return {'GONE'} end
local answer = send_again(c, now, find(ARGV[2], 'd', 1, true) ~= nil, ARGV[3])
if answer[1] ~= 'OK' then return answer end
if ARGV[4] ~= '' then event(c, now, 'resubmitted', 'messages', ARGV[4], 'sequence_number', ARGV[3], 'client', ARGV[5]) end
flush()
return answer
