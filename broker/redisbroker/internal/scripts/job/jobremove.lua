-- link: lazy
-- jobremove: removing a job's message or dead letter, which no reader holds.
-- lib: jobrecord lists

-- remove_active returns the header and body that it removed, if the message was there. place is as holder_of gives it.
function remove_active(c, job, place)
  local g, ref = 's:' .. job.id, ref_of_job(job)
  local header, body = read(c, ref)
  if not header then return end
  if place then unfile(c, g, g, ref) end
  drop(c, ref, header, body)
  if place == 'retry' then c.retrying = c.retrying - 1 else c.ready = c.ready - 1 end
  return header, body
end

-- remove_dead removes the entry id of the sub-queue d, and reports false if it is locked.
function remove_dead(d, id, header, body)
  local place, delivered = dead_at(d, id)
  if not place then return false end
  uncount_dead(d, id, size_of(header, body), place, delivered)
  consume(d, {id}, 1, 1)
  return true
end
