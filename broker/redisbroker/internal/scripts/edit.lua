-- edit: a new message in the place of a dead letter, which stays and names it, as lazy/back.lua says. The queue may have any status.
-- lib: names base entry lock stored scheduled foreign waits notify park giveback dialog transmit reach back gate fairindex
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: number of this call, never the same twice  3: sequence number that the dead letter had
--   4: rest of the header of the new message  5: its body  6: who asked  7: s:<session> for one that has none, or ''  8: a header as for resubmit, or ''.
-- RETURNS OK and the new number, the same again when the call is repeated within a minute; DONE and the new number when it was edited or resubmitted
--   before; GONE; LOCKED when a receiver holds it; MALFORMED when it is no message of ours; SESSION as resubmit; ENDED; NOENT.
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c then return {'NOENT'} end
local done = c.P .. 'done:' .. ARGV[2]
local before = call('GET', done)
if before then return {'OK', before} end
if is_fenced(c) then return fence_error(c) end
local answer = bring_back(c, now, ARGV[3], {rest = ARGV[4], body = ARGV[5], owner = ARGV[7]}, nil, ARGV[8])
if answer[1] ~= 'OK' then return answer end
event(c, now, 'message_edited', 'sequence_number', ARGV[3], 'new_sequence_number', answer[2], 'client', ARGV[6])
call('SET', done, answer[2], 'EX', '60')
flush()
return answer
