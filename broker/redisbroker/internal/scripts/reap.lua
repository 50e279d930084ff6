-- reap: a reader whose lease has ended is dead or fenced. Its announced units are counted: exactly when a slot held one, as
-- uncertain when a slot held several; everything goes back, at once and at the front. A lease that was granted by a server which has
-- since been replaced, or started anew, counts nothing: its reader may have done what that server lost. What a host's reader held is told by an event host_lost.
-- The attempt of a job that is being cancelled is not counted either, so that the job cannot fail first. Nor is a suspect that its holder
-- had not admitted yet, since it never reached a handler. A reader that makes batches moves first deliveries between slots, so those are uncertain.
-- lib: names base history entry lock readers stored foreign waits notify park attempt dead giveback dialog transmit tokens fairindex scheduled reach gate jobcancel
-- KEYS 1: meta of the queue or sub-queue.
-- ARGV 1: now in ms, '' for the server's  2: reader  3: flags (d direct writes)  4: 1: peek-lock that expired, not a host's death
--   5: start and end, in ms relative to now, of an outage that the caller saw, or ''. A lease that ended in it could not be renewed: it is
--   neither counted nor reported.  6: the latest end of a lock that was not renewed after a host shut down its API, or ''.
-- RETURNS LIVE when the lease has not ended, GONE when there is no such reader, else DEAD and for each message of an announced
--   unit: ref, header, counts before, what followed ('uncertain' when not counted, 'excused' of such a lock token).
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c then return {'GONE'} end
c.direct = find(ARGV[3], 'd', 1, true) ~= nil
local name = ARGV[2]
local lease = call('ZSCORE', c.P .. 'rd', name)
if not lease then return {'GONE'} end
if tonumber(lease) >= now then return {'LIVE'} end
call('HDEL', c.P .. 'meta', '_')
c.ended_lease = tonumber(lease)
local outage_start, outage_end = string.match(ARGV[5] or '', '^(%S+) (%S+)$')
local in_outage = outage_start and tonumber(lease) >= now + tonumber(outage_start) and tonumber(lease) <= now + tonumber(outage_end)
local innocent = tonumber(lease) <= grace(c) or in_outage
local why = ARGV[4] == '1' and 'LeaseLost: the lock expired before the message was settled' or
  'HostCrash: the host died or stalled past its lease'
local record = call('HGET', c.P .. 'win', name) or ''
local client = ARGV[4] == '1' and string.match(record, '\n@([^\n]*)') or client_of(name)
local made_by = '|' .. (client or '') .. ',,'
local screens_suspects = find(name, '^r:.*:%d+si?$') or find(record, '\nscreened\n', 1, true)
local batches_line = string.match(record, '\n(batches\n)')
local list, per, known, have, held = units(c, name), {}, {}, {}, pending(c, name)
for _, r in ipairs(held) do have[r] = true end
for _, u in ipairs(list) do
  local suspect = screens_suspects and stored_suspect_state(c, u.refs[1])
  u.is_unstarted, u.is_apart = suspect == 'waiting', suspect == 'running'
  u.is_batched = batches_line and u.g == '' and call('HEXISTS', c.P .. 'att', u.refs[1]) == 0
  if not (u.is_unstarted or u.is_batched) then per[u.slot] = (per[u.slot] or 0) + 1 end
  u.cancelled_job = c.jobs and cancelling_job(c, u.g)
  if not (innocent or u.cancelled_job or u.is_unstarted) then
    for _, r in ipairs(u.refs) do known[r] = true end
  end
end
local out = {'DEAD'}
local shared = ARGV[4] == '1' and list[1] and leave_lock(c, list[1].g, name)

