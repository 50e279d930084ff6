-- commit: the stages of a commit that turn and settle share.
-- lib: verdicts holdback fullredis journalgrowth

-- new_effects returns the state of lazy/effects.lua. The script must not have written yet.
local function new_effects(queue, now)
  local is_redis_full = (request.effect_count > 0 or queue.held) and queue.kind == 'q' and redis_is_full(queue)
  return {ns = request.namespace, direct = request.direct_writes, now = now, sh = {}, is_redis_full = is_redis_full}
end

-- count_commits takes consumed messages off the queue's counters, and ends its run of rollbacks.
local function count_commits(queue, count, bytes)
  if count == 0 then return end
  queue.locked, queue.bytes, queue.dirty = queue.locked - count, queue.bytes - bytes, true
  if queue.pcount > 0 then
    queue.pcount = 0
    call('HSET', queue.P .. 'meta', 'pcount', '0')
  end
end

local function apply_effects(settlement)
  local queue, effects = settlement.queue, settlement.effects
  local consumed, consumed_bytes = queue.locked_was - queue.locked, queue.bytes_was - queue.bytes
  local journal_bytes = effects.is_redis_full and effects.stepped and unfinished_journal_bytes(effects.stepped)
  if request.effect_count > 0 then
    settlement.effect_answers = apply_all(queue, effects, request.effects.first, request.effect_count, settlement.rejected)
  end
  if journal_bytes then account_journals(queue, effects, unfinished_journal_bytes(effects.stepped) - journal_bytes) end
  if queue.held or effects.added then account_commits(queue, effects, consumed, consumed_bytes) end
  if effects.stepped then continue_workflows(queue, effects) end
  if effects.dead then dead_letter_singles(settlement) end
end
