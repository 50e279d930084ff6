-- takeout: take one waiting message out of a queue or sub-queue, whatever its status: delete it, or make a dead letter of it. Its neighbours keep
-- their places and their counts. What nothing in a conversation's sequence can do without is refused (G2): only the message that comes next may
-- become a dead letter, and none is deleted.
-- lib: names base numbering entry lock stored foreign waits notify park attempt dead giveback lists dialog transmit gate scheduled fairindex delivery
-- KEYS 1: meta of the queue or sub-queue.
-- ARGV 1: now in ms, '' for the server's  2: flags (d direct writes)  3: number of this call, never the same twice  4: sequence number, perhaps with its id  5: what
--   becomes of it: X nothing, D a dead letter  6: reason  7: description  8: for the event: the path  9: who asked
--   10: changed properties of the dead letter  11: the limit of its properties, in bytes  12: the numbering that the queue must have, '' any.
-- RETURNS OK and any line of forget_delivery, OK again when the call is repeated within a minute; GONE when no such message is there; HELD when somebody has it, or has the
--   group that its dead letter would end or park, with the reader's name, the end of its lease and its record in win; SEQUENCE, of what must not be
--   deleted, with the conversation; EARLIER with the conversation, the place in it and the place that comes next; LARGE past that limit;
--   OTHER if the number has another id; NOENT; RENUMBERED.
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c then return {'NOENT'} end
local forwarded = {}
c.direct = find(ARGV[2], 'd', 1, true) ~= nil
local P, buries = c.P, ARGV[5] == 'D'
local number, expected_id = split_number(ARGV[4])
local done = P .. 'done:' .. ARGV[3]
local changes = ARGV[10] or ''
if call('EXISTS', done) == 1 then return {'OK'} end
if is_renumbered(c, ARGV[12] or '') then return {'RENUMBERED'} end
if is_fenced(c) then return fence_error(c) end

-- find_it returns lane, stream id, header and body of the message.
local function find_it()
  if c.kind ~= 'q' then
    local id = call('ZRANGEBYSCORE', P .. 'ix', number, number, 'LIMIT', '0', '1')[1]
    if not id then return nil end
    return '5', id, read(c, id)
  end
  for lane in string.gmatch(lanes_of(c), '[^,]+') do
    local e = call('XRANGE', P .. 's:' .. lane, number, number, 'COUNT', '1')[1]
    if e then return lane, e[1], e[2][1], e[2][2] end
  end
end

local function held(reader)
  return {'HELD', reader, call('ZSCORE', P .. 'rd', reader) or '0', call('HGET', P .. 'win', reader) or ''}
end

-- next_place is the place in its conversation of the message that comes next.
local function next_place(owner)
  local resolved, early = call('HMGET', P .. 'dc', owner, '+' .. owner), {}
  local at = tonumber(resolved[1] or 0)
  for n in string.gmatch(resolved[2] or '', '%d+') do early[tonumber(n)] = true end
  for from, to in string.gmatch(conv_get(c, owner).lost or '', '(%d+)-(%d+)') do
    if at >= tonumber(from) and at < tonumber(to) then at = tonumber(to) end
  end
  while early[at] do at = at + 1 end
  return at
end

-- refused says why the message m must stay; nil when it may go.
local function refused(m)
  if m.who and m.who ~= 'backlog' and m.who ~= 'retry' and m.who ~= 'deferred' then return held(m.who) end
  if m.owner == '' then return nil end
  if m.dialog and not buries and list_of(m.ref) ~= 't' and serves_workflow(c, m.owner) then return {'SEQUENCE', m.owner} end
  if m.dialog and list_of(m.ref) == 's' then
    local place, first = tonumber(m.cseq), next_place(m.owner)
    if place >= first and not buries then return {'SEQUENCE', m.owner} end
    if place > first then return {'EARLIER', m.owner, int(place), int(first)} end
  end
  local holder = lock_parse(lock_get(c, m.g))
  local may_end_dialog = m.dialog and (c.odl == 'end' or serves_workflow(c, m.owner))
  if buries and holder ~= '' and (may_end_dialog or parks(c, m.h)) then return held(holder) end
end

-- take_out removes m, which waits, and its counts.
local function take_out(m)
  if m.who and m.who ~= 'deferred' then unfile(c, m.g, m.owner, m.ref) end
  drop(c, m.ref, m.h, m.b)
  local place = m.who == 'retry' and 'retrying' or m.who == 'deferred' and 'deferred' or 'ready'
  c[place] = c[place] - 1
  if m.dialog then gone(c, m.owner, m.cseq, m.ref) end
