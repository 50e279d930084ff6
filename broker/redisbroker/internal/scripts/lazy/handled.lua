-- link: lazy
-- handled: the dialog messages of a receipt that no turn applies. They cannot wait for a redelivery, as other messages do: an END would discard
-- them, and their retained rows must precede those of the replies. So the receipt consumes them, as its turn would have.
-- lib: lists retain attempt dead

-- parse_handled reads the effect H, which listHandled in internal/effect writes. Only a message that the handler dead-lettered has a reason.
function parse_handled(lines)
  local messages = {}
  for text in string.gmatch(lines, '[^\n]+') do
    local ref, handle, place, uid, enqueued, resubmitted, reason, description, host = unpack((fields(text)))
    messages[#messages + 1] = {
      ref = ref, handle = handle, place = tonumber(place), uid = uid, enqueued = enqueued, resubmitted = resubmitted,
      reason = reason, description = description, host = host,
    }
  end
  return messages
end

-- is_header_of ignores the ref, since sequence numbers repeat after Redis has lost writes.
local function is_header_of(message, header)
  local handle, _, place, _, enqueued, kind, id = unpack((fields(header or '')))
  if handle ~= message.handle or (string.match(id or '', ',(%d+)') or '0') ~= message.resubmitted then return false end
  if message.uid ~= '' then return string.match(header, '[|&]parley%.uid=([^&|]*)') == message.uid end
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

-- find_handled loads those of the messages that Redis has. One that was lost and sent again has another ref, which only its conversation's
-- backlog can tell. It reports false if the budget ran out while it filed unread messages for that.
function find_handled(c, messages)
  for _, message in ipairs(messages) do
    local conv = conv_get(c, message.handle)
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
  local stream, id = lane_of(c, ref)
  local holder = holder_of(c, stream, id, true)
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

-- consume_handled precedes the receipt's effects. If a conversation has moved to a locked group, its messages are left to the inbox.
function consume_handled(c, messages)
  for _, message in ipairs(messages) do
    local conv = message.header and conv_get(c, message.handle)
    if conv and lock_parse(lock_get(c, conv.g)) == '' then consume_message(c, conv, message) end
  end
end

local function dead_letter_message(c, message)
  local conv = conv_get(c, message.handle)
  local parks = conv and c.odl == 'park'
  local group = parks and conv.g or message.consumed_from
  local deliveries, rollbacks, _, changes = att_parse(message.counts, c.epoch)
  local header = with_changes(message.header, changes)
  local attempts = buried(message.errors or '', the_time, '|' .. message.host, message.reason)
  bury(c, the_time, message.ref, header, message.body, message.reason, message.description, deliveries, rollbacks, attempts, group)
  after_bury(c, the_time, message.handle, header)
  if parks then
    park().hold(c, the_time, group, message.handle, message.ref)
    resume_group(c, group, false)
  end
end

-- dead_letter_handled follows the effects, because a dead letter may end or park its conversation.
function dead_letter_handled(c, messages)
  for _, message in ipairs(messages) do
    if message.consumed_from and message.reason then dead_letter_message(c, message) end
  end
end
