-- link: lazy
-- handled: the messages of a receipt that no turn applies, if they cannot wait for a redelivery: a TTL or an END would remove
-- them, and a dialog's retained rows must precede those of the replies. So the receipt consumes them, as its turn would have.
-- lib: lists retain attempt dead giveback
local MARK_LIFETIME = '3600000' -- ms. Most marks are for live readers, whose turns do not delete them.

-- parse_handled reads the effect H, which listHandled in internal/effect writes. Only a message that the handler dead-lettered has a reason.
-- A plain or session message has no handle.
function parse_handled(lines)
  local messages = {}
  for text in string.gmatch(lines, '[^\n]+') do
    local ref, handle, place, uid, enqueued, resubmitted, reason, description, host = unpack((fields(text)))
    local is_deferred = reason == 'deferred' and not description
    messages[#messages + 1] = {
      ref = ref, handle = handle, place = tonumber(place), uid = uid, enqueued = enqueued, resubmitted = resubmitted,
      reason = not is_deferred and reason, description = description, host = host, is_deferred = is_deferred,
    }
  end
  return messages
end

-- is_header_of ignores the ref, since sequence numbers repeat after Redis has lost writes.
local function is_header_of(message, header)
  local handle, _, place, _, enqueued, kind, id = unpack((fields(header or '')))
  if not header then return false end
  if sub(handle, 1, 2) == 's:' then handle = '' end
  if handle ~= message.handle or (string.match(id or '', ',(%d+)') or '0') ~= message.resubmitted then return false end
  if message.uid ~= '' then return string.match(header, '[|&]parley%.uid=([^&|]*)') == message.uid end
  if handle == '' then return enqueued == message.enqueued end
  if kind == 'E' then return list_of(message.ref) == 'e' end -- each side gets one Error at most
  return (tonumber(place) or -1) == message.place and (kind == 'D' or enqueued == message.enqueued)
end

local function place_at(c, list, index)
  local ref = call('LINDEX', list, int(index))
  local header = ref and read(c, ref)
  return header and tonumber(fields(header)[3]) or -1
end

local function backlog_of(c, conv, message) return line(c, conv.g, message.handle) .. list_of(message.ref) end

local function awaits_commit(c, conv, message)
  local resolved = tonumber(call('HGET', c.P .. 'dc', message.handle) or 0)
  return list_of(message.ref) == 's' and message.place >= resolved and message.place < conv.rcv
end

-- index_in bisects a conversation's backlog, whose places ascend.
local function index_in(c, list, place)
  local low, high = 0, call('LLEN', list) - 1
  while low < high do
    local middle = floor((low + high) / 2)
    if place_at(c, list, middle) < place then low = middle + 1 else high = middle end
  end
  return low
end

local function load_from(c, message, ref)
  if not ref then return false end
  local header, body = read(c, ref)
  if not is_header_of(message, header) then return false end
  message.ref, message.header, message.body = ref, header, body
  return true
end

local function holder_of_message(c, message)
  local stream, id = lane_of(c, message.ref)
  return (holder_of(c, stream, id, true))
end

-- find_expiring is find_handled for a plain or session message. Only a filed message can be deferred.
local function find_expiring(c, message)
  while load_from(c, message, message.ref) and message.is_deferred and not holder_of_message(c, message) do
    message.header = nil -- filing may remove it
    if not file_all(c, the_time, PAGE_ENTRIES) then
      load_from(c, message, message.ref)
      break
    end
    if exhausted() then return false end
  end
  return true
end

-- find_handled loads those of the messages that Redis has. One that was lost and sent again has another ref, which only its conversation's
-- backlog can tell. It reports false if the budget ran out while it filed unread messages for that.
function find_handled(c, messages)
  for _, message in ipairs(messages) do
    if message.handle == '' and not find_expiring(c, message) then return false end
    local conv = message.handle ~= '' and conv_get(c, message.handle)
    if conv and not load_from(c, message, message.ref) then
      local list = backlog_of(c, conv, message)
      while awaits_commit(c, conv, message) and place_at(c, list, -1) < message.place and file_all(c, the_time, PAGE_ENTRIES) do
        if exhausted() then return false end
      end
      if not load_from(c, message, call('LINDEX', list, '0')) then
        load_from(c, message, call('LINDEX', list, int(index_in(c, list, message.place))))
      end
    end
  end
  return true
end

local function consume_message(c, conv, message)
  local ref, handle = message.ref, message.handle
  local holder = holder_of_message(c, message)
  if message.reason then
    message.counts, message.errors = unpack(call('HMGET', c.P .. 'att', ref, 'e' .. ref))
  elseif c.retention then
    retain_received(c, the_time, {ref}, 1, 1)
  end
  if holder then unfile(c, conv.g, handle, ref) end
  drop(c, ref, message.header, message.body)
  if holder == 'retry' then c.retrying = c.retrying - 1 else c.ready = c.ready - 1 end
  if not skip_in_sequence(c, handle, conv, message.place, ref) then gone(c, handle, fields(message.header)[3], ref) end
  resume_group(c, conv.g, holder == 'retry')
  message.consumed_from = conv.g
