-- job_output: read a page of a job's output.
-- lib: names base entry lock stored scheduled foreign waits notify park giveback dialog transmit reach gate fairindex jobview jobuid joboutput
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: the job's id  3: its uid, '' for the id's current job  4: its owner, '' for any  5: the number of
--   events that the reader has  6: the stamp of its last  7: for how many ms changes of jobs are to be published, 0 for none.
-- RETURNS the uid, the status, the number of events, the number of those before this page (0 if the reader's are not the job's), and the
--   page's events (job/joboutput.lua). Or an empty list.
local PAGE_TEXT = 262144
clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if c and is_fenced(c) then return fence_error(c) end
if not c or not c.jobs then return {} end
local id, uid, owner, seen = ARGV[2], ARGV[3], ARGV[4], tonumber(ARGV[5])
local job = uid == '' and job_with_id(c, id) or uid ~= '' and job_answering_to(c, id, uid)
if not job or job.id ~= id then return {} end
local out, status = output_of(job), job_status(c, job)
if owner ~= '' and read_field(job, FIELD.owner) ~= owner then return {} end
watch_job(c, job, tonumber(ARGV[7]))

local stored = tonumber(out.count)
if is_attempt_decided(out, status == 'running') then close_attempt(out) end
local function event_at(n) return out.added[n - stored] or read_field(job, FIELD.output_event .. int(n)) or '' end

local rest_of_next
if seen > 0 and string.match(event_at(seen), '^%x+') ~= ARGV[6] then seen, rest_of_next = position_after_join(job, event_at, seen, ARGV[6]) end
local reply, bytes = {job.uid, status, out.count, int(seen)}, 0
for n = seen + 1, math.min(tonumber(out.count), seen + BUDGET_ENTRIES) do
  reply[#reply + 1] = n == seen + 1 and rest_of_next or event_at(n)
  bytes = bytes + #reply[#reply]
  if bytes >= PAGE_TEXT then break end
end
return reply
