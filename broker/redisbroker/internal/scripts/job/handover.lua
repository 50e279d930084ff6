-- link: lazy
-- handover: the signals that a workflow leaves unread. One that came with a start, after the last wait for its name had got nothing, goes to the
-- next job with the id, as if its call had come after the end. The others become dead letters. The workflow's last commit has the names of
-- those waits in the field pending, and returns the late signals that are already in its journal (journal/unread.go).
-- lib: jobstart jobuid gate

-- keep_start stores a start that was a duplicate of the job's. Only the latest is kept, so that a flood takes the memory of one.
function keep_start(job, start)
  store_fields(job, FIELD.next_start, (start.due and int(start.due) or '') .. '\n' .. start.rest .. '\n' .. start.body)
  charge(1, #start.body)
end

-- is_passed_over reports whether the job has not read the first signal that it inherited. That one goes no further, so a workflow that never
-- reads what it waits for cannot start itself for ever.
local function is_passed_over(job, key) return key == read_field(job, FIELD.inherited) end

-- take_back puts a signal that the last commit of a job returns ahead of its mail, and reports whether m was one. It bypasses transmission,
-- where newer signals would overtake it.
function take_back(c, m)
  local key = is_signal(m) and string.match(m.rest, '[|&]' .. PATTERN.returned .. '=([^&]*)')
  local job = key and c.jobs.draining[signal_job_id(m)]
  if not unfinished(job) or is_passed_over(job, key) then return false end
  m.start = true
  prepend_mail(job, 'signal', signal_key(m), signal_name(m), m.body)
  return true
end

-- start_next_job returns the job that follows one that has ended, or nothing if there may be none.
local function start_next_job(c, ended, start)
  local follower = unfinished(job_with_id(c, ended.id))
  if follower or not start then return follower end
  -- If Redis loses this step and repeats it, the start may be an earlier one. The new job's receipts must find it by its uid all the same.
  local cause = ended.id .. '|' .. random_of(ended.uid)
  local rest = string.gsub(start.rest, '([|&]parley%.uid=)([^&]*)', function(name, uid)
    return name .. sub(derive_uid(cause, 'handover'), 1, 8) .. sub(derive_uid(cause, uid), 1, 16)
  end)
  local dropped = duplicates(c, the_time, {rest})
  if dropped[1] then return end
  remember(c, the_time, {rest}, dropped)
  start_job(c, the_time, start.due and start.due > the_time and start.due, rest, start.body)
  return job_with_id(c, ended.id)
end

local function kept_start(job)
  local stored = read_field(job, FIELD.next_start) or ''
  local _, last, due, rest = find(stored, '^(%d*)\n([^\n]*)\n')
  charge(1, #stored)
  return last and {due = tonumber(due), rest = rest, body = sub(stored, last + 1)}
end

local function dead_letter(c, ended, m)
  undelivered(c, the_time, c.name, m, 'JobEnded', 'job ' .. ended.id .. ' has ended without awaiting the signal')
end

-- settle_unread is for a job that has just ended, and whose follower, if it has one, has the id now.
function settle_unread(c, ended)
  local _, drained = pending_of(ended)
  local has_drained = drained and flow_of(ended).outcome == ended.state
  local late = {}
  for _, m in ipairs(unread_signals(c, ended)) do
    local is_drained = has_drained and find(',' .. drained, ',' .. signal_name(m) .. ',', 1, true)
    if is_drained and came_with_start(m.key) and not is_passed_over(ended, m.key) then late[#late + 1] = m else dead_letter(c, ended, m) end
  end
  if #late == 0 then return end
  local start = kept_start(ended)
  local next_job = start_next_job(c, ended, start)
  if next_job then
    store_fields(next_job, FIELD.inherited, late[1].key)
    if start then keep_start(next_job, start) end
  end
  for _, m in ipairs(late) do
    m.start = true
    if next_job then
      store_signal(c, next_job, m)
    elseif is_fenced(c) then -- Redis has lost the start, and a later receipt may restore the job that has read the signal
      keep_early_signal(c, m)
    else
      dead_letter(c, ended, m)
    end
  end
end
