-- link: lazy
-- recovery: the recovery fence. After a restart or failover, Redis may lack what a database has committed. Until each database has swept its
-- receipts, a job queue or a queue with database readers changes only through that sweep. Callers ask is_fenced (lib/base.lua) first.
-- lib: swept
local is_sweep = false

-- recovery_of returns the database that the queue of c waits for, if any, and whether receipts may be missing.
function recovery_of(c)
  local queue = c.kind == 'q' and c or open(sub(c.P, 1, -3))
  if not (queue and queue.swept) then return nil, false end
  queue.recovery = rawget(queue, 'recovery') or {unswept_database(queue.swept)}
  return queue.recovery[1], queue.recovery[2]
end

-- pass_fence lets this call act for the sweep that began on that server. After a further change, it might overtake receipts that are lost again.
function pass_fence(server_id)
  is_sweep = server_id == replication_id()
  return is_sweep
end

-- lacks_receipts reports whether what this call brings to the queue must wait, because receipts that were committed earlier may be missing.
function lacks_receipts(c)
  if is_sweep then return false end
  local _, may_lack = recovery_of(c)
  return may_lack
end

function fence_cause()
  if replication_id() ~= UNKNOWN_SERVER then return 'Redis has restarted or failed over' end
  return 'a host has reconnected or started and cannot tell without INFO whether Redis has restarted'
end

-- fence_error is the reply of a call that has done nothing. Package conn repeats the call for a while.
function fence_error(c)
  return redis.error_reply('RECOVERING ' .. recovery_of(c) .. ' ' .. fence_cause())
end
