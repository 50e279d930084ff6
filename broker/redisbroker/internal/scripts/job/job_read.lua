-- job_read: read jobs by their uids, without their results. It writes nothing.
-- lib: names base entry lock stored scheduled foreign waits notify park giveback dialog transmit reach gate fairindex jobview
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: 0 for no inputs, 1 for whole ones, or how many bytes of each uncompressed one
--   3…: the uids.
-- RETURNS for as many uids as the budget allows, the job (job/jobview.lua) or an empty list.
clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
local reply = {}
if c and c.jobs then load_records(c, {unpack(ARGV, 3, math.min(#ARGV, PAGE_ENTRIES))}) end
for i = 3, #ARGV do
  local job = c and c.jobs and job_with_uid(c, ARGV[i])
  local described = job and describe_job(c, job, false) or {}
  if job and ARGV[2] ~= '0' then
    local header, body = kept_input(c, job)
    local can_be_cut = body and not find(header or '', 'parley.size,', 1, true)
    if can_be_cut and ARGV[2] ~= '1' then body = sub(body, 1, tonumber(ARGV[2])) end
    for _, text in ipairs({FIELD.header, header or '', body and FIELD.input or nil, body or nil}) do described[#described + 1] = text end
  end
  reply[#reply + 1] = described
  charge(SINGLY, 0)
  if exhausted() then break end
end
return reply
