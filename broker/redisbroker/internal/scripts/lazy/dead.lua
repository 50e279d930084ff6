-- link: lazy
-- dead: what becomes a dead letter.
-- lib: jobsettle
-- count_reason counts for good that a message of c died of reason. Handlers invent reasons: beside 100 of them the others are one.
local function count_reason(c, reason)
  local key = c.P .. 'reasons'
  if call('HLEN', key) >= 100 and call('HEXISTS', key, reason) == 0 then reason = 'other' end
  call('HINCRBY', key, reason, 1)
end

-- bury moves one entry, already consumed by the caller, to the dead-letter queue of c. last: its last error and, behind a |, its attempts (attempted).
function bury(c, now, ref, header, body, reason, desc, d, p, last, group)
  local dl, n = open(c.P .. 'd:'), int(seq_of(ref))
  charge(SINGLY, 0)
  local text, attempts = string.match(last, '^([^|]*)(.*)$')
  local id = put(dl, '5', dead_header(header, n, reason, desc, int(now), d, p, text, group or '', c.name .. attempts), body)
  list_dead(dl, n, id .. '-0', reason)
  count_reason(c, reason)
  if c.jobs then fail_job(c, header, n, reason, desc, last) end
  dl.ready = dl.ready + 1
  if c.keep > 0 then setdue(c, now + c.keep) end
  wake(dl)
  first_dead(c, now, dl, reason, int(n), string.match(fields(header)[7] or '', '^[^,]*'))
end

-- note_buried follows a bury that no attempt has caused, and that so has no span yet.
function note_buried(c, reason, header)
  note_unattempted(c, reason, string.match(fields(header)[7] or '', '^[^,]*'), header)
end
