-- link: lazy
-- overlap: a schedule with overlap: skip sends no run while its last one is unfinished. The run's own message or job says whether it is, so no
-- ending has to release anything, and both go back together when Redis loses writes.
-- lib: reach schedulestate
local MAX_RESUBMITS = 10 -- of one run, between two checks

local function skips_overlap(queue, kind, name)
  if kind == 'sd' then return fields(call('HGET', queue.P .. 'sdr', name) or '')[7] == 'skip' end
  return find(call('HGET', queue.P .. 'rsdr', name) or '', '^[^|]*|[^|]*|skip|') ~= nil
end

-- has_message follows the last run through the new numbers that a resubmit or an edit gives it.
local function has_message(queue, kind, name)
  local sequence_number = call('HGET', queue.P .. kind .. 's', name)
  for resubmits = 0, MAX_RESUBMITS do
    if not sequence_number then return false end
    if read(queue, sequence_number .. '-0') then
      if resubmits > 0 then call('HSET', queue.P .. kind .. 's', name, sequence_number) end
      return true
    end
    sequence_number = call('ZRANGEBYSCORE', queue.P .. 'rs', sequence_number, sequence_number, 'LIMIT', '0', '1')[1]
  end
  return false
end

-- would_overlap reports whether the schedule must not run now. A dead letter is finished, or one failure would stop the schedule for good.
function would_overlap(queue, kind, name)
  if not skips_overlap(queue, kind, name) then return false end
  if not queue.jobs then return has_message(queue, kind, name) end
  local last_run = call('HGET', queue.P .. kind .. 'l', name)
  local job = last_run and unfinished(job_with_id(queue, name .. '@' .. last_run))
  return job and job.state ~= 'dead'
end

-- send_run sends a run as a plain message. No sender has checked that the queue takes it, so it may become a transfer dead letter.
function send_run(queue, now, kind, name, rest, body)
  end_skips(queue, kind, name)
  local message = {owner = '', ttl = '', delay = '', rest = rest, body = body, forwarded = true}
  message.may_overtake = queue.tx > 0 and skips_overlap(queue, kind, name) -- would_overlap could not find it in transmission
  local sequence_number = send_to(queue, now, namespace(queue.P), queue.direct, queue.name, message)
  if sequence_number and not queue.jobs then call('HSET', queue.P .. kind .. 's', name, sequence_number) end
end
