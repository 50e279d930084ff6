-- outgrown_mark: set, renew or remove the mark of a template's plugin that has more than its share of Redis (lazy/outgrown.lua).
-- lib: names base holdback outgrown
-- KEYS 1: meta of the queue of the plugin.
-- ARGV 1: now in ms, '' for the server's  2: for how many ms the mark lasts; 0 to remove it  3: the plugin's bytes  4: the bytes from which it has grown
--   5: the queue that has most of them  6: room if a stopped plugin may get a trial, stop to stop it whatever its size, else ''
-- RETURNS NOENT, REMOVED, CLOSED, STOPPED, or NEWLY_STOPPED.
local REASON = 'memory_share'
local FIRST_PAUSE, LONGEST_PAUSE = 5000, 3600000 -- ms before a trial
local REMEMBERED_FOR = 60000 -- ms after a mark's end in which the next one continues its pauses
local now = clock(ARGV[1])
local queue = open(sub(KEYS[1], 1, -5))
if not queue then return 'NOENT' end
local lasts, bytes, margin, where, condition = tonumber(ARGV[2]), tonumber(ARGV[3]), tonumber(ARGV[4]), ARGV[5], ARGV[6]
local mark, answer = parse_outgrown(queue.outgrown), 'CLOSED'
local has_rejected_attempt = mark and mark.bytes == 0 -- whose bytes no survey finds, so without the mark it would be repeated at once
if lasts == 0 and has_rejected_attempt then return 'STOPPED' end
call('HDEL', KEYS[1], 'outgrown') -- a full Redis allows this write, and then all that follow
if lasts == 0 then return 'REMOVED' end

if not is_outgrown(queue) then
  mark = {bytes = bytes, trial_at = 0, pause = mark and now - mark.ends < REMEMBERED_FOR and mark.pause or 0}
  if mark.pause == 0 then event(queue, now, 'held_back', 'reason', REASON, 'target', where) end
end
if mark.trial_at == 0 and (condition == 'stop' or bytes > mark.bytes + margin) then
  mark.pause = math.min(math.max(2 * mark.pause, FIRST_PAUSE), LONGEST_PAUSE)
  mark.trial_at, answer = now + mark.pause, 'NEWLY_STOPPED'
  if condition == 'stop' then mark.bytes = 0 end
elseif mark.trial_at > 0 and bytes <= mark.bytes and 2 * queue.bytes >= bytes then -- what it added was consumed, and running frees the most
  mark.trial_at, mark.bytes, mark.pause = 0, bytes, FIRST_PAUSE / 2
elseif mark.trial_at > 0 and mark.trial_at <= now and condition == 'room' then
  mark.trial_at, mark.bytes = 0, bytes
elseif mark.trial_at > 0 then
  answer = 'STOPPED'
end
call('HSET', KEYS[1], 'outgrown', table.concat({int(now + lasts), int(mark.bytes), int(mark.trial_at), int(mark.pause), where}, '|'))
if mark.trial_at > 0 then close_window(queue) end
flush()
return answer
