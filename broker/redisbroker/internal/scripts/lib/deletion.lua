-- deletion: marks a queue that has lost keys to its deletion. The mark is in the queue's own slot, because a Cluster can lose the removal from
-- the catalog and keep the rest. It is part of meta.off, which every release overwrites when it switches a queue. So it never covers a
-- message that was accepted later.
local DELETION_MARK = '|operator|an unfinished deletion' -- a client's name has its spaces escaped

local function is_partly_deleted(meta)
  return sub(call('HGET', meta, 'off') or '', -#DELETION_MARK) == DELETION_MARK
end
