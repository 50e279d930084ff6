-- link: lazy
-- goon: what waits in a queue when it begins to forward is forwarded too, oldest first. New messages wait behind it (behind_backlog).
local TASK = 'forwarding'

local function consumer_of(c, ref) return holder_of(c, lane_of(c, ref)) end

local function forward_entry(c, now, ref, h, b, consumer)
  local f = fields(h)
  if consumer then unfile(c, f[1], f[1], ref) end
  if consumer == 'retry' then c.retrying = c.retrying - 1 else c.ready = c.ready - 1 end
  if c.minexp > 0 and expired(c, h, now, f[1]) then return lapse(c, now, ref, h, b, f[1]) end
  drop(c, ref, h, b)
  charge(SINGLY, 0)
  local rest = pin_uid(f[7] .. '|' .. f[8] .. '|' .. f[9], c.name, int(seq_of(ref)), f[5])
  forward_on(c, now, f[1], f[4] ~= '' and int(tonumber(f[4]) - tonumber(f[5])) or '', rest, b, int(seq_of(ref)))
end

-- forward_older forwards what is filed for session g in front of ref, and reports whether the budget lasted.
local function forward_older(c, now, g, ref)
  repeat
    local first = call('LINDEX', line(c, g, g) .. 's', '0')
    if not first or first == ref then return true end
    local h, b = read(c, first)
    if h then
      forward_entry(c, now, first, h, b, consumer_of(c, first) or 'backlog')
    else
      unfile(c, g, g, first)
      note_lost(c, now, first)
    end
  until exhausted()
  return false
end

-- visit forwards one entry unless it has to stay, and answers as scan expects.
local function visit(c, now, lane, id, h, b)
  local g, ref = owner_of(h), ref_of(lane, id, h)
  local consumer = consumer_of(c, ref)
  if consumer and consumer ~= 'backlog' and consumer ~= 'retry' or not b or strange(c, lane, id) or g ~= '' and byte(g, 2) ~= 58 then return end
  if lane == 'back' and not consumer then return end -- forward_older took it: this lane has no unread entries of ours
  local holder, mark = lock_parse(g ~= '' and lock_get(c, g))
  if holder ~= '' or mark == '!' then
    -- It is filed before the cursor passes it, so that a later message of the session finds it in front.
    return (consumer or file_up_to(c, now, seq_of(ref), 1)) and 'skip' or 'again'
  end
  if mark ~= '' and not forward_older(c, now, g, ref) then return 'again' end
  forward_entry(c, now, ref, h, b, consumer)
end

-- go_on forwards while the budget lasts, and reports whether there is more. Sessions that are locked or parked are tried again in the next pass.
function go_on(c, now)
  local lane, skipped = string.match(take_cursor(c, TASK) or (c.parked and 'back 0' or '5 0'), '^(%w+) (%d+)$')
  skipped = tonumber(skipped)
  while lane do
    local more, n = scan(c, TASK .. ' ' .. lane, lane, function(id, h, b)
      return c.ready + c.retrying <= 0 and 'stop' or visit(c, now, lane, id, h, b)
    end)
    if more then
      save_cursor(c, TASK, lane .. ' ' .. int(skipped))
      return true
    end
    lane, skipped = lane == 'back' and '5', skipped + n
  end
  if skipped > 0 then
    block(c, TASK, 'messages wait in a session that is locked or parked; settle its message, or resubmit or purge its dead letter')
  else
    unblock(c, TASK)
  end
  return false
end