-- report adds the messages refs to the reply.
local function report(refs, what)
  local atts = hmget(c.P .. 'att', refs, #refs)
  for i, r in ipairs(refs) do
    local d, p, _, changes = att_parse(atts[i], c.epoch)
    local header = read(c, r)
    header = header and with_changes(header, changes) or ''
    local job = c.jobs and job_in(c, header)
    if job and job.flow then -- these name the trace and the step
      header = header .. '&' .. PROPERTY.journal .. '=' .. journal_head(job) .. '&' .. step_property(job)
    end
    out[#out + 1] = r
    out[#out + 1] = header
    out[#out + 1] = int(d) .. ',' .. int(p)
    out[#out + 1] = what
  end
end

if ARGV[4] == '1' and list[1] and not list[1].is_unstarted then
  if innocent or list[1].cancelled_job then report(list[1].refs, 'excused') else count_settled(c, 0, 1) end
end
orphans(c, now, name, known, list)

-- A worker on the HTTP API cannot renew while its host is stopped. It may also have crashed and taken the host down with it, so only
-- the first such attempt of a message is uncertain. The same holds for a message that a worker has prefetched.
local is_api_lock = ARGV[4] == '1' and sub(client or '', 1, #'token:') == 'token:'
local is_stranded = false
if held[1] and (is_api_lock and tonumber(lease) <= (tonumber(ARGV[6]) or 0) or find(record, '\nprefetched\n', 1, true)) then
  local _, _, uncertain_attempts = att_parse(call('HGET', c.P .. 'att', held[1]), c.epoch)
  is_stranded = uncertain_attempts == 0
end

-- fail_unit counts and returns the messages refs of unit u.
local function fail_unit(u, refs, counted)
  local at = #out
  report(refs, '')
  charge(SINGLY, 0)
  local error_text = u.is_apart and string.match(why, '^%a+: ') .. died_apart() or why
  local what = fail(c, now, u.g, refs, error_text .. made_by, 0, 0, counted, sub(name, 1, 2) == 'r:' and sub(name, -1) == 'i' and 'maybe committed' or true)
  for i = at + 4, #out, 4 do out[i] = counted and what or 'uncertain' end
end

-- The units of a slot go together, since their number decides how they count. Slots beyond the budget stay in the record for the next call.
local RESUMED = '#reaping\n'
local resumed = sub(record, 1, #RESUMED) == RESUMED
local slots, of_slot, later, failed, unsure = {}, {}, {}, 0, 0
for _, u in ipairs(innocent and {} or list) do
  if not (u.cancelled_job or u.is_unstarted) then
    if not of_slot[u.slot] then slots[#slots + 1], of_slot[u.slot] = u.slot, {} end
    table.insert(of_slot[u.slot], u)
  end
end
for i, slot in ipairs(slots) do
  local postponed = i > 1 and exhausted()
  for _, u in ipairs(of_slot[slot]) do
    local refs = present(have, u.refs)
    local counted = per[u.slot] == 1 and not (is_stranded or u.is_batched)
    if counted then failed = failed + #refs else unsure = unsure + #refs end
    if postponed and (#refs > 0 or u.g ~= '') then -- orphans has dealt with a plain message that is gone
      later[#later + 1] = win_line(slot, table.concat(u.refs, ','), u.g)
    elseif #refs > 0 then
      fail_unit(u, refs, counted)
    end
  end
  if not postponed then unlock(c, name, of_slot[slot]) end
end
for _, u in ipairs(list) do
  if u.cancelled_job then -- orphans has released its message
    unlock(c, name, {u})
    if not exhausted() then resume_cancelling(c, u.cancelled_job.number) end
  end
end
if #held > 0 and ARGV[4] ~= '1' and not resumed and not in_outage then
  local numbers = {}
  for i, r in ipairs(held) do numbers[i] = seq_of(r) end
  table.sort(numbers)
  for i = 1, #numbers do numbers[i] = i <= 10 and int(numbers[i]) or nil end
  event(c.kind == 'q' and c or open(sub(c.P, 1, -3)), now, 'host_lost', 'host', client_of(name) or name, 'reader', name,
    'messages', int(#held), 'sequence_numbers', table.concat(numbers, ','), 'attempts', int(failed), 'uncertain', int(unsure))
end
if #later > 0 then -- due names the reader again
  call('HSET', c.P .. 'win', name, RESUMED .. (batches_line or '') .. table.concat(later))
  flush()
  return out
end
unlock(c, name, list)
if shared and c.odl == 'end' then forget_ended(c, list[1].g, {}) end
forget_reader(c, name)
wake(c)
flush()
return out
