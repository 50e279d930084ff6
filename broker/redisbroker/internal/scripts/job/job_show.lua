-- job_show: read jobs of one queue.
-- lib: names base entry lock stored scheduled foreign waits notify park giveback dialog transmit reach gate fairindex jobview jobuid
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's. Then four for each job: its id; its uid, '' for the id's current job; the sequence number that a send
--   of this id got, to find the job that it started or joined, '' for none; for how many ms changes of jobs are to be published, 0 for none.
-- RETURNS for as many as the budget allows, and at least one, the job (job/jobview.lua) or an empty list.
clock(ARGV[1])
-- Each waiter calls this several times for its job, and open would be a fifth of its cost.
local gate, swept = unpack(call('HMGET', KEYS[1], 'gate', 'swept'))
if not find(gate or '', 'j', 1, true) then return {{}} end
local c = {P = sub(KEYS[1], 1, -5), kind = 'q', gate = gate, swept = swept, jobs = {}, lock = {}}
if is_fenced(c) then return fence_error(c) end

local function started_or_joined(id, sent)
  local own = job_numbered(c, sent)
  if own and own.id == id then return own end
  local current = job_with_id(c, id)
  return sent ~= '0' and current and current.next and job_numbered(c, current.next) or current
end

local function show(id, uid, sent, watch)
  local job
  if uid ~= '' then job = job_answering_to(c, id, uid) elseif sent ~= '' then job = started_or_joined(id, sent) else job = job_with_id(c, id) end
  if not job or job.id ~= id then return {} end
  watch_job(c, job, tonumber(watch))
  return describe_job(c, job, true)
end

local numbered, reply = {}, {}
for i = 2, #ARGV, 4 do numbered[#numbered + 1] = ARGV[i + 1] .. ARGV[i + 2] end
load_records(c, numbered)
for i = 2, #ARGV, 4 do
  reply[#reply + 1] = show(unpack(ARGV, i, i + 3))
  charge(1 + SINGLY, 0)
  if exhausted() then break end
end
return reply
