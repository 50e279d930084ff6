-- link: lazy
-- used: the starts, signals and cancels that lost commits had acted on. Their sender may have lost its commit too, and then sends them again with
-- the same uids. By then their job may have ended or been evicted, and another may have its id. jobs:used has "job id|uid" of each, scored by
-- when a receipt named it. Of a start it has only the part of the uid that its job's uid has. It also has the starts of children that
-- answered through transmission (job/jobfamily.lua).
-- lib: recent

function note_used(c, id, uid)
  local key = c.P .. JOB_KEY.used
  call('ZADD', key, the_time_text, id .. '|' .. uid)
  trim_recent(key, 2)
  charge(1, 0)
end

-- uid_of_key removes what apply_signal (job/jobsignal.lua) puts before a signal's uid.
function uid_of_key(key) return string.match(key, '^must_start%.(.*)') or string.match(key, '^must_(.*)') or key end

-- note_read_mail is for the mail that a receipt's commit has read, as take_mail (job/workflow.lua) gets it. A child without a database may have
-- gone back to before it completed. The field heard keeps an audit from undoing it as an orphan.
function note_read_mail(c, job, taken)
  for kind, id in string.gmatch(taken, '(%a+)|([^|]*)|%d+|') do
    if kind == 'signal' then note_used(c, job.id, uid_of_key(id)) end
    if kind == 'completed' then store_fields(job, FIELD.heard .. id, '1') end
  end
end
