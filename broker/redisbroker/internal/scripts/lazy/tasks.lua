-- link: lazy
-- tasks: what all maintenance tasks share. A task that exhausts the budget saves a cursor and resumes there. A task that cannot go on says why; hosts
-- log that, and metrics and `queue show` read it.
-- cursors: task → position. blocked: task → since|last confirmed|reason, escaped.
local STALE = 120000 -- ms after which a reason that nothing has confirmed is dropped; every task is retried sooner
local REASONS = 100 -- blocked tasks of a queue that are recorded

-- take_cursor returns where a task stopped, or false, and forgets it: a task that does not save another starts from the beginning.
function take_cursor(c, task)
  local position = call('HGET', c.P .. 'cursors', task)
  if position then call('HDEL', c.P .. 'cursors', task) end
  return position
end

function save_cursor(c, task, position) call('HSET', c.P .. 'cursors', task, position) end

-- next_task leaves the task that starts now a share of the budget, so that a long task cannot starve those after it.
function next_task()
  entries_left, bytes_left = math.max(entries_left, BUDGET_ENTRIES / 8), math.max(bytes_left, BUDGET_BYTES / 8)
end

-- scan calls visit(id, header, body) for the entries of a lane, from the task's cursor on. visit returns nothing when it has dealt with the entry,
-- 'skip' when the entry must stay for now, 'again' to get it once more in the next call, or 'stop' to end the pass. scan reports whether the pass goes on in
-- the next call, and how many entries it has skipped.
function scan(c, task, lane, visit)
  local from, skipped = string.match(take_cursor(c, task) or '- 0', '^(%S+) (%d+)$')
  local count, most, paused = 4, math.min(page_size(size_bound_of(c)), 64), false
  skipped = tonumber(skipped)
  repeat
    count = math.min(2 * count, most)
    local page = call('XRANGE', c.P .. 's:' .. lane, from, '+', 'COUNT', int(count))
    charge_entries(page)
    for _, e in ipairs(page) do
      local outcome = visit(e[1], e[2][1], e[2][2])
      if outcome == 'stop' then return false, skipped end
      paused = outcome == 'again'
      if paused then break end
      if outcome == 'skip' then skipped = skipped + 1 end
      from = '(' .. e[1]
    end
    if #page < count and not paused then return false, skipped end
  until paused or exhausted()
  save_cursor(c, task, from .. ' ' .. int(skipped))
  return true, skipped
end

-- block records why a task cannot go on. The first time it emits an event and calls the hosts, which log it.
function block(c, task, reason)
  local key = c.P .. 'blocked'
  local since = string.match(call('HGET', key, task) or '', '^%d+')
  if not since and call('HLEN', key) >= REASONS then return end
  call('HSET', key, task, (since or the_time_text) .. '|' .. the_time_text .. '|' .. reason)
  if since then return end
  event(c, the_time, 'maintenance_blocked', 'task', task, 'reason', reason)
  setdue(c, the_time)
end

function unblock(c, task)
  if call('HDEL', c.P .. 'blocked', task) == 0 then return end
  event(c, the_time, 'maintenance_resumed', 'task', task)
  setdue(c, the_time)
end

-- blocked_tasks drops stale reasons and returns the others, a line task|record each, and when to check again, 0 for never.
function blocked_tasks(c)
  local all, lines = call('HGETALL', c.P .. 'blocked'), {}
  for i = 1, #all, 2 do
    local confirmed = tonumber(string.match(all[i + 1], '|(%d+)|'))
    if math.abs(the_time - confirmed) >= STALE then unblock(c, all[i]) else lines[#lines + 1] = all[i] .. '|' .. all[i + 1] end
  end
  table.sort(lines)
  return table.concat(lines, '\n'), #lines > 0 and the_time + STALE or 0
end