end

-- look returns what is known of the message, nil when it is not there: also when its conversation has ended, or others wrote it.
local function look()
  local lane, id, h, b = find_it()
  if not h then return nil end
  local m = {ref = ref_of(lane, id, h), h = h, b = b, who = holder_of(c, P .. 's:' .. lane, id), owner = '', g = ''}
  if c.kind ~= 'q' or m.who == 'deferred' then return m end -- it waits alone
  if (m.who or 'backlog') == 'backlog' and strange(c, lane, id) or not (b and find(h, '|' .. int(#b) .. '|', 1, true)) then return nil end
  m.owner, m.cseq = owner_of(h), fields(h)[3]
  m.dialog = m.owner ~= '' and byte(m.owner, 2) ~= 58
  local conv = m.dialog and conv_get(c, m.owner)
  if m.dialog and not conv then return nil end
  m.g = conv and conv.g or m.owner
  return m
end

-- scheduled takes out a message whose time has not come, and returns what look does; nothing waits behind it yet.
local function scheduled()
  if c.kind ~= 'q' or call('HEXISTS', P .. 'schm', number) == 0 then return nil end
  local owner, ttl, rest, body = take_scheduled(c, number)
  return {ref = number .. '-0', h = header_of(owner, #body, '', ttl ~= '' and int(now + ttl) or '', int(now), 'S', rest), b = body, g = ''}
end

-- outgrows_header reports whether the changes make the properties too large. m is nil for a scheduled message.
local function outgrows_header(m)
  local properties, _
  local earlier_changes = ''
  if m then
    properties = fields(m.h)[9]
    _, _, _, earlier_changes = att_parse(call('HGET', P .. 'att', m.ref), c.epoch)
  else
    properties = string.match(call('HGET', P .. 'schm', number) or '', '^[^\n]*\n[^\n]*\n[^|]*|[^|]*|([^\n]*)')
  end
  return bytes_of('||' .. put_over(properties or '', put_over(earlier_changes, changes)), '') > tonumber(ARGV[11])
end

-- stored_id is the escaped id of what look has found, or else of a scheduled message.
local function stored_id(found)
  if not found then return scheduled_id(c, number) end
  local header = fields(found.h)
  local id, owner = string.match(header[7] or '', '^[^,]*'), header[c.kind == 'q' and 1 or 10] or ''
  return id == '' and owner ~= '' and owner .. '/' .. number or id
end

local m = look()
local found_id = expected_id ~= '' and stored_id(m)
if found_id and found_id ~= expected_id then return {'OTHER'} end
local no = m and refused(m)
if no then return no end
if changes ~= '' and outgrows_header(m) then return {'LARGE'} end
call('HDEL', P .. 'meta', '_') -- also of a full Redis
if c.jobs then notice_rewind(c) end
local d, p, last, _ = 0, 0, '', nil
if m then
  local counts = call('HMGET', P .. 'att', m.ref, 'e' .. m.ref)
  local changed
  d, p, _, changed = att_parse(counts[1], c.epoch)
  last = counts[2] or ''
  if c.jobs and not buries then job_deleted(c, m.h) end -- while its failed attempts are still there
  take_out(m)
  m.h = with_changes(m.h, changed)
else
  m = scheduled()
  if not m then return {'GONE'} end
  if c.jobs and not buries then job_deleted(c, m.h) end
end
local queue = c.kind == 'q' and c or open(sub(P, 1, -3))
local id = string.match(fields(m.h)[7] or '', '^[^,]*')
if buries then
  bury(c, now, m.ref, with_changes(m.h, changes), m.b, ARGV[6], ARGV[7], d, p, last, m.g)
  if m.dialog then after_bury(c, now, m.owner, m.h, ARGV[6], m.ref) end
  if m.g ~= '' and parks(c, m.h) then park().hold(c, now, m.g, m.owner, m.ref) end
  note_unattempted(queue, ARGV[6], id, m.h)
  event(queue, now, 'message_dead_lettered', 'sequence_number', number, 'message_id', id, 'reason', ARGV[6], 'client', ARGV[9])
else
  local has_moved = (ARGV[12] or '') ~= '' -- only a move to another queue depends on earlier writes
  if not has_moved then forget_delivery(c, m.h, forwarded) end
  event(queue, now, 'message_deleted', 'path', ARGV[8], 'sequence_number', number, 'message_id', id, 'client', ARGV[9])
end
if m.g ~= '' then resume_group(c, m.g, m.who == 'retry') end
call('SET', done, 'OK', 'EX', '60')
flush()
return {'OK', forwarded[1]}
