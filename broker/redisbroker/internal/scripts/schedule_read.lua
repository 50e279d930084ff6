-- schedule_read: read a run-time schedule together with the registry's revision, which fences the writes to its queues (schedule_arm).
-- lib: names
-- KEYS 1: version of the namespace.
-- ARGV 1: now in ms, unused  2: name  3: the highest revision that a queue has shown to the caller. The registry's is lower only if it
--   has lost writes, and then catches up.
-- RETURNS the revision; the entry, '' for none; its field of schedules:pending, '' for none.
local N = sub(KEYS[1], 1, -8)
local revision = call('GET', N .. 'schedules:revision') or '0'
if tonumber(revision) < tonumber(ARGV[3]) then
  call('HDEL', N .. 'schedules', '') -- a full Redis must still delete
  revision = fmt('%d', tonumber(ARGV[3]) + 1)
  call('SET', N .. 'schedules:revision', revision)
end
return {revision, call('HGET', N .. 'schedules', ARGV[2]) or '', call('HGET', N .. 'schedules:pending', ARGV[2]) or ''}
