-- link: lazy
-- inbox: readers with a database.

-- has_inbox reports whether a reader's attempts commit in a database before they are settled here.
function has_inbox(reader) return sub(reader, 1, 2) == 'r:' and sub(reader, -1) == 'i' end
