-- link: lazy
-- inbox: readers with a database.

-- has_inbox reports whether a reader's attempts commit in a database before they are settled here.
function has_inbox(reader) return sub(reader, 1, 2) == 'r:' and sub(reader, -1) == 'i' end

-- note_inbox_reader records that such a reader uses the queue, and returns the time up to which one of 0.4 or 0.5 may have done so, or 0.
-- Those write 1 into meta.inbox with each delivery of a job (0.5 also when a reader registers), and only test whether the field exists.
function note_inbox_reader(c)
  local stored = call('HGET', c.P .. 'meta', JOB_META.inbox)
  local older_release_until = stored == '1' and the_time_text or stored or '0'
  if older_release_until ~= stored then call('HSET', c.P .. 'meta', JOB_META.inbox, older_release_until) end
  return tonumber(older_release_until)
end
