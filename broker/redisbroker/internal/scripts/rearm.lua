-- rearm: the next instant of a repeating timer or schedule that fired, or that is armed further away than it should be since the clock
-- was set back. Only the first of several hosts arms it.
-- lib: names base entry lock stored foreign waits notify park giveback dialog transmit scheduled reach gate fairindex instant crontimer
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: kind (tm timer, sd or rsd schedule, all when everything was looked at and the clock may be trusted)
--   3: handle or name  4: instant that fired, with ! if a timer's message is yet to be delivered, or = and the one it is armed for
--   5: next instant in ms, '' never; perhaps followed by a space and the number of runs that it has missed. A timer never gets one beyond its conversation's lifetime (TM-6)  6: what the clock showed when that was computed
--   Arguments 2 to 5 may follow again for further timers.
-- RETURNS how many were armed. One is not when another host had done it, or it was armed anew, cancelled or ended meanwhile, or the clock was set back
--   meanwhile: then it is named again.
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c or now < tonumber(ARGV[6]) then return 0 end
call('HDEL', c.P .. 'meta', '_') -- timers keep running on a full Redis

local function rearm(kind, name, planned, outcome)
  local next_run, missed = string.match(outcome, '^(%d*) ?(%d*)$')
  if kind == 'all' then
    note_planned(c, true)
    return 1
  end
  local waits = call('HGET', c.P .. kind .. 'n', name)
  if byte(planned, 1) == 61 then
    local at = call('ZSCORE', c.P .. kind, name)
    if waits or not at or int(tonumber(at)) ~= sub(planned, 2) then return 0 end
  elseif waits ~= planned then
    return 0
  end
  local late_firing = string.match(planned, '^(%d+)!$')
  local conversation = late_firing and conv_get(c, name)
  if conversation then
    fire_cron_timer(c, now, name, conversation, late_firing, tonumber(missed) or 0)
  elseif missed ~= '' and kind == 'tm' then
    miss_firings(c, name, tonumber(missed))
  elseif missed ~= '' then
    report_missed(c, now, kind, name, missed)
  end
  local ep = kind == 'tm' and call('HGET', c.P .. 'ep', name)
  local expires = ep and fields(ep)[7] or ''
  if next_run == '' or expires ~= '' and tonumber(next_run) > tonumber(expires) then
    call('HDEL', c.P .. kind .. 'n', name)
    call('ZREM', c.P .. kind, name)
    if kind == 'tm' then call('HDEL', c.P .. 'tmc', name, '+' .. name, '#' .. name) end
    return 0
  end
  arm_cron(c, kind, name, tonumber(next_run))
  return 1
end

local armed = rearm(unpack(ARGV, 2, 5))
for i = 7, #ARGV, 4 do armed = armed + rearm(unpack(ARGV, i, i + 3)) end
flush()
return armed
