-- link: lazy
-- gate: what few queues want of whoever sends to them, each by a letter in meta.gate (Gate in package define).
-- d, duplicate detection. dd: message id → when the first message with it was accepted. For ddw ms from then
-- on others with it are dropped, whatever became of the first (DD-3). An id that has a comma behind it was not the sender's, or is that of a
-- resubmitted message: it is neither looked for nor remembered.
-- lib: jobstart signalquota room outgrown
local SLACK = 10000 -- ms that ids are kept longer, so that many go at once

-- duplicates says which messages are some: place → true. rests is what stands behind the kind in their headers. It only reads.
function duplicates(c, now, rests)
  local dropped, ids, places, here = {}, {}, {}, {}
  if c.jobs then mark_repeated_jobs(c, rests, dropped) end
  if not c.gate or not find(c.gate, 'd', 1, true) then return dropped end
  for i, rest in ipairs(rests) do
    local id = string.match(rest, '^([^|,]+)|')
    if id and here[id] then
      dropped[i] = true
    elseif id then
      here[id] = true
      ids[#ids + 1] = id; places[#ids] = i
    end
  end
  for i, at in ipairs(call_chunked('ZMSCORE', c.P .. 'dd', ids, 1, #ids) or {}) do
    if at and tonumber(at) > now - c.ddw then dropped[places[i]] = true end
  end
  return dropped
end

-- remember notes the ids of the messages that are accepted now: those that duplicates did not name. It counts the others.
function remember(c, now, rests, dropped)
  local set, n = {}, 0
  for _ in pairs(dropped) do n = n + 1 end
  if n > 0 then call('HINCRBY', c.P .. 'meta', 'dups', int(n)) end
  if not c.gate or not find(c.gate, 'd', 1, true) then return end
  for i, rest in ipairs(rests) do
    local id = not dropped[i] and string.match(rest, '^([^|,]+)|')
    if id then set[#set + 1] = int(now); set[#set + 1] = id end
  end
  call_chunked('ZADD', c.P .. 'dd', set, 1, #set)
  if #set > 0 then setdue(c, now + c.ddw + SLACK) end
end

-- forget_ids drops up to most ids that are known no more. It returns when the next ones go, 0 for never, and whether more can go now.
function forget_ids(c, now, most)
  local old = call('ZRANGEBYSCORE', c.P .. 'dd', '-inf', int(now - c.ddw), 'LIMIT', '0', int(most))
  if #old > 0 then call('ZREM', c.P .. 'dd', unpack(old)) end
  local first = call('ZRANGE', c.P .. 'dd', '0', '0', 'WITHSCORES')[2]
  return first and tonumber(first) + c.ddw + SLACK or 0, #old == most
end

-- q, max_size (meta.maxsize, in bytes). What bytes counts of the queue and of both sub-queues is in it (SE-5), and what is
-- scheduled, which meta.schb counts for these queues, and the unread signals of jobs.
local NEARLY = 0.8 -- the share at which an event tells that a queue fills up

-- bytes_of is what counts of a message, by what stands behind the kind in its header.
function bytes_of(rest, body) return size_of('||||||' .. rest, body) end

function quota_used(c)
  local messages = c.bytes + open(c.P .. 'd:').bytes + open(c.P .. 't:').bytes + tonumber(call('HGET', c.P .. 'meta', 'schb') or 0)
  if c.held and c.fwd then messages = messages + bytes_in_transmission(c) end -- sends from outside line up behind those that wait
  return messages + (c.jobs and signal_bytes(c) or 0)
end

-- no_room says why a queue cannot take so many bytes more; it returns nothing when it can. Whoever may be refused for another reason asks that first.
-- The name in the text stays escaped, because the text can become a field of a dead letter's header. See lazy/room.lua for claim.
function no_room(c, now, size, claim)
  if not c.gate or not find(c.gate, 'q', 1, true) then return end
  local has = quota_used(c)
  if c.jobs and has + size > c.maxsize then
    recount_signals(c)
    has = quota_used(c)
  end
  if has + size > c.maxsize then return fmt('%s is full: it has %d of %d bytes', c.name, has, c.maxsize) end
  local reserved = c.room and reserved_bytes(c, claim, freeable_room(c)) or 0
  if has + reserved + size > c.maxsize then
    return fmt('%s is full: it has %d of %d bytes, and %d are reserved for sends that wait', c.name, has, c.maxsize, reserved)
  end
  local nearly = NEARLY * c.maxsize
  if has < nearly and has + size >= nearly and not c.told then
    c.told = true -- who asks twice in a call hears it once
    event(c, now, 'queue_filling', 'bytes', int(has + size), 'max_size', int(c.maxsize))
  end
end

-- schedule_bytes counts a message whose time has not come.
function schedule_bytes(c, rest, body)
  if find(c.gate, 'q', 1, true) then call('HINCRBY', c.P .. 'meta', 'schb', bytes_of(rest, body)) end
end

-- unschedule_bytes counts a scheduled message no more; it has left sch already. When none is left the count is 0,
-- whatever was scheduled before the queue had a quota.
function unschedule_bytes(c, rest, body)
  if not find(c.gate, 'q', 1, true) then return end
  local left = call('EXISTS', c.P .. 'sch') == 1 and tonumber(call('HGET', c.P .. 'meta', 'schb') or 0) or 0
  if rest then left = left - bytes_of(rest, body) end
  call('HSET', c.P .. 'meta', 'schb', int(math.max(left, 0)))
end

-- overfills is no_room for one message. An outgrown plugin still has room for its own, which its trials need.
function overfills(c, now, rest, body, claim)
  local is_closed = c.gate and find(c.gate, 'q', 1, true) and c.outgrown and is_outgrown(c)
  if is_closed and string.match(rest, '[|&]parley%.plugin=([^&]*)') ~= c.name then return c.name .. ' has outgrown its share of Redis' end
  return no_room(c, now, bytes_of(rest, body), claim)
end

-- first_claim is ahead of all reservations. It is for what a queue's own work sends to it: that cannot wait, and the queue may need it to drain.
function first_claim() return {source = '', since = 0} end

-- no_room_for_dialog is overfills for a dialog's message, which only its sender's max_message_size has limited. One that exceeds the whole
-- quota would wait for ever, with all later ones to its service, so it needs only a queue that is not full.
function no_room_for_dialog(c, now, rest, body)
  if not find(c.gate, 'q', 1, true) then return end
  local size = bytes_of(rest, body)
  return no_room(c, now, size > c.maxsize and 1 or size)
end

-- repeated is for one message for which there is room: it says whether that is a duplicate, which is dropped, and else remembers its id.
function repeated(c, now, rest)
  local dropped = duplicates(c, now, {rest})
  remember(c, now, {rest}, dropped)
  return dropped[1]
end
