-- receipt: apply the effects that a database transaction committed, when no turn has: its host died, or Redis lost the turn.
-- lib: names base entry lock stored foreign waits notify park attempt dead giveback dialog retain transmit instant scheduled reach effects receipts gate fairindex jobrestore
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: flags (d direct writes)  3: namespace  4: number of effects, then the effects; the first is an A.
--   The receipt of a job ends with the kind, uid, origin and rest of lazy/jobrestore.lua.
-- RETURNS OK; APPLIED when that happened before; LATE after its deadline; EARLY while an earlier receipt is not applied; LOCKED while a reader
--   has a group that it changes; NOENT.
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c then return 'NOENT' end
c.direct = find(ARGV[2], 'd', 1, true) ~= nil
local X = {ns = ARGV[3], direct = c.direct, now = now, sh = {}, outside = true}
local effects, n = 5, tonumber(ARGV[4])
local bad, job_at = check_all(c, X, effects, n, {''})
if X.receipts[1].skipped then return X.receipts[1].skipped end
-- A full Redis must take the receipt of a group, whose messages wait for it. Others can wait for room; the outbox would fill Redis without end.
local group = ARGV[effects + 6]
if group ~= '' then call('HDEL', c.P .. 'meta', '_') end
local commit = c.jobs and ARGV[job_at] and job_for_receipt(c, sub(group, 3), unpack(ARGV, job_at))
X.job = commit and commit.job
apply_all(c, X, effects, n, bad)
if commit then catch_up_workflow(c, commit) end
flush()
return 'OK'
