-- job_checkpoint: store a workflow's progress, with the effects of its step, while a worker keeps the job's lock.
-- lib: names base entry lock stored foreign waits notify park attempt dead giveback dialog retain transmit instant scheduled reach effects receipts gate fairindex jobrecord joboutput fullredis journalgrowth
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: 1 if effects may write to other queues  3: namespace  4: the lock token
--   5: the position that the host has read, '' without a journal  6: the level of cancellation that it has read, '' if it has
--   only predicted that nothing has happened  7: the new position
--   8: commit or discard to end the open attempt of the output  9: the number of effects, then the effects.
-- RETURNS OK, also for a repeat; LOST, STALE, CANCELLED; or the code for which an effect is rejected.
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
local token, old_position, cancellation, new_position, output_ending = unpack(ARGV, 4, 8)
local job = c and c.jobs and held_job(c, token, '')
if not job then return 'LOST' end
local position = job.flow and flow_of(job).position or ''
if position ~= old_position then return position == new_position and 'OK' or 'STALE' end
if cancellation == '' then
  local has_news = job.cancel or job.upgrade or (job.mail or '0') ~= '0' or not can_receive(c) or c.held and is_held_back(c)
  if has_news then return 'STALE' end
end
if job.cancel and owes_cancel(job) and cancel_level(job) ~= tonumber(cancellation) then return 'CANCELLED' end

c.direct = ARGV[2] == '1'
local X, effect_count = {ns = ARGV[3], direct = c.direct, now = now, sh = {}}, tonumber(ARGV[9])
X.is_redis_full = (effect_count > 1 or c.held) and redis_is_full(c) -- one effect is the journal's
local rejected = check_all(c, X, 10, effect_count, {'s:' .. job.id})
if rejected[1] then return rejected[1] end

delete_fields(job, FIELD.hurried) -- as the first write, it also lets a full Redis drain
local out = job.output and output_of(job)
local has_open_output = out and out.phase ~= ''
if has_open_output and output_ending == 'discard' then close_attempt(out) end
local journal_bytes = X.is_redis_full and unfinished_journal_bytes({{job = job}})
apply_all(c, X, 10, effect_count, rejected)
if journal_bytes then account_journals(c, X, unfinished_journal_bytes({{job = job}}) - journal_bytes) end
if X.added then account_commits(c, X, 0, 0) end
if has_open_output then
  if output_ending == '' then
    out.flow = job.flow -- its step still runs
  else
    close_attempt(out)
    out.writer = ''
  end
  store_output(c, out)
end
flush()
return 'OK'
