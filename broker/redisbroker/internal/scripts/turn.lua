-- turn: settle the units that a reader has finished, then fetch its next ones. Each stage is a part of its own.
-- lib: names base entry lock stored foreign waits notify park attempt dead giveback dialog retain transmit instant scheduled reach effects receipts lists lapse gate fairlimits fairrepair lookahead jobcancel take turn_continued fairpick backlog fresh pick runs turn_request fence commit turn_rejected turn_uncommitted turn_settle turn_fetch turn_reply
-- KEYS 1: meta of the queue or sub-queue. All other keys are derived from its prefix and share its slot, except with direct_writes.
-- ARGV see lib/turn_request.lua.
-- RETURNS see lib/turn_reply.lua; or FENCED (see lib/fence.lua) or NOENT, and then nothing has changed.
local queue = open(sub(KEYS[1], 1, -5))
if not queue then return 'NOENT' end
queue.direct = request.direct_writes
local now = clock(request.now)

local admitted, lease_end = fence(queue.P, now)
if not admitted then return 'FENCED' end

local settlement = settle_units(queue, now)
if lease_runs_out(lease_end, now) then extend_lease(queue.P, now) end
local hand = fetch_units(queue, now, settlement)
store_outcome(queue, now, settlement, hand)
return turn_reply(queue, now, settlement, hand)
