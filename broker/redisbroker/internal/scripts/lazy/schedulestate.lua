-- link: lazy
-- schedulestate: what a queue knows about the runs of a schedule. kind is sd for one of a config file and rsd for a run-time one, and begins
-- the names of its keys. The hash <kind>s has name → the sequence number of the last run, name|skipped and name|missed.
-- The sorted set skips has <kind>|name → the runs that it has skipped in a row.
-- lib: instant
local MISSED_EVENTS_PER_MINUTE = 100 -- an outage of many schedules must not push all other events out of the stream

-- timing_of returns the spec and zone with which a record or a handover begins. While they stay, so does the next run.
function timing_of(record) return string.match(record or '', '^[^|]*|[^|]*') end

-- handover_of returns what another queue needs to continue the schedule: spec|zone|next run|fired run|last run.
function handover_of(queue, kind, name, record)
  local prefix = queue.P .. kind
  local armed = call('ZSCORE', prefix, name)
  local fired, last_run = call('HGET', prefix .. 'n', name), call('HGET', prefix .. 'l', name)
  return table.concat({timing_of(record), armed and int(tonumber(armed)) or '', fired or '', last_run or ''}, '|')
end

-- take_over continues a schedule from a handover, and reports whether that has armed it. timing is nil while it is paused.
function take_over(queue, kind, name, handover, timing)
  local next_run, fired, last_run = string.match(handover, '|(%d*)|(%d*)|(%d*)$')
  if not next_run then return false end
  if last_run ~= '' then call('HSET', queue.P .. kind .. 'l', name, last_run) end
  if next_run == '' or timing_of(handover) ~= timing then return false end
  arm_cron(queue, kind, name, tonumber(next_run))
  if fired ~= '' then call('HSET', queue.P .. kind .. 'n', name, fired) end
  return true
end

function end_skips(queue, kind, name) call('ZREM', queue.P .. 'skips', kind .. '|' .. name) end

function forget_runs(queue, kind, name)
  call('HDEL', queue.P .. kind .. 's', name, name .. '|skipped', name .. '|missed')
  end_skips(queue, kind, name)
end

-- count_unsent counts runs for the schedule and for its queue. reason is skipped or missed. A conversation's timer, of kind tm, has no count.
function count_unsent(queue, kind, name, reason, runs)
  if kind ~= 'tm' then call('HINCRBY', queue.P .. kind .. 's', name .. '|' .. reason, runs) end
  call('HINCRBY', queue.P .. 'meta', 'runs_' .. reason, runs)
  if reason ~= 'skipped' then return end
  local key, member = queue.P .. 'skips', kind .. '|' .. name
  call('ZADD', key, int((call('ZSCORE', key, member) or 0) + runs), member) -- ZINCRBY is not among the rights of existing ACL users
end

function report_missed(queue, now, kind, name, runs)
  count_unsent(queue, kind, name, 'missed', runs)
  local minute = int(floor(now / 60000))
  local events = tonumber(string.match(call('HGET', queue.P .. 'meta', 'missed_events') or '', '^' .. minute .. '|(%d+)$') or 0)
  if events >= MISSED_EVENTS_PER_MINUTE then return end
  call('HSET', queue.P .. 'meta', 'missed_events', minute .. '|' .. int(events + 1))
  event(queue, now, 'schedule_missed', kind == 'tm' and 'conversation_handle' or 'name', name, 'runs', runs)
end
