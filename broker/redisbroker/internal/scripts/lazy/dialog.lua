-- link: lazy
-- dialog: conversation endpoints. cv: handle → group|lane|state|next send|next receive|in transmission|unsequenced waiting|
-- timer waiting|numbers that were lost on the way|unanswered since|trace id|unanswered types|handled|flush (both for workflows); it exists while this side has not ended.
-- ep: handle → role|service|far service|far handle|contract|created|
-- expires|lane (never altered)|skipped. ed: handle → DO or CD and when. dc: handle → how many sequenced messages are resolved.
-- gr: group → service|conversations. A handle is <queue number>-xxxx-Rxxx-…: R is 4 at the initiator, 8 at the target; the
-- rest is the conversation's, so each side computes the other's handle from its own.
-- lib: endpoints workflowservice
local TARGET_LINGER = 30 * 60 * 1000
local WEEK = 7 * 24 * 60 * 60 * 1000

local ENDPOINT = '^([^|]*)|([^|]*)|([^|]*)|([^|]*)|([^|]*)|[^|]*|([^|]*)'

function ep_get(queue, handle)
  local endpoint = queue.eps[handle]
  if endpoint ~= nil then return endpoint end
  local stored = cached_field(queue, 'ep', handle)
  local role, service, far_service, far_side, contract, expires = string.match(stored or '', ENDPOINT)
  endpoint = stored and {role = role, svc = service, far = far_service, farh = far_side, contract = contract, expires = expires}
  queue.eps[handle] = endpoint
  return endpoint
end

-- count_skipped adds to the number of messages that a side has passed over. It is the last field of ep.
function count_skipped(queue, handle, change)
  local stored = cached_field(queue, 'ep', handle)
  if not stored then return end
  local values = fields(stored)
  local skipped = (tonumber(values[9]) or 0) + change
  values[9] = skipped > 0 and int(skipped) or nil
  stage_field(queue, 'ep', handle, table.concat(values, '|'))
end

-- knows_conversation reports whether h is open here, or is remembered to have ended. Any other may have been lost, and may arrive again.
function knows_conversation(c, h) return cached_field(c, 'ep', h) or cached_field(c, 'cw', h) end

function far_handle(t, h) return t.qn .. sub(h, 9, 14) .. '8' .. sub(h, 16) end

-- workflow_queue returns the queue whose workflows have that service name (record.WorkflowService), or nil.
function workflow_queue(service) return string.match(service, '^parley/workflow/(.*)') end

function serves_workflow(queue, handle)
  local endpoint = ep_get(queue, handle)
  return endpoint and workflow_queue(endpoint.far) ~= nil
end

function has_unhandled_error(conversation) return conversation.st == 'ER' and conversation.w > conversation.tp end

-- is_late_reply reports whether a send is for a workflow that has ended the dialog, which the service has yet to handle. A caller may give up at
-- any time, so that is no failure of the service.
function is_late_reply(queue, handle, conversation)
  return (conversation.st == 'DI' or has_unhandled_error(conversation)) and serves_workflow(queue, handle)
end

