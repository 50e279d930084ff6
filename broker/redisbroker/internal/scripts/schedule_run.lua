-- schedule_run: send one run of a schedule now, even if it is paused. Its next run stays.
-- lib: names base entry lock stored scheduled foreign waits notify park giveback dialog transmit reach gate fairindex runtimeschedule configschedule
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: flags (d direct writes, r it was set at run time)  3: number of this call, never the same twice
--   4: name, escaped  5: who asked.
-- RETURNS OK and the run's planned time, the same again when the call is repeated within a minute; OFF and the status; FULL and why; GONE when the queue does
--   not have the schedule; UNFINISHED and the planned time of the last run, when overlap is skip; NOENT.
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c then return {'NOENT'} end
local done, name = c.P .. 'done:' .. ARGV[3], ARGV[4]
local before = call('GET', done)
if before then return {'OK', before} end
if is_fenced(c) then return fence_error(c) end
if not can_send(c) then return {'OFF', c.status} end
local is_runtime = find(ARGV[2], 'r', 1, true) ~= nil
local kind = is_runtime and 'rsd' or 'sd'
local schedules = c.P .. kind
if call('HEXISTS', schedules .. 'r', name) == 0 then return {'GONE'} end
if would_overlap(c, kind, name) then return {'UNFINISHED', call('HGET', schedules .. 'l', name) or ''} end
local overflow = c.topic and topic_overflow(c)
if overflow then return {'FULL', overflow} end
c.direct = find(ARGV[2], 'd', 1, true) ~= nil

-- The planned time is the run's message id, so it must differ from those of other runs. Cron times are whole seconds.
local last, armed = tonumber(call('HGET', schedules .. 'l', name) or 0), tonumber(call('ZSCORE', schedules, name) or 0)
local planned = math.max(now, last + 1)
while planned % 1000 == 0 or planned == armed do planned = planned + 1 end
if is_runtime then run_runtime_schedule(c, now, name, int(planned)) else run_schedule(c, now, name, int(planned)) end
call('SET', done, int(planned), 'EX', '60')
event(c, now, 'schedule_run', 'name', name, 'client', ARGV[5])
c.dirty = true
flush()
return {'OK', int(planned)}
