-- job_orphans: of children that no workflow awaits, name those that can still go on, and cancel them. The call is idempotent.
-- lib: names base entry lock stored scheduled foreign waits notify park giveback dialog transmit reach gate fairindex
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: 1 to cancel them  3: who asked  then the uid of each child.
-- RETURNS for each child its id, or '' if it has ended or is ending.
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if c and is_fenced(c) then return fence_error(c) end
local cancels, reply = ARGV[2] == '1', {}
if c and cancels then call('HDEL', c.P .. 'meta', '_') end -- also on a full Redis
for i = 4, #ARGV do
  local job = c and c.jobs and unfinished(job_with_uid(c, ARGV[i]))
  local goes_on = job and job.parent and not is_ending(job)
  reply[#reply + 1] = goes_on and job.id or ''
  if goes_on and cancels then
    event(c, now, 'job_cancelled', 'message_id', job.id, 'client', ARGV[3])
    cancel_child(c, job)
  end
end
flush()
return reply
