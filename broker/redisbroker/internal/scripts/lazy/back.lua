-- link: lazy
-- back: dead letters that go back to their queue.
-- turned_away is the answer for a message that the queue which c forwards to would not take, as far as this script reaches that.
local function turned_away(c, now, rest, body)
  local reach, q = string.match(c.fwd, '^(d?)|(.*)$')
  local far = queue_at(c, namespace(c.P), reach == 'd', q)
  if far == nil then return end
  local reason, text = refusal(far, q, now, {rest = rest, body = body})
  if reason then return {reason == 'ForwardDestinationQuotaExceeded' and 'FULL' or 'REFUSED', text} end
end

-- apply_action gives the dead letter with the fields f the header that a rule's action made: owner|ttl|id|type|properties. The system's
-- properties stay, and the mark of a compressed body stays first.
local function apply_action(f, header)
  local new = fields(header)
  local properties = {new[5] ~= '' and new[5] or nil}
  for property in string.gmatch(f[9], '[^&]+') do
    if find(property, '^parley%.size,') then
      table.insert(properties, 1, property)
    elseif find(property, '^parley%.') then
      properties[#properties + 1] = property
    end
  end
  f[4], f[7], f[8], f[9] = '+' .. new[2], new[3] .. string.match(f[7], '^[^,]*(.*)$'), new[4], table.concat(properties, '&')
  f[10] = new[1]
end

-- bring_back puts the dead letter that had that number in c back to the tail of c, or, when it holds up its group (park), in its old place, once: new
-- sequence number, counts from 0, reason and description gone, message id, session, properties and trace context kept, behind the message id the original number
-- and, from the second time on, how often it came back. It returns what the script resubmit answers. Of an edit, change is the new message: rest, which
-- is the rest of its header, body, and owner, for one that had none; it is stored whatever the status of c, and the dead letter stays, with the reason MessageEdited and the number of
-- the new one. Such a dead letter goes back no more. Who brings many back in one call has them in leaving, which leave_together takes out in the end: that
-- is half the work. action is a header for apply_action, or nil or '' for none.
function bring_back(c, now, number, change, leaving, action)
  local d = open(c.P .. 'd:')
  local r = call('ZRANGEBYSCORE', d.P .. 'ix', number, number, 'LIMIT', '0', '1')
  if not r[1] then
    local new = call('ZRANGEBYSCORE', c.P .. 'rs', number, number, 'LIMIT', '0', '1')
    if new[1] then return {'DONE', new[1]} end
    return {'GONE'}
  end
  if not change and not can_send(c) then return {'OFF', c.status} end
  local id = r[1]
  local h, b = read(d, id)
  if not h then return {'GONE'} end
  local at, handed = dead_at(d, id)
  if not at then return {'LOCKED'} end
  local f = dead_fields(h)
  if f[6] == 'M' or f[13] == 'MalformedEnvelope' and f[5] == '' then return {'MALFORMED'} end
  if f[13] == 'MessageEdited' then return {'DONE', call('ZRANGEBYSCORE', c.P .. 'rs', number, number, 'LIMIT', '0', '1')[1] or '0'} end
  if action and action ~= '' then apply_action(f, action) end
  local owner, cseq, old = f[10], f[11], b
  if change then
    local r = fields(change.rest)
    f[7], f[8], f[9], b = r[1] .. string.match(f[7], '^[^,]*(.*)$'), r[2], r[3], change.body
    if owner == '' then owner = change.owner end
  end
  if lacks_session(c, owner) then return {'SESSION'} end
  local rest = rest_again(f)
  local dialog = owner ~= '' and sub(owner, 1, 2) ~= 's:'
  local no = c.fwd and not change and not dialog and turned_away(c, now, rest, b)
  if no then return no end
  local conv
  if dialog then
    conv = conv_get(c, owner)
    if not conv then return {'ENDED'} end
  end
  local g = f[19] or ''
  local place = c.parked and g ~= '' and park().find(c, g, f[12], nil)
  local job = c.jobs and reopen_job(c, h)
  local all = leaving or {new = {}, reasons = {}}
  all[#all + 1] = id
  all.reasons[id] = f[13]
  if not leaving or c.parked then -- whoever it holds up goes on behind it
    consume(d, {id}, 1, 1, all.reasons)
    all[#all] = nil
  end
  uncount_dead(d, id, size_of(h, old), at, handed)

  local ttl = not dialog and string.match(f[4], '^%+(%d+)$') or '' -- its own begins anew
  local new
  if dialog then c.cvd[owner] = true end
  if dialog and f[6] == 'S' then count_skipped(c, owner, -1) end
  if dialog and (f[6] == 'T' or f[6] == 'E') then
    local at = c.seq + 1
    append_system(c, now, owner, conv, f[6], rest, b, cseq)
    new = int(at)
  elseif place then
    local enqueued = int(now)
    if dialog then -- retained rows are ordered by that time, so it keeps its own with its place; its wait in the queue begins now
      enqueued = f[5]
      rest = string.gsub(rest, '([|&])parley%.due,%-=[^&]*&?', '%1')
      rest = rest .. (find(rest, '[|&]$') and '' or '&') .. 'parley.due,-=' .. int(now) .. '@' .. enqueued
    end
    local head = header_of(owner, #b, cseq, ttl ~= '' and int(now + ttl) or '', enqueued, f[6], rest)
    new = park().put_back(c, g, owner, place, head, b)
    if dialog then conv.w = conv.w + 1 end
    local at = expiry_of(head, c.ttl)
    if at then expires(c, new .. '-' .. place .. '/b', at) end
  elseif dialog then
    new = put(c, conv.lane, header_of(owner, #b, cseq, '', int(now), f[6], rest), b)
    conv.w = conv.w + 1
    c.ready = c.ready + 1
    wake(c)
  elseif job then
    new = lazy.requeue_job(c, job, rest, b)
  else
    new = append_plain(c, now, owner, ttl, rest, b)
  end
  all.new[#all.new + 1] = number; all.new[#all.new + 1] = new
  if not leaving then leave_together(c, all) end
  if change then keep_edited(d, h, old, new) end
  return {'OK', new}
end

-- leave_together takes the dead letters in leaving out of their queue, and notes which numbers they have now.
function leave_together(c, leaving)
  consume(open(c.P .. 'd:'), leaving, 1, #leaving, leaving.reasons)
  if #leaving.new == 0 then return end
  call('ZADD', c.P .. 'rs', unpack(leaving.new))
  local many = call('ZCARD', c.P .. 'rs') - 10000
  if many > 0 then call('ZPOPMIN', c.P .. 'rs', int(many)) end
end

-- keep_edited keeps the dead letter for which the message new stands.
function keep_edited(d, h, b, new)
  local f = dead_fields(h)
  local before = f[13] ~= 'MessageBeingEdited' and f[13] .. f[14] ~= '' and '; before it was ' .. f[13] .. ': ' .. f[14] or ''
  f[13], f[14] = 'MessageEdited', 'message ' .. new .. ' stands for it' .. before
  local id = put(d, '5', table.concat(f, '|'), b)
  list_dead(d, f[12], id .. '-0', f[13])
  d.ready = d.ready + 1
end
