-- job_evict: evict finished jobs because Redis needs their memory, and list the next ones. The call is idempotent.
-- lib: names base entry lock stored scheduled foreign waits notify park giveback dialog transmit reach gate fairindex jobrecord
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: evict the jobs that ended by this time, 0 for none  3: how many to list at most.
-- RETURNS how many finished jobs are left, their size, the size of their large inputs, and in how many ms the first job that is not listed may be
--   evicted (-1 if there is none); then the time and size of each listed job, oldest first. Or an empty list.
clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c or is_fenced(c) then return {} end
if ARGV[2] ~= '0' then
  call('HDEL', KEYS[1], '_') -- also on a full Redis
  yield_finished(c, tonumber(ARGV[2]))
  c.dirty = true
  flush()
end
local key, most, settings = c.P .. JOB_KEY.finished, tonumber(ARGV[3]), job_settings(c)
local reply = {int(call('LLEN', key)), int(settings.bytes), int(settings.input_bytes), '-1'}
for i, entry in ipairs(call('LRANGE', key, '0', int(most))) do
  local time, _, _, size = parse_finished(entry)
  local wait = ms_until_evictable(time)
  if wait > 0 or i > most then
    reply[4] = int(wait)
    break
  end
  reply[#reply + 1] = int(time)
  reply[#reply + 1] = int(size)
end
return reply