-- lane_for rates an endpoint once, at its creation (PR-2, PR-3): the rules stand in pr as contract|local|remote → level.
function lane_for(c, contract, loc, rem)
  if rawget(c, 'has_priorities') == nil then c.has_priorities = call('EXISTS', c.P .. 'pr') == 1 end
  if not c.has_priorities then return '5' end
  local keys = {}
  for _, m in ipairs({{1, 1, 1}, {1, 1, 0}, {1, 0, 1}, {1, 0, 0}, {0, 1, 1}, {0, 1, 0}, {0, 0, 1}, {0, 0, 0}}) do
    keys[#keys + 1] = (m[1] == 1 and contract or '') .. '|' .. (m[2] == 1 and loc or '') .. '|' .. (m[3] == 1 and rem or '')
  end
  local v = call('HMGET', c.P .. 'pr', unpack(keys))
  for i = 1, 8 do if v[i] then return v[i] end end
  return '5'
end

function group_join(c, g, svc, h)
  local s = cached_field(c, 'gr', g)
  local n = s and tonumber(fields(s)[2]) or 0
  if not c.shared and sub(g, 3) ~= h then -- only then a hand-out asks whether a group has guests
    c.shared = true
    call('HSET', c.P .. 'meta', 'shared', '1')
  end
  stage_field(c, 'gr', g, svc .. '|' .. int(n + 1))
  if c.left then c.left[g] = nil end
end

-- group_leave forgets a group with its last conversation. What the same unit puts into its state then is dropped (c.left).
function group_leave(c, g)
  local s = cached_field(c, 'gr', g)
  if not s then return end
  local service, members = string.match(s, '^([^|]*)|(%d+)')
  local n = tonumber(members) - 1
  if n > 0 then
    stage_field(c, 'gr', g, service .. '|' .. int(n))
  else
    stage_field(c, 'gr', g, false)
    if c.hasstate then call('UNLINK', c.P .. 'st:' .. g) end
    c.left = c.left or {}
    c.left[g] = true
  end
end

function create_endpoint(c, now, h, role, svc, far, farh, contract, expires, group, state, lane)
  c.eps[h] = {role = role, svc = svc, far = far, farh = farh, contract = contract, expires = expires}
  stage_field(c, 'ep', h, role .. '|' .. svc .. '|' .. far .. '|' .. farh .. '|' .. contract .. '|' .. int(now) .. '|' .. expires .. '|' .. lane)
  if lane ~= c.lanes then use_lane(c, lane) end
  c.cv[h] = {g = group, lane = lane, st = state, snd = 0, rcv = 0, txn = 0, w = 0, tp = 0}
  c.cvd[h] = true
  group_join(c, group, svc, h)
  if expires ~= '' and not c.jobs then -- a workflow's dialog expires through jobs:dialogchecks
    stage_field(c, 'lt', h, expires)
    setdue(c, tonumber(expires))
  end
  return c.cv[h]
end

-- append_system files a timer or an Error at arrival: the system lane never has an unread entry.
function append_system(c, now, h, conv, k, rest, body, cseq)
  if c.jobs then return k == 'E' and lazy.hear_error(c, h, conv, rest, body) end
  if k == 'T' and conv.tp > 0 then return end
  charge(SINGLY, 0)
  local header = header_of(h, #body, cseq or '', '', int(now), k, rest)
  local id = put(c, 'sys', header, body)
  file_own(c, 'sys', id .. '-0')
  local l = k == 'T' and 't' or 'e'
  local ref = id .. '-0/' .. l
  if c.fair then register_keys(c, {ref}, {header}) end
  line_up(c, conv.g, h, l, ref)
  conv.w = conv.w + 1
  if k == 'T' then conv.tp = 1 end
  if k == 'E' then conv.st = 'ER' end
  c.cvd[h] = true
  c.ready = c.ready + 1
  added(c, conv.g, 1)
end

local function xml_escape(s)
  -- XML cannot hold most control characters, so they become U+FFFD, as in package testkit/errorbody.
  s = s:gsub('%c', function(control) return find('\t\n\r\127', control, 1, true) and control or '\239\191\189' end)
  return (s:gsub('[&<>"]', {['&'] = '&amp;', ['<'] = '&lt;', ['>'] = '&gt;', ['"'] = '&quot;'}))
end

function error_body(code, text)
  return '<?xml version="1.0"?><Error xmlns="http://schemas.microsoft.com/SQL/ServiceBroker"><Code>' .. code ..
    '</Code><Description>' .. xml_escape(text) .. '</Description></Error>'
end

-- context_in is the trace context in text: in a header, or in its rest. What comes of a message belongs to its trace (TC-2).
function context_in(text)
  local found = {}
  for p in string.gmatch(text or '', '[^&|]+') do
    local name = string.lower(string.match(p, '^(%a+)=') or '')
    if name == 'traceparent' or name == 'tracestate' or name == 'baggage' then found[#found + 1] = p end
  end
  return table.concat(found, '&')
end

-- broker_error puts an Error made by the broker on the local side of h (SM-4: negative code). cause: header, or its rest, of the message
-- that it is about; nil for none.
function broker_error(c, now, h, conv, code, text, cause)
  if conv.st == 'ER' then return end
  append_system(c, now, h, conv, 'E', T_ERROR .. context_in(cause), error_body(code, text))
end

-- forget removes the last of an endpoint, or lets a closed target linger (ST-3).
function close_endpoint(c, now, h, ep)
  if ep and ep.role == 'T' then
    stage_field(c, 'ed', h, 'CD|' .. int(now))
    stage_field(c, 'cl', h, int(now + TARGET_LINGER))
    setdue(c, now + TARGET_LINGER)
  else
    stage_field(c, 'ed', h, false)
    stage_field(c, 'ep', h, false)
    stage_field(c, 'cl', h, false)
  end
end

-- cleaned notes that h was ended here WITH CLEANUP, for as long as the far side may send: that is dropped, and it hears nothing (EC-6).
function cleaned(c, now, h, ep)
  local till = ep and ep.expires ~= '' and tonumber(ep.expires) or now + WEEK
  stage_field(c, 'cw', h, int(now))
  stage_field(c, 'cl', h, int(till))
  setdue(c, till)
end

-- unpark takes the messages of h that rest out of their pause, since nobody will wait for them, and returns how many they are. A
-- group in which nothing of another conversation waits is free at once.
local function unpark(c, h, conv)
  local _, mark, w = lock_parse(lock_get(c, conv.g))
  if mark ~= '~' then return 0 end
  local n, others = 0, w
  for _, owner in ipairs(owners_in(c, conv.g)) do
    local key = line(c, conv.g, owner)
    for _, l in ipairs({'t', 'e', 's'}) do
      if owner == h or not conv_get(c, owner) then others = others - call('LLEN', key .. l) end
      if owner == h then n = n + end_backoff(c, key .. l) end
    end
  end
  if others <= 0 then
    call('ZREM', c.P .. 'retry', conv.g)
    free(c, conv.g, w)
  end
  return n
end

-- count_unread returns how many messages of a side are not yet resolved.
function count_unread(queue, handle, conversation)
  local resolved = call('HMGET', queue.P .. 'dc', handle, '+' .. handle)
  local in_order, out_of_order = tonumber(resolved[1] or 0), resolved[2]
  local unread = conversation.rcv - in_order + conversation.w
  if not (out_of_order or conversation.lost) then return unread end
  for place in string.gmatch(out_of_order or '', '%d+') do -- those that are gone before an earlier one (lazy/tokens.lua)
    if tonumber(place) >= in_order then unread = unread - 1 end
  end
  for from, to in string.gmatch(conversation.lost or '', '(%d+)-(%d+)') do
    unread = unread - math.max(0, tonumber(to) - math.max(tonumber(from), in_order))
  end
  return unread
end

-- skip_unread counts the application's messages among so many unread ones as skipped.
local function skip_unread(queue, handle, conversation, unread)
  local errors, endings = call('LLEN', line(queue, conversation.g, handle) .. 'e'), conversation.st == 'DI' and 1 or 0
  local skipped = unread - conversation.tp - errors - endings
  if skipped > 0 then count_skipped(queue, handle, skipped) end
end

-- leave removes everything of the local side that END removes: waiting messages, timer, lifetime, membership. The counter of ready messages goes
-- down at once; the entries are deleted later, by lazy/cleanup.lua or by the reader that meets them.
function leave(c, h, conv)
  local rested = unpark(c, h, conv)
  if c.parked then park().drop(c, conv.g, nil, h) end
  c.retrying = c.retrying - rested
  local unread = count_unread(c, h, conv)
  c.ready = c.ready - unread + rested
  if unread > 0 and (conv.keeps_unread or conv.skips_unread) then skip_unread(c, h, conv, unread) end
  if conv.keeps_unread and unread > 0 then -- for drop, which meets them later
    call('ZADD', c.P .. 'cl', int(the_time + WEEK), 'unread:' .. h)
    setdue(c, the_time + WEEK)
  end
  c.dirty = true
  c.cv[h] = false
  c.cvd[h] = true
  stage_end(c, h)
  if c.shared then stand(c, conv.g, h) end
  group_leave(c, conv.g)
  local rows_left = (c.retained > 0 or c.retention) and not forget_retained(c, h)
  local _, _, filed = lock_parse(lock_get(c, conv.g))
  if rows_left or filed > 0 and standing(c, conv.g, h) then
    call('HSET', c.P .. 'gc', h, conv.g)
    setdue(c, the_time)
  end
  wake(c)
end

-- over reports that the dialog's lifetime has ended, which is the same on both sides: nothing more is taken (DG-11).
local function over(m, now) return m.expires ~= '' and tonumber(m.expires) <= now end

-- refused_by is for a conversation that is about to begin here: nil when the service it is for may be the target of its contract, else
-- what arrive answers (SV-2, SV-5).
local function refused_by(t, m)
  local listed = cached_field(t, 'svc', m.to)
  if not listed then return 'refused', 'the queue ' .. t.name .. ' does not serve ' .. m.to end
  if m.system or listed == '1' or find(listed, ',' .. m.contract .. ',', 1, true) then return nil end -- 1: written by an earlier version
  return 'bounce', '-8408', "Target service '" .. plain_text(m.to) .. "' does not support contract '" .. plain_text(m.contract) .. "'."
end

-- note_reply records in meta that a service replies to a message type. After messages of several types, it is unknown which of them it answers.
local function note_reply(c, service, unanswered_types)
  local message_type = string.match(unanswered_types, '^([^,]*),$')
  if not message_type then return end
  local field = 'replies:' .. service .. '|' .. message_type
  if rawget(c, 'noted_reply') == field then return end
  c.noted_reply = field
  call('HSET', c.P .. 'meta', field, '1')
end

-- arrive stores what came from the far side of a conversation at t. m: from, role (of the sender), svc (the sender's), to
-- (service here), toh (handle here when the sender is the target), contract, expires, seq, k, rest, body; code when the body was found
-- invalid; anyway when what is missing before it will never come; system when no contract counts; is_direct
-- when this script reaches the sender's queue. Answers stored, known, dropped, refused
-- or gap with a status text, bounce (with the code and text of an Error when it is not the body's), or lost with these: the conversation
-- is not known here any more, though nobody ended it.
function arrive(t, now, m)
  if not can_send(t) then return 'refused', 'the queue ' .. t.name .. ' is off' end
  local needs_room = t.gate and m.k == 'S' and not m.system and not t.jobs -- a workflow frees its room only after the reply
  local full = needs_room and lazy.no_room_for_dialog and lazy.no_room_for_dialog(t, now, m.rest, m.body)
  if full then return 'refused', 'the queue ' .. full end
  local h = m.role == 'I' and far_handle(t, m.from) or m.toh
  local conv = conv_get(t, h)
  if m.k == 'A' and find(m.rest, '^||parley%.') then -- a flush or its answer
    if t.jobs then return lazy.hear_handled(t, h, m) end
    return hear_flush(t, h, conv, m)
  end
  if m.k == 'A' then
    local ed = cached_field(t, 'ed', h)
    if ed and sub(ed, 1, 2) == 'DO' then close_endpoint(t, now, h, ep_get(t, h)) end
    return 'stored'
  end
  local is_repeat = conv and m.seq < conv.rcv
  if m.k == 'S' and over(m, now) and not is_repeat then return 'bounce', '-8489', 'The dialog has exceeded the specified LIFETIME.' end
  if not conv then
    local ed = cached_field(t, 'ed', h)
    if not ed and cached_field(t, 'cw', h) then return 'dropped' end
    if ed then
      if sub(ed, 1, 2) == 'DO' and (m.k == 'D' or m.k == 'E') then close_endpoint(t, now, h, ep_get(t, h)) end
      return 'dropped'
    end
    if over(m, now) then return 'dropped' end
    local how, why, what = refused_by(t, m)
    if how == 'refused' and not workflow_queue(m.to) then return how, why end
    if m.seq ~= 0 or m.role ~= 'I' then return 'lost', '-8426', 'The conversation is not known at its far side any more.' end
    if how then return how, why, what end
    if m.code then return 'bounce' end
    conv = create_endpoint(t, now, h, 'T', m.to, m.svc, m.from, m.contract, m.expires, 'g:' .. h, 'CO',
      lane_for(t, m.contract, m.to, m.svc))
  end
  if over(m, now) then return 'dropped' end
  if m.k == 'E' then
    if conv.st == 'ER' then return 'known' end -- one Error each side, whoever made it (SM-11)
    if t.jobs then conv.handled = handled_in(m.rest) end
    append_system(t, now, h, conv, 'E', m.rest, m.body, int(m.seq))
    return 'stored'
  end
  if is_repeat then -- the far side lost its last writes and gave the number again; what has it here may be another message
    event(t, now, 'sequence_repeated', 'conversation_handle', h, 'message_sequence_number', int(m.seq), 'message_id', string.match(m.rest, '^[^|]*'))
    return 'known'
  end
  if m.seq > conv.rcv and not m.anyway then return 'gap', 'an earlier message of the conversation is missing' end
  if m.code then return 'bounce' end
  if m.seq > conv.rcv then -- this side lost its last writes
    event(t, now, 'messages_lost', 'conversation_handle', h, 'from', int(conv.rcv), 'to', int(m.seq - 1))
    conv.lost = (conv.lost or '') .. int(conv.rcv) .. '-' .. int(m.seq) .. ' '
    local unhandled = m.seq - math.max(conv.rcv, not t.jobs and conv.handled or 0)
    if unhandled > 0 then count_skipped(t, h, unhandled) end
    if workflow_queue(m.svc) then review_later(t, h) end
    conv.rcv = m.seq
  end
  conv.rcv = conv.rcv + 1
  if conv.unanswered_types and m.k == 'S' then note_reply(t, m.svc, conv.unanswered_types) end
  if conv.unanswered_since then conv.unanswered_since, conv.unanswered_types = nil, nil end
  t.cvd[h] = true
  if m.k == 'D' and conv.st ~= 'ER' then conv.st = 'DI' end
  if t.jobs then return lazy.hear_reply(t, h, conv, m) end
  put(t, conv.lane, header_of(h, #m.body, int(m.seq), '', int(now), m.k, m.rest), m.body)
  t.ready = t.ready + 1
  wake(t)
  return 'stored'
end
