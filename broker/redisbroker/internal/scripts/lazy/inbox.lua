-- link: lazy
-- inbox: readers with a database.

-- has_inbox reports whether a reader's attempts commit in a database before they are settled here.
function has_inbox(reader) return sub(reader, 1, 2) == 'r:' and sub(reader, -1) == 'i' end

-- note_inbox_reader records that such a reader uses the queue, and returns the time up to which one of 0.4 or 0.5 may have done so, or 0.
function note_inbox_reader(c)
  local stored = call('HGET', c.P .. 'meta', JOB_META.inbox)
  if not stored then call('HSET', c.P .. 'meta', JOB_META.inbox, '0') end
  return tonumber(stored or 0)
end