end

-- mark_handled tells expire that a message has committed. Its reader may be dead, and the TTL may end before the lock does.
local function mark_handled(c, message)
  if not c.dttl or message.reason or message.is_deferred then return end
  call('SET', c.P .. 'handled:' .. message.ref, message.enqueued, 'PX', MARK_LIFETIME)
end

local function consume_expiring(c, message)
  local ref, group, holder = message.ref, owner_of(message.header), holder_of_message(c, message)
  if holder == 'deferred' or message.is_deferred and not holder then return end
  local is_locked = holder and holder ~= 'backlog' and holder ~= 'retry'
  if is_locked then return mark_handled(c, message) end
  if group ~= '' and lock_parse(lock_get(c, group)) ~= '' then return end
  message.counts, message.errors = unpack(call('HMGET', c.P .. 'att', ref, 'e' .. ref))
  if holder then unfile(c, group, group, ref) end
  if message.is_deferred then defer(c, {ref}) else drop(c, ref, message.header, message.body) end
  if holder == 'retry' then c.retrying = c.retrying - 1 else c.ready = c.ready - 1 end
  if group ~= '' then resume_group(c, group, holder == 'retry') end
  message.consumed_from = group
end

-- withdraw_expiry removes the dead letter that a message's TTL made, unless somebody has it, and returns the message's header and body.
local function withdraw_expiry(c, message)
  local dead_letters, seq = open(c.P .. 'd:'), int(seq_of(message.ref))
  local id = call('ZRANGEBYSCORE', dead_letters.P .. 'ix', seq, seq, 'LIMIT', '0', '1')[1]
  if not id then return end
  local stored, body = read(dead_letters, id)
  local values = dead_fields(stored or '')
  local ttl, enqueued, owner, reason = tonumber(values[4]), values[5], values[10], values[13]
  if reason ~= 'TTLExpiredException' then return end
  local header = header_of(owner, #body, '', ttl and int(enqueued + ttl) or '', enqueued, values[6], table.concat(values, '|', 7, 9))
  local place, was_delivered = dead_at(dead_letters, id)
  if not (place and is_header_of(message, header)) then return end
  uncount_dead(dead_letters, id, size_of(stored, body), place, was_delivered)
  consume(dead_letters, {id}, 1, 1)
  return header, body
end

local function take_expired_copy(c, message)
  local key = c.P .. 'expired:' .. message.ref
  local header, body = unpack(call('HMGET', key, 'header', 'body'))
  if not is_header_of(message, header) then return end
  charge(1, #body)
  call('UNLINK', key)
  return header, body
end

-- reclaim_expired is for a message that expired between its commit and the sweep. A deferred one would have expired anyway.
local function reclaim_expired(c, message)
  if message.is_deferred then return end
  message.header, message.body = withdraw_expiry(c, message)
  if not message.header then message.header, message.body = take_expired_copy(c, message) end
  message.consumed_from = message.header and owner_of(message.header)
end

-- consume_handled precedes the receipt's effects. If a conversation has moved to a locked group, its messages are left to the inbox.
function consume_handled(c, messages)
  for _, message in ipairs(messages) do
    if message.handle == '' then
      if message.header then consume_expiring(c, message) else reclaim_expired(c, message) end
    end
    local conv = message.handle ~= '' and conv_get(c, message.handle)
    local is_in_sequence = conv and list_of(message.ref) == 's'
    if is_in_sequence and message.reason then conv.is_dead_lettering = true end
    if conv and message.header and lock_parse(lock_get(c, conv.g)) == '' then
      consume_message(c, conv, message)
    elseif is_in_sequence and not message.reason then
      note_committed(c, message.handle, conv, message.place)
    end
  end
end

local function dead_letter_message(c, message)
  local conv = message.handle ~= '' and conv_get(c, message.handle)
  local is_of_session = message.handle == '' and message.consumed_from ~= ''
  local is_parking = (conv or is_of_session) and parks(c, message.header)
  local group = is_parking and conv and conv.g or message.consumed_from
  local deliveries, rollbacks, _, changes = att_parse(message.counts, c.epoch)
  local header = with_changes(message.header, changes)
  local attempts = buried(message.errors or '', the_time, '|' .. message.host, message.reason)
  bury(c, the_time, message.ref, header, message.body, message.reason, message.description, deliveries, rollbacks, attempts, group)
  if message.handle ~= '' then after_bury(c, the_time, message.handle, header, message.reason, message.ref) end
  if is_parking then
    park().hold(c, the_time, group, owner_of(header), message.ref)
    resume_group(c, group, false)
  end
end

-- dead_letter_handled follows the effects, because a dead letter may end or park its conversation.
function dead_letter_handled(c, messages)
  for _, message in ipairs(messages) do
    if message.consumed_from and message.reason then dead_letter_message(c, message) end
  end
end
