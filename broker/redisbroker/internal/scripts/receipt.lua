-- receipt: apply the effects that a database transaction committed, when no turn has: its host died, or Redis lost the turn.
-- lib: names base entry lock stored foreign waits notify park attempt dead giveback dialog retain transmit instant scheduled reach effects receipts gate fairindex jobrestore lists lapse take backlog fresh pick handled
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: flags (d direct writes; then @ and a replication id, for the sweep that lifts the fence)
--   3: namespace  4: number of effects, then the effects; the first is an A. Then the kind, uid, origin and rest of job/jobrestore.lua,
--   empty unless it is the receipt of a job. Further receipts follow in the same form, each after the key prefix of its queue.
-- RETURNS a word per receipt, up to the first that is neither OK nor APPLIED, and while the budget lasts. OK; APPLIED when that happened before;
--   LATE after its deadline; EARLY while an earlier receipt is not applied, or its conversation may still arrive; LOCKED while a reader has a
--   group that it changes; MORE if the call must be repeated; NOENT. Or CHANGED if the sweep began on another server.
local JOB_ARGUMENTS = 4
local now = clock(ARGV[1])
local swept_server = string.match(ARGV[2], '@(.*)')
if swept_server and not pass_fence(swept_server) then return 'CHANGED' end

-- Redis can go back to when a dialog's first message was in transit. It then arrives again, and creates the same conversation in the
-- group named after it. Only the far side knows whether it will, so the receipts of that group wait for up to a horizon.
local function awaits_conversation(c, group, horizon)
  local handle = string.match(group, '^g:(.*)')
  if not handle or call('HEXISTS', c.P .. 'gr', group) == 1 then return false end
  if knows_conversation(c, handle) then return false end
  local key = c.P .. 'awaited:' .. handle
  local remembered_for = horizon + 60 * 1000 -- so that several sweeps find the wait over
  call('SET', key, int(now + horizon), 'NX', 'PX', int(remembered_for))
  return now < tonumber(call('GET', key))
end

-- apply_receipt is for the receipt at ARGV[at]. It returns the outcome, and where the receipt's effects end.
local function apply_receipt(prefix, at)
  local c = open(prefix)
  if not c then return 'NOENT' end
  c.direct = sub(ARGV[2], 1, 1) == 'd'
  local X = {ns = ARGV[3], direct = c.direct, now = now, sh = {}, outside = true}
  local effects, n = at + 1, tonumber(ARGV[at])
  local bad, job_at = check_all(c, X, effects, n, {''})
  if X.receipts[1].skipped then return X.receipts[1].skipped, job_at end
  -- A full Redis must take the receipt of a group, whose messages wait for it. Others can wait for room; the outbox would fill Redis without end.
  local deadline, group = tonumber(ARGV[effects + 4]), ARGV[effects + 6]
  if group ~= '' then call('HDEL', c.P .. 'meta', '_') end
  local drops_effects = next(X.receipts[1].dropped) ~= nil
  if drops_effects and awaits_conversation(c, group, deadline - now) then return 'EARLY' end
  local handled = X.handled and parse_handled(X.handled)
  if handled and not find_handled(c, handled) then
    flush()
    return 'MORE'
  end
  if handled then consume_handled(c, handled) end
  local is_job = c.jobs and (ARGV[job_at] or '') ~= ''
  local commit = is_job and job_for_receipt(c, sub(group, 3), unpack(ARGV, job_at, job_at + JOB_ARGUMENTS - 1))
  X.job = commit and commit.job
  apply_all(c, X, effects, n, bad)
  if commit then catch_up_workflow(c, commit) end
  if handled then dead_letter_handled(c, handled) end
  if (group ~= '' or handled) and c.pcount > 0 then call('HSET', c.P .. 'meta', 'pcount', '0') end -- no redelivery may be left to reset the poison count
  flush()
  charge(SINGLY * n, 0)
  return 'OK', job_at
end

local outcomes, prefix, at = {}, sub(KEYS[1], 1, -5), 4
while prefix and not (outcomes[1] and exhausted()) do
  local outcome, job_at = apply_receipt(prefix, at)
  outcomes[#outcomes + 1] = outcome
  if outcome ~= 'OK' and outcome ~= 'APPLIED' then break end
  for key in pairs(ctxs) do ctxs[key] = nil end -- a context can be flushed only once
  prefix, at = ARGV[job_at + JOB_ARGUMENTS], job_at + JOB_ARGUMENTS + 1
end
return table.concat(outcomes, ' ')
