-- job_journal: read pages of a workflow's journal, and behind its last page the oldest mail. It writes nothing.
-- lib: names base entry lock stored scheduled foreign waits notify park giveback dialog transmit reach gate fairindex jobrecord
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: the job's uid  3: the first page, from 0  4: items of mail at most.
-- RETURNS the head (journal_head), the failed attempts of its message, the number of items in the mail, the number of pages that follow, these
--   pages, and then mail; a comma and a traceparent may follow its kind. Or an empty list if the job has no journal.
clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
local job = c and c.jobs and job_with_uid(c, ARGV[2])
if not (job and job.flow) then return {} end
local first, most_mail = tonumber(ARGV[3]), tonumber(ARGV[4])
local mail = call('LLEN', mail_key(job))
local reply = {journal_head(job), job.state == 'active' and call('HGET', c.P .. 'att', 'e' .. ref_of_job(job)) or '', int(mail), '0'}

-- add_items reads one item at a time, since their sizes are not known. It returns how many it added, at least one if there is any.
local function add_items(key, from, to)
  for index = from, to - 1 do
    local item = call('LINDEX', key, int(index))
    if not item then return index - from end
    reply[#reply + 1] = item
    charge(1, #item)
    if exhausted() then return index - from + 1 end
  end
  return math.max(to - from, 0)
end

local total = flow_of(job).pages
local pages = add_items(journal_key(job), first, total)
reply[4] = int(pages)
if first + pages >= total then add_items(mail_key(job), 0, math.min(mail, most_mail)) end
for i = 5 + pages, #reply do
  local key = string.match(reply[i], '^signal|([^|]*)')
  local sender = key and read_field(job, FIELD.sender .. key)
  if sender then reply[i] = 'signal,' .. sender .. sub(reply[i], #'signal|') end
end
return reply
