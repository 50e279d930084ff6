-- link: lazy
-- scheduled: messages whose time has not come. sch: number → when; schm: number → owner, time to live, rest of the header, body; schn: the numbers in their
-- order, by which they are paged.
-- lib: gaps
-- append_scheduled keeps a message until due; it has its sequence number already.
function append_scheduled(c, due, owner, ttl, rest, body)
  local id = number(c, nil)
  call('HSET', c.P .. 'schm', id, owner .. '\n' .. ttl .. '\n' .. rest .. '\n' .. body)
  call('ZADD', c.P .. 'sch', int(due), id)
  call('ZADD', c.P .. 'schn', id, id)
  if c.gate then schedule_bytes(c, rest, body) end
  c.scheduled = c.scheduled + 1
  c.dirty = true
  setdue(c, due)
  return id
end

-- parse_scheduled splits a value of schm; nothing for none. A pattern over the body would cost several times as much as copying it.
local function parse_scheduled(v)
  local _, last, owner, ttl, rest = find(v or '', '^([^\n]*)\n([^\n]*)\n([^\n]*)\n')
  if last then return owner, ttl, rest, sub(v, last + 1) end
end

local PUNCTUAL_MS = 50

-- with_due returns the rest of the header of a message that is enqueued now. If that is late, it has a mark with the time at which the message was
-- due, for its queue wait (record.ReadyAt). The mark is that of a removed property, so handlers do not see it.
function with_due(rest, due)
  if the_time - due <= PUNCTUAL_MS or find(rest, '&parley.hops=', 1, true) then return rest end -- the notes of forwarding must stay last
  return rest .. (byte(rest, -1) == 124 and '' or '&') .. 'parley.due,-=' .. int(tonumber(due)) .. '@' .. the_time_text
end

-- take_scheduled takes the message with that number out, and returns what schm had of it; nothing when that is gone.
function take_scheduled(c, id)
  local v, due = call('HGET', c.P .. 'schm', id), call('ZSCORE', c.P .. 'sch', id)
  charge(1, v and #v or 0)
  call('HDEL', c.P .. 'schm', id)
  call('ZREM', c.P .. 'sch', id)
  if call('ZREM', c.P .. 'schn', id) == 1 then note_gap(c, id) end
  c.scheduled = c.scheduled - 1
  c.dirty = true
  local owner, ttl, rest, body = parse_scheduled(v)
  if c.gate then unschedule_bytes(c, rest, body) end
  return owner, ttl, rest and with_due(rest, due or the_time), body
end
