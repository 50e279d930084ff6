-- measure: what is watched of a queue over time, beside what overview tells. It writes nothing, and reads no more of a long queue than of a short one.
-- lib: none
-- KEYS 1: meta of the queue; its dead-letter queue is looked at too.
-- ARGV 1: now in ms, '' for the server's  2: how many ms after its time something is late
-- RETURNS NOENT; or the last sequence number; how many timers, schedules and scheduled messages wait for their time, and how many of them are late;
--   when the oldest dead letter died (ms, '' when there is none); how many texts follow of the dead letters that are there, by reason: each reason
--   and its number, of about 100 reasons; these; then the same of those that ever were. Then, of a job queue, how many jobs are scheduled,
--   completed, failed, cancelled and waiting, and how many were evicted early for each cause, with commas between them; '' of another queue.
--   Then how many runs its schedules have skipped and missed, with a comma between them; '' if it has neither schedules nor such runs. Last, a topic's unrouted messages.
local call, P = redis.call, string.sub(KEYS[1], 1, -5)
local seq = call('HMGET', KEYS[1], 'name', 'seq', JOB_META.settings, 'runs_skipped', 'runs_missed', 'unrouted')
if not seq[1] then return 'NOENT' end
local now = ARGV[1]
if now == '' then
  local t = call('TIME')
  now = t[1] .. string.sub('000' .. math.floor(tonumber(t[2]) / 1000), -3)
end
local armed, late, till = 0, 0, string.format('%d', tonumber(now) - tonumber(ARGV[2]))
for _, key in ipairs({P .. 'tm', P .. 'sd', P .. 'rsd', P .. 'sch'}) do
  armed = armed + call('ZCARD', key)
  late = late + call('ZCOUNT', key, '-inf', till)
end
local first = call('XRANGE', P .. 'd:s:5', '-', '+', 'COUNT', '1')[1]
local died = first and string.match(first[2][1], '^' .. string.rep('[^|]*|', 14) .. '(%d+)') or ''
local there = call('HSCAN', P .. 'd:reasons', '0', 'COUNT', '100')[2]
local out = {seq[2] or '0', string.format('%d', armed), string.format('%d', late), died, string.format('%d', #there)}
for i = 1, #there do out[#out + 1] = there[i] end
local ever = call('HSCAN', P .. 'reasons', '0', 'COUNT', '200')[2]
for i = 1, #ever do out[#out + 1] = ever[i] end
local jobs = {}
if seq[3] and seq[3] ~= '' then
  for i, status in ipairs({JOB_INDEX.scheduled, JOB_INDEX.completed, JOB_INDEX.failed, JOB_INDEX.cancelled, JOB_INDEX.waiting}) do
    jobs[i] = string.format('%d', call('ZCARD', P .. JOB_KEY.index .. status))
  end
  for _, cause in ipairs({'max_finished', 'max_finished_bytes', 'max_size', 'maxmemory'}) do
    jobs[#jobs + 1] = call('HGET', KEYS[1], JOB_META.evicted .. cause) or '0'
  end
end
out[#out + 1] = table.concat(jobs, ',')
local has_schedules = seq[4] or seq[5] or call('EXISTS', P .. 'sdr', P .. 'rsdr') > 0
out[#out + 1] = has_schedules and (seq[4] or '0') .. ',' .. (seq[5] or '0') or ''
out[#out + 1] = seq[6] or '0'
return out
