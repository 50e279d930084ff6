-- expelled_audit: find the MalformedEnvelope dead letters that are messages of Parley, in a page of the DLQ. Release cf3bcd95 could leave a queue's
--   counter behind its stream, and then took such a message for another program's. A repair enqueues it again.
-- lib: names base entry lock stored scheduled foreign waits notify park giveback dialog transmit reach gate fairindex back jobsettle jobremove ownheader
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: only entries after this one, 0 for all  3: 1 to repair.
-- RETURNS the entry to go on after, 0 at the end; then for each difference the rule, what it wants, what is there, and 1 if it was repaired.
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c or call('HEXISTS', c.P .. 'd:reasons', 'MalformedEnvelope') == 0 then return {'0'} end
local d, after, repairs, reply = open(c.P .. 'd:'), ARGV[2], ARGV[3] == '1', {'0'}

-- message_in returns the header and body of a message with a uid, if the raw fields are exactly that.
local function message_in(raw)
  local header_size, header_at = string.match(raw, '^(%d+):()')
  if not header_size then return end
  local header = sub(raw, header_at, header_at + header_size - 1)
  local body_size = stated_body_size(header)
  if not body_size then return end
  local body = sub(raw, -body_size - 1, -2)
  if raw == #header .. ':' .. header .. ',' .. #body .. ':' .. body .. ',' then return header, body end
end

-- A resubmit that the queue rejects leaves an ordinary dead letter.
local function resubmit(number, header, body)
  local why = 'release 0.4 took this message for that of another program; resubmit it'
  local id = put(d, '5', dead_header(header, number, 'MalformedEnvelope', why, the_time_text, 0, 0, '', '', c.name), body)
  list_dead(d, number, id .. '-0', 'MalformedEnvelope')
  d.ready = d.ready + 1
  bring_back(c, now, number)
end

-- The next start took the job's number, unless the dead letter came first. Its id still names that number, unless it was started again.
local function restart_of(header, body)
  local rest = table.concat(fields(header), '|', 7, 9)
  local id, number, random = string.match(rest, '^([^|,]*).*[|&]' .. PATTERN.job .. '=(%d+)(%-[^&]*)')
  if not id or call('HGET', c.P .. JOB_KEY.ids, id) ~= number then return end
  local job = job_with_uid(c, number .. random)
  if job and job.state ~= 'active' then return end
  return function()
    if job then return update_job(c, job, FIELD.message, append_plain(c, now, 's:' .. id, '', rest, body)) end
    call('HDEL', c.P .. JOB_KEY.ids, id)
    start_job(c, now, false, (string.gsub(rest, PATTERN.job .. '=[^&]*&', '')), body)
  end
end

local function check(id, dead, raw)
  local f = fields(dead)
  if f[6] ~= 'M' then return end
  local header, body = message_in(raw)
  if not header then return end
  local repair = function() resubmit(f[12], header, body) end
  if c.jobs then repair = restart_of(header, body) end
  local repaired = repairs and repair and remove_dead(d, id, dead, raw)
  if repaired then repair() end
  local got = 'dead letter ' .. f[12] .. (repair and '' or ', whose job has ended or was started again; delete it')
  for _, text in ipairs({'a message of Parley is not malformed', 'message ' .. fields(header)[7], got, repaired and '1' or '0'}) do reply[#reply + 1] = text end
end

repeat
  local entry = call('XRANGE', d.P .. 's:5', '(' .. after, '+', 'COUNT', '1')[1]
  if entry then
    charge_entries({entry})
    check(entry[1], entry[2][1], entry[2][2] or '')
  end
  after = entry and entry[1] or '0'
until not entry or exhausted()
reply[1] = after
flush()
return reply
