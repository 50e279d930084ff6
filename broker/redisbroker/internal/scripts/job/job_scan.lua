-- job_scan: read what a search needs of a page of jobs, newest first. It writes nothing.
-- lib: names base entry lock stored scheduled foreign waits notify park giveback dialog transmit reach gate fairindex jobview
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: status, '' for any  3: only jobs with lower numbers, 0 for all  4: how many to look at.
-- RETURNS the number to go on below, 0 at the end; then for each job "uid|id|time of creation|1 for a child|" and its header, if it has one.
clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c or not c.jobs then return {'0'} end
local status, look_at = ARGV[2], tonumber(ARGV[4])
local needs_lock, keeps_input = shares_index(status), not find(c.gate, 'n', 1, true)
local numbers, reply = job_numbers(c, status, ARGV[3], look_at + 1), {'0'}
load_records(c, numbers)
for i, number in ipairs(numbers) do
  if i > 1 and (i > look_at or exhausted()) then
    reply[1] = numbers[i - 1]
    break
  end
  local uid, id, created, header, state, parent =
    unpack(read_fields(record_of(c.P, number), FIELD.uid, FIELD.id, FIELD.created, FIELD.header, FIELD.state, FIELD.parent))
  if needs_lock then charge(SINGLY, 0) end
  if uid and (not needs_lock or job_status(c, job_numbered(c, number)) == status) then
    if keeps_input and not header and state ~= 'completed' then header = kept_input(c, job_numbered(c, number)) end
    local summary = uid .. '|' .. id .. '|' .. created .. (parent and '|1|' or '||') .. (keeps_input and header or '')
    reply[#reply + 1] = summary
    charge(0, #summary)
  end
end
return reply
