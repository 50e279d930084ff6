-- link: lazy
-- forget: dead letters that are older than their queue keeps them (dead_letter_retention, meta.keep). They stand in the order in which they came.
local TASK = 'dead letter retention'
local LOCKED = 2000 -- ms until locked dead letters are checked again

-- forget_in deletes those of the sub-queue d. It returns how many, when the next one is due (0 for never), whether there are more now, and how many are locked.
local function forget_in(c, d, now)
  local ids, reasons, again = {}, {}, 0
  local more, locked = scan(d, TASK, '5', function(id, h, b)
    local f = dead_fields(h)
    local died = tonumber(f[15])
    if not died then return end -- others wrote it, and it is no dead letter
    if died + c.keep > now then
      again = died + c.keep
      return 'stop'
    end
    charge(SINGLY, 0)
    local at, handed = dead_at(d, id)
    if not at then return 'skip' end
    uncount_dead(d, id, size_of(h, b or ''), at, handed)
    ids[#ids + 1], reasons[id] = id, f[13]
  end)
  consume(d, ids, 1, #ids, reasons)
  return #ids, again, more, locked
end

local function sooner(a, b) return (a == 0 or b > 0 and b < a) and b or a end

-- forget_dead deletes dead letters and transfer dead letters of c whose time is over, but those that a receiver holds, and tells how many. It returns when it
-- is to be called again, 0 for never, and whether there are more now. One pass takes the two sub-queues in turn; its cursor has the result of the first.
function forget_dead(c, now)
  local n, more = 0, false
  local again, locked = string.match(take_cursor(c, TASK) or '', '^(%d+) (%d+)$')
  again, locked = tonumber(again), tonumber(locked)
  if not again then n, again, more, locked = forget_in(c, open(c.P .. 'd:'), now) end
  if not more then
    local m, later, others, held = forget_in(c, open(c.P .. 't:'), now)
    if others then save_cursor(c, TASK, int(again) .. ' ' .. int(locked)) end
    n, again, more, locked = n + m, sooner(again, later), others, locked + held
  end
  if n > 0 then event(c, now, 'dead_letters_forgotten', 'messages', int(n)) end
  if more then return now, true end
  if locked == 0 then
    unblock(c, TASK)
    return again, false
  end
  block(c, TASK, 'dead letters past their retention are locked by a receiver; they are deleted when the lock ends')
  return sooner(again, now + LOCKED), false
end
