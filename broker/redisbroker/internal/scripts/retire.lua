-- retire: disable a queue that is about to be deleted, unless it got messages since somebody looked, or a receiver holds some.
-- lib: names base numbering stored recovery
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: the greatest number that it had then (see purge), '' whatever came since  3: f also while
--   receivers hold messages  4: r the queue has left the catalog, so no sweep will lift its fence
-- RETURNS DONE and the status before; NEWS, HELD or RENUMBERED, and nothing has changed; NOENT.
clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c then return {'NOENT'} end
-- Its receipts may have effects on other queues, and a sweep passes over those of a deleted queue.
if ARGV[4] ~= 'r' and is_fenced(c) then return fence_error(c) end
if ARGV[3] ~= 'f' and c.locked > 0 then return {'HELD'} end
local up_to, numbering = split_number(ARGV[2])
if is_renumbered(c, numbering) then return {'RENUMBERED'} end
if up_to ~= '' and last_number(c) > tonumber(up_to) then return {'NEWS'} end
call('HDEL', c.P .. 'meta', '_') -- deleting makes room on a full Redis
local before = c.status
set_status(c, 'disabled')
if ARGV[4] == 'r' then call('HSET', c.P .. 'meta', 'removed', '1') end -- see drop
return {'DONE', before}
