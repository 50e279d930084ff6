-- link: lazy
-- jobuid: matching uids after Redis lost a job's start. The job comes back with another number, so only the random part counts.

function random_of(uid) return string.match(uid, '^%d+%-(.+)') end

-- answers_to_uid also accepts the uid of a job whose commits this one has adopted.
function answers_to_uid(job, uid)
  local random = random_of(uid)
  return random and (random == random_of(job.uid) or random == read_field(job, FIELD.adopted))
end

-- job_answering_to also finds a job that has another number since Redis lost its start (job/jobrestore.lua).
function job_answering_to(c, id, uid)
  local job = job_with_uid(c, uid)
  if job then return job end
  local current = job_with_id(c, id)
  return current and answers_to_uid(current, uid) and current
end
