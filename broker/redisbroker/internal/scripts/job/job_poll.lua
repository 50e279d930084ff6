-- job_poll: a stamp of each watched job, which differs once its waiters or the readers of its output would see a change.
-- lib: names base entry lock stored scheduled foreign waits notify park giveback dialog transmit reach gate fairindex jobview
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: for how many ms changes of jobs are to be published  3…: the jobs' uids.
-- RETURNS for as many uids as the budget allows, the stamp, or '' if no record has that uid.
clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if c and is_fenced(c) then return fence_error(c) end
local STAMPED = {
  FIELD.uid, FIELD.id, FIELD.state, FIELD.message, FIELD.attempts, FIELD.due, FIELD.cancel, FIELD.took, FIELD.after, FIELD.priority, FIELD.progress,
  FIELD.flow, FIELD.waits, FIELD.digest, FIELD.rerun, FIELD.output, FIELD.output_state .. OUTPUT.stamp, FIELD.output_state .. OUTPUT.phase,
}
local is_watched = false

local function stamp_of(uid)
  local values = read_fields(record_of(c.P, string.match(uid, '^%d*')), unpack(STAMPED))
  if values[1] ~= uid then return '' end
  local job = {id = values[2], state = values[3]}
  if not is_watched and unfinished(job) then
    is_watched = true
    watch_job(c, job, tonumber(ARGV[2]))
  end
  for i = 1, #STAMPED do values[i] = values[i] or '' end
  local text = job_status(c, job) .. table.concat(values, '|')
  charge(0, #text)
  return sub(redis.sha1hex(text), 1, 12)
end

local reply = {}
for i = 3, #ARGV do
  reply[#reply + 1] = c and c.jobs and stamp_of(ARGV[i]) or ''
  charge(1 + SINGLY, 0)
  if exhausted() then break end
end
return reply
