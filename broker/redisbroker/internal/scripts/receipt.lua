-- receipt: apply the effects that a database transaction committed, when no turn has: its host died, or Redis lost the turn.
-- lib: names base entry lock stored foreign waits notify park attempt dead giveback dialog retain transmit instant scheduled reach effects receipts gate fairindex jobrestore
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: flags (d direct writes; then @ and a replication id, for the sweep that lifts the fence)
--   3: namespace  4: number of effects, then the effects; the first is an A.
--   The receipt of a job ends with the kind, uid, origin and rest of lazy/jobrestore.lua.
-- RETURNS OK; APPLIED when that happened before; LATE after its deadline; EARLY while an earlier receipt is not applied, or its
--   conversation may still arrive; LOCKED while a reader has a group that it changes; CHANGED if the sweep began on another server; NOENT.
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c then return 'NOENT' end
c.direct = sub(ARGV[2], 1, 1) == 'd'
local swept_server = string.match(ARGV[2], '@(.*)')
if swept_server and not pass_fence(swept_server) then return 'CHANGED' end

-- Redis can go back to when a dialog's first message was in transit. It then arrives again, and creates the same conversation in the
-- group named after it. Only the far side knows whether it will, so the receipts of that group wait for up to a horizon.
local function awaits_conversation(group, horizon)
  local handle = string.match(group, '^g:(.*)')
  if not handle or call('HEXISTS', c.P .. 'gr', group) == 1 then return false end
  if knows_conversation(c, handle) then return false end
  local key = c.P .. 'awaited:' .. handle
  local remembered_for = horizon + 60 * 1000 -- so that several sweeps find the wait over
  call('SET', key, int(now + horizon), 'NX', 'PX', int(remembered_for))
  return now < tonumber(call('GET', key))
end

local X = {ns = ARGV[3], direct = c.direct, now = now, sh = {}, outside = true}
local effects, n = 5, tonumber(ARGV[4])
local bad, job_at = check_all(c, X, effects, n, {''})
if X.receipts[1].skipped then return X.receipts[1].skipped end
-- A full Redis must take the receipt of a group, whose messages wait for it. Others can wait for room; the outbox would fill Redis without end.
local deadline, group = tonumber(ARGV[effects + 4]), ARGV[effects + 6]
if group ~= '' then call('HDEL', c.P .. 'meta', '_') end
local drops_effects = next(X.receipts[1].dropped) ~= nil
if drops_effects and awaits_conversation(group, deadline - now) then return 'EARLY' end
local commit = c.jobs and ARGV[job_at] and job_for_receipt(c, sub(group, 3), unpack(ARGV, job_at))
X.job = commit and commit.job
apply_all(c, X, effects, n, bad)
if commit then catch_up_workflow(c, commit) end
flush()
return 'OK'
