-- due: end what has expired; delete dead letters that are kept no longer; promote what is due: retries, timers, scheduled messages, lifetimes, closed endpoints; clean up ended conversations; call for a reader where that is due
-- (external activation); name the readers whose lease ended.
-- lib: names base history entry lock stored foreign waits notify park attempt dead giveback lists dialog transmit instant lapse gate scheduled forget reach cleanup fairlimits fairrepair runtimeschedule configschedule crontimer jobcancel jobdialogcalls fullredis
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: flags (d direct writes)  3: how many of each kind at most
-- RETURNS next due ms (0: none), number promoted, 1 when more of it is due (2 when only run-time schedules are), number of expired readers, now, 1 when the clock was set
--   back since an instant by cron was armed (see instant), 1 when something waits for transmission, the blocked tasks (see tasks), the request of review_holds (see holdback), the names of these readers, then
--   kind (tm, sd or rsd), name, cron record and planned instant of each repeating timer and schedule that fired and is to be armed again
--   (rearm). One that nobody arms is named again after 5 s, so the death of a host stops no schedule; NOENT.
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c then return {'NOENT'} end
c.direct = find(ARGV[2], 'd', 1, true) ~= nil
local max = tonumber(ARGV[3])
local P, promoted, more = c.P, 0, false
local has_runtime_schedules = call('EXISTS', P .. 'rsd') == 1
local has_inputs = c.jobs and call('EXISTS', P .. JOB_KEY.inputs) == 1
local full = (has_runtime_schedules or has_inputs or c.held) and redis_is_full(c)
local overflow = c.topic and topic_overflow(c) -- schedules wait for a full topic
call('HDEL', P .. 'meta', '_')
grace(c)

local function dead_readers() return call('ZRANGEBYSCORE', P .. 'rd', '-inf', '(' .. int(now), 'LIMIT', '0', int(max)) end

-- Behind the recovery fence nothing comes due. Dead readers must still release their groups, and only a host can sweep.
if c.swept and is_fenced(c) then
  local database = recovery_of(c)
  local reason = fence_cause() .. ', and the queue waits until a host has applied the receipts of database ' .. database ..
    '. If this lasts, check parley database list; the last resort is parley database lift-fence ' .. database
  block(c, 'delivery', (string.gsub(reason, ' ', '%%20')))
  if c.actq then activate(c) end
  c.nextdue, c.dirty = now + 1000, true
  flush()
  local dead = dead_readers()
  return {int(c.nextdue), '0', '0', int(#dead), the_time_text, '0', int(call('EXISTS', P .. 'txs')), (blocked_tasks(c)), '', unpack(dead)}
end

-- each_due iterates over the due members of a sorted set while the budget lasts. numbered: they are messages, whose order matters.
local function each_due(key, numbered)
  next_task()
  local list, further, i = nil, false, 0
  if numbered then
    list, further = due_in_order(P .. key, now, 0, max)
  else
    list = call('ZRANGEBYSCORE', P .. key, '-inf', int(now), 'LIMIT', '0', int(max))
    further = #list == max
  end
  more = more or further
  return function()
    i = i + 1
    if not list[i] then return nil end
    if i > 1 and exhausted() then
      more = true
      return nil
    end
    charge(SINGLY, 0)
    return list[i]
  end
end

local function none_due() end

-- filing returns the tasks that file unread entries. Few queues need their parts.
local function filing()
  -- parts here: take backlog fresh pick whole goon
  next_task()
  return {end_sessions = function() return end_sessions(c, now, max) end, forward = function() return go_on(c, now) end}
end

if c.minexp > 0 then more = lapse_due(c, now, max) end
if c.gate and sessions_expire(c) and call('EXISTS', P .. 'xd') == 1 then more = filing().end_sessions() or more end
local resumed = {}
for m in each_due('retry', true) do
  resumed[#resumed + 1] = call('ZSCORE', P .. 'retry', m) or the_time_text
  resumed[#resumed + 1] = m
  call('ZREM', P .. 'retry', m)
  if find(m, ':', 1, true) then
    rested(c, m)
  else
    back_plain(c, {m})
    c.retrying = c.retrying - 1
    c.ready = c.ready + 1
  end
  promoted = promoted + 1
  c.dirty = true
end
if #resumed > 0 then note_resumed(c, resumed) end
if c.ready + c.locked + c.retrying == 0 then call('UNLINK', P .. 'resumed') end
local fired = {}

-- again_later names a repeating timer for rearm, and keeps it until that has happened.
local function again_later(kind, name, record, planned)
  call('HSET', P .. kind .. 'n', name, planned)
  call('ZADD', P .. kind, int(now + 5000), name)
  note_planned(c)
  fired[#fired + 1] = kind; fired[#fired + 1] = name; fired[#fired + 1] = record; fired[#fired + 1] = planned
end

if can_send(c) then
  for id in each_due('sch', true) do
    if c.jobs then
      promote_job(c, now, id)
    else
      local owner, ttl, rest, body = take_scheduled(c, id)
      if tonumber(id) <= c.last_waiting then expect_waiting_send(c) end
      if owner then append_plain(c, now, owner, ttl, rest, body) end
    end
    promoted = promoted + 1
  end
  for h in each_due('tm') do
    local at = int(tonumber(call('ZSCORE', P .. 'tm', h)))
    local cron, context = unpack(call('HMGET', P .. 'tmc', h, '+' .. h))
    local waits = cron and call('HGET', P .. 'tmn', h)
    call('ZREM', P .. 'tm', h)
    local conv = conv_get(c, h)
    if conv and cron and not waits and is_late_firing(now, at) then
      waits = at .. '!'
    elseif conv and cron and not waits then
      fire_cron_timer(c, now, h, conv, at, 0)
      promoted = promoted + 1
    elseif conv and not waits then
      append_system(c, now, h, conv, 'T', with_due(with_uid(T_TIMER .. (context or ''), derive_uid(h, at)), at), '')
      promoted = promoted + 1
    end
    if context and not cron then call('HDEL', P .. 'tmc', '+' .. h) end
    if conv and cron then again_later('tm', h, cron, waits or at) end
    c.dirty = true
  end
  for name in overflow and none_due or each_due('sd') do
    local at = int(tonumber(call('ZSCORE', P .. 'sd', name)))
    local waits = call('HGET', P .. 'sdn', name)
    local record = call('HGET', P .. 'sdr', name)
    call('ZREM', P .. 'sd', name)
    if record then
      if not waits and would_overlap(c, 'sd', name) then
        count_unsent(c, 'sd', name, 'skipped', '1')
      elseif not waits then
        run_schedule(c, now, name, at)
        promoted = promoted + 1
      end
      again_later('sd', name, record, waits or at)
    end
    c.dirty = true
  end
  for h in each_due('lt') do
    call('ZREM', P .. 'lt', h)
    local conv = conv_get(c, h)
    if conv then
      local ep = ep_get(c, h)
      if conv.txn > 0 and ep then drop_waiting(c, h, conv, ep) end
      broker_error(c, now, h, conv, '-8489', 'The dialog has exceeded the specified LIFETIME.')
      promoted = promoted + 1
    end
    c.dirty = true
  end
end

-- runtime_schedules returns whether more of them are due, and when to look again. There may be very many, so they wait while Redis is full.
local function runtime_schedules()
  local function soonest() return tonumber(call('ZRANGE', P .. 'rsd', 0, 0, 'WITHSCORES')[2] or 0) end
  if (full or overflow) and soonest() <= now then
    block(c, 'schedules', full and 'Redis%20is%20full' or 'the%20topic%20is%20full')
    return false, now + 1000
  end
  unblock(c, 'schedules')
  local more_of_others = more
  for name in each_due('rsd') do
    local cron, waits = call('HGET', P .. 'rsdr', name), call('HGET', P .. 'rsdn', name)
    local at = int(tonumber(call('ZSCORE', P .. 'rsd', name)))
    if cron and not waits and would_overlap(c, 'rsd', name) then
      count_unsent(c, 'rsd', name, 'skipped', '1')
    elseif cron and not waits then
      run_runtime_schedule(c, now, name, at)
      promoted = promoted + 1
    end
    if cron then again_later('rsd', name, string.match(cron, '^[^|]*|[^|]*'), waits or at) else call('ZREM', P .. 'rsd', name) end
  end
  more = more_of_others
  local next_run = soonest()
  return next_run > 0 and next_run <= now, next_run
end
local more_runs, run_again = false, 0
if has_runtime_schedules and can_send(c) then more_runs, run_again = runtime_schedules() end
if not has_runtime_schedules then unblock(c, 'schedules') end
if c.gate and c.fwd then more = filing().forward() or more end
flush_endpoints(c)
for h in each_due('cl') do
  call('ZREM', P .. 'cl', h)
  call('HDEL', P .. 'ep', h)
  call('HDEL', P .. 'ed', h)
  call('HDEL', P .. 'cw', h)
  c.dirty = true
end
next_task()
if call('EXISTS', P .. 'gc') == 1 then more = clean_ended(c) or more end
-- A mark of drop_waiting outlasts its messages if the stream's last entry was another conversation's.
if call('EXISTS', P .. 'txd') == 1 and call('EXISTS', P .. 'txs') == 0 then call('UNLINK', P .. 'txd') end

-- flow_control wakes the readers that a limit no longer holds back, and maintains the index of a fair queue. It returns when to look again, 0 for never.
local function flow_control()
  local soonest = 0
  local function note(at, woke)
    if at > 0 and (soonest == 0 or at < soonest) then soonest = at end
    if woke then promoted = promoted + 1 end
  end
  if c.limited then note(end_throttling(c, now)) end
  if c.fair then
    next_task()
    if (check_index(c) or fair_settings(c).reindex) and reindex_some(c) then note(now) end
    note(maintain_key_rates(c, now))
    note(check_slots(c, now))
  end
  more = more or soonest == now
  return soonest
end
local flow_again = (c.limited or c.fair) and flow_control() or 0
local call_again = c.actq and activate(c)
local ids_go, more_ids = 0, false
if c.gate and find(c.gate, 'd', 1, true) then ids_go, more_ids = forget_ids(c, now, 4000) end
local letters_go, more_letters = 0, false
next_task()
if c.kind == 'q' and c.keep > 0 then letters_go, more_letters = forget_dead(c, now) end
if c.jobs and not apply_kept_calls(c) then
  more = true
else
  for handle in each_due(JOB_KEY.dialog_checks) do check_dialog(c, handle) end
end
for number in each_due(JOB_KEY.early_due) do check_early_signal(c, number) end
if c.jobs then
  for number in each_due(JOB_KEY.cancelling) do resume_cancelling(c, number) end
  for child in each_due(JOB_KEY.unheard) do answer_again(c, child) end
  if c.jobs.records then flush_jobs(c) end -- so that what ended here counts below
end
for number in each_due(JOB_KEY.unjoined) do join_output(c, number) end
-- Hosts of cf3bcd95 evict jobs without their entries in jobs:inputs.
local jobs_go = call('EXISTS', P .. JOB_KEY.finished, P .. JOB_KEY.inputs) > 0 and evict_finished(c, now) or 0
if jobs_go > 0 and call('EXISTS', P .. JOB_KEY.inputs) == 1 then jobs_go = math.min(jobs_go, yield_inputs(c, full)) end
more = more or jobs_go == now
local dead = dead_readers()
if c.topic and c.ready <= 0 then -- what waited there may have expired or been purged
  unblock(c, 'fan-out')
  call('HDEL', P .. 'meta', 'stopped')
end
flush_endpoints(c)
local review_again, review_request = 0, ''
if c.held then
  review_again, review_request = review_holds(c, full)
  if rawget(c, 'has_resumed') and c.ready > 0 then promoted = promoted + 1 end
end
local blocked, next_due = blocked_tasks(c)
for _, k in ipairs({'retry', 'sch', 'tm', 'sd', 'lt', 'cl', 'rd', JOB_KEY.early_due, JOB_KEY.unjoined, JOB_KEY.dialog_checks,
  c.jobs and JOB_KEY.cancelling or nil, c.jobs and JOB_KEY.unheard or nil}) do
  if can_send(c) or k == 'retry' or sub(k, 1, 5) == JOB_KEY.index or k == 'cl' or k == 'rd' or k == JOB_KEY.early_due then
    local r = call('ZRANGE', P .. k, 0, 0, 'WITHSCORES')
    if r[2] then
      local s = math.ceil(tonumber(r[2]))
      if k == 'rd' then s = s + 1 end
      if k == 'sd' and overflow then s = math.max(s, now + 1000) end
      if next_due == 0 or s < next_due then next_due = s end
    end
  end
end
if c.minexp > 0 and (next_due == 0 or c.minexp < next_due) then next_due = c.minexp end
if c.gate and c.fwd and c.ready + c.retrying + c.locked > 0 and (next_due == 0 or next_due > now + 1000) then next_due = now + 1000 end
if call_again and (next_due == 0 or call_again < next_due) then next_due = call_again end
if run_again > 0 and (next_due == 0 or run_again < next_due) then next_due = run_again end
if flow_again > 0 and (next_due == 0 or flow_again < next_due) then next_due = flow_again end
if review_again > 0 and (next_due == 0 or review_again < next_due) then next_due = review_again end
if ids_go > 0 and (next_due == 0 or ids_go < next_due) then next_due = ids_go end
if jobs_go > 0 and (next_due == 0 or jobs_go < next_due) then next_due = jobs_go end
if letters_go > 0 and (next_due == 0 or letters_go < next_due) then next_due = letters_go end
if more and (next_due == 0 or next_due > now) then next_due = now end -- for the next host, should this caller die
if next_due ~= c.nextdue then c.nextdue = next_due; c.dirty = true end
flush()
local armed = call('HGET', P .. 'meta', 'planned')
local out = {int(next_due), int(promoted), (more or more_ids or more_letters) and '1' or more_runs and '2' or '0', int(#dead), the_time_text, armed and tonumber(armed) > now and '1' or '0',
  int(call('EXISTS', P .. 'txs')), blocked, review_request}
for _, d in ipairs(dead) do out[#out + 1] = d end
for _, f in ipairs(fired) do out[#out + 1] = f end
return out
