-- link: lazy
-- transmit: from one endpoint to the other: straight into the target's queue when this script reaches it and nothing older of the
-- conversation waits, else into the transmission stream for that target.
-- route finds the context of the queue that serves svc: our own, or, when this server is no cluster, any other's.
local function route(c, ns, direct, svc)
  local routes = rawget(c, 'routes') or {}
  c.routes = routes
  local r = routes[svc]
  if r ~= nil then return r end
  if cached_field(c, 'svc', svc) then
    r = c
  elseif direct then
    local q = workflow_queue(svc) or call('HGET', '{' .. ns .. '}:services', svc)
    r = q and open('{' .. ns .. '/' .. q .. '}:') or false
    if r and r.jobs and lazy.awaits_receipts(r) then r = false end
  else
    r = false
  end
  routes[svc] = r
  return r
end

-- note_request records since when an initiator has had no answer, and in which trace it asked.
local function note_request(conversation, now, rest)
  local _, before_trace = find(rest, 'traceparent=00-', 1, true)
  conversation.unanswered_since = int(now)
  conversation.trace = before_trace and string.match(sub(rest, before_trace + 1, before_trace + 32), '^%x+$')
end

-- note_type adds to the types that an initiator has sent since it last heard from its target. Its contract bounds their number.
local function note_type(conversation, rest)
  local entry, noted = string.match(rest, '^[^|]*|([^|]*)') .. ',', conversation.unanswered_types or ''
  if not find(',' .. noted, ',' .. entry, 1, true) then conversation.unanswered_types = noted .. entry end
end

-- send_on sends one message of conversation h (open, state checked by the caller) to its far side.
function send_on(c, now, ns, direct, h, conv, k, rest, body, code, text)
  local ep = ep_get(c, h)
  local seq = conv.snd
  if sub(ep.far, 1, 16) == 'parley/schedule/' then return seq end -- a schedule's far side listens to nobody
  if k ~= 'A' then conv.snd = seq + 1 end
  if conv.st == 'SO' and k == 'S' then conv.st = 'CO' end
  local is_first_unanswered = k == 'S' and ep.role == 'I' and not conv.unanswered_since
  if is_first_unanswered then note_request(conv, now, rest) end
  if k == 'S' and ep.role == 'I' and not c.jobs then note_type(conv, rest) end
  c.cvd[h] = true
  local status = ''
  if conv.txn == 0 then
    local t = route(c, ns, direct, ep.far)
    if t then
      local how, why, what = arrive(t, now, {from = h, role = ep.role, svc = ep.svc, to = ep.far, toh = ep.farh, contract = ep.contract,
        expires = ep.expires, seq = seq, k = k, rest = rest, body = body, code = code ~= '' and code or nil, is_direct = direct})
      if how == 'bounce' then
        bounce(c, h, conv, why or code, what or text, rest)
        return seq
      end
      if how == 'lost' then -- whoever ends its side hears nothing more: its first message may have been dropped by that END
        if k == 'S' or k == 'A' then broker_error(c, now, h, conv, why, what, rest) end
        return seq
      end
      if how ~= 'refused' and how ~= 'gap' then return seq end
      status = why
    elseif direct then
      status = 'no queue serves ' .. ep.far
    end
  end
  conv.txn = conv.txn + 1
  transmit_later(c, now, ep.far, status, {'from', h, 'role', ep.role, 'svc', ep.svc, 'to', ep.far, 'toh', ep.farh, 'contract',
    ep.contract, 'expires', ep.expires, 'seq', int(seq), 'k', k, 'rest', rest, 'code', code or '', 'text', text or '', 'body', body})
  return seq
end

-- list_in_archive records when and how h ended, followed by its value of ep if that is still there. See lib/archive.lua.
function list_in_archive(c, h, ended, outcome)
  local earlier = call('HGET', c.P .. 'archive:ends', h) -- a far side that lost its last writes can begin it again
  if earlier then call('ZREM', c.P .. 'archive:order', fmt('%015d %s', tonumber(string.match(earlier, '^%d+')), h)) end
  call('HSET', c.P .. 'archive:ends', h, int(ended) .. '|' .. outcome .. '|' .. (cached_field(c, 'ep', h) or ''))
  call('ZADD', c.P .. 'archive:order', '0', fmt('%015d %s', ended, h))
end

local function archive_ending(c, now, h, conv, code, text, cleanup)
  if not c.retention and call('EXISTS', c.P .. 'rt:' .. h) == 0 then return end
  local outcome, error_message = conv.st == 'DI' and 'ended_by_far_side' or 'ended', nil
  if conv.st == 'ER' then
    local waiting = call('LINDEX', line(c, conv.g, h) .. 'e', '0') -- once it is received, the index finds it among the rows
    outcome = 'received_error'
    if waiting then
      local _, body = read(c, waiting)
      error_message = body
    end
  elseif code ~= '' then
    outcome, error_message = 'ended_with_error', error_body(code, text)
  end
  list_in_archive(c, h, now, cleanup and 'cleaned_up' or outcome)
  if error_message then call('HSET', c.P .. 'archive:ends', 'error ' .. h, error_message) end
  charge(SINGLY, 0)
end

local UNANSWERED_END_MS = 7 * 24 * 60 * 60 * 1000

-- end_conversation is END CONVERSATION of the local side (EC). code '' is plain; text is the description; context is the trace context that the
-- far side gets with it, as properties, or ''. With keeps_sent, an Error follows the messages in transmission instead of discarding them.
function end_conversation(c, now, ns, direct, h, conv, code, text, cleanup, context, keeps_sent)
  local ep = ep_get(c, h)
  local st = conv.st
  if c.archive then archive_ending(c, now, h, conv, code, text, cleanup) end
  if cleanup then
    if conv.txn > 0 then drop_waiting(c, h, conv, ep) end
    leave(c, h, conv)
    stage_field(c, 'ep', h, false)
    stage_field(c, 'ed', h, false)
    if st ~= 'SO' then cleaned(c, now, h, ep) end
    event(c, now, 'conversation_cleaned', 'conversation_handle', h)
    return
  end
  if st == 'CO' then
    local rest = (code ~= '' and T_ERROR or T_END) .. context
    if workflow_queue(ep.far) then rest = with_handled(c, h, conv, rest) end
    if code ~= '' then
      if conv.txn > 0 and not keeps_sent then drop_waiting(c, h, conv, ep) end
      send_on(c, now, ns, direct, h, conv, 'E', rest, error_body(code, text))
    else
      send_on(c, now, ns, direct, h, conv, 'D', rest, '')
    end
    leave(c, h, conv)
    if sub(ep.far, 1, 16) == 'parley/schedule/' then
      close_endpoint(c, now, h, ep)
    else
      stage_field(c, 'ed', h, 'DO|' .. int(now))
      local closes_at = tonumber(ep.expires) or now + UNANSWERED_END_MS -- the far side may never answer
      stage_field(c, 'cl', h, int(closes_at))
      setdue(c, closes_at)
    end
  elseif st == 'SO' then
    leave(c, h, conv)
    stage_field(c, 'ep', h, false)
  else
    if conv.txn > 0 then drop_waiting(c, h, conv, ep) end
    send_on(c, now, ns, direct, h, conv, 'A', '', '')
    leave(c, h, conv)
    close_endpoint(c, now, h, ep)
  end
end

-- drop_waiting makes the transmitter drop what h has waiting: everything up to the stream's last id (EC-8).
function drop_waiting(c, h, conv, ep)
  local e = call('XREVRANGE', c.P .. 'tx:' .. ep.far, '+', '-', 'COUNT', '1')
  if e[1] then call('HSET', c.P .. 'txd', h, e[1][1]) end
  c.tx = c.tx - conv.txn
  c.dirty = true
  conv.txn = 0
  c.cvd[h] = true
end

local DEAD_LETTERED = '127'

local function dead_letter_fate(reason)
  reason = plain_text(reason)
  if #reason > 200 then reason = string.gsub(sub(reason, 1, 200), '[\192-\255][\128-\191]*$', '') end
  return 'dead-lettered' .. (reason ~= '' and ': ' .. reason or '')
end

-- parks reports whether the dead letter of a message with that header blocks its session or conversation. By default that of a system message
-- does not, since it has no place in the order. Nor does that of a call or of a workflow's message, whose sender gets an error at once.
function parks(queue, header)
  if queue.odl ~= 'park' and queue.odl ~= 'default' then return false end
  local owner = owner_of(header)
  if owner == '' or sub(owner, 1, 2) == 's:' then return owner ~= '' end
  if not conv_get(queue, owner) then return false end
  if queue.odl == 'park' then return true end
  return fields(header)[6] == 'S' and not serves_workflow(queue, owner) and not find(header, '[|&]parley%.call=')
end

-- after_bury does what the queue says about a conversation h whose message ref, with that header, was dead-lettered. One that
-- is_malformed cannot be resubmitted, so it parks nothing.
function after_bury(c, now, h, header, reason, ref, is_malformed)
  local kind = fields(header)[6]
  if kind == 'S' then count_skipped(c, h, 1) end
  local conv = conv_get(c, h)
  if not conv or not is_malformed and parks(c, header) then return end
  local of_workflow = serves_workflow(c, h)
  if of_workflow and conv.st == 'CO' then return fail_both_sides(c, h, conv, fate_text(c, seq_of(ref), dead_letter_fate(reason)), header) end
  if of_workflow and kind ~= 'E' and has_unhandled_error(conv) then return end
  local is_unhandled_type = kind == 'E' and reason == 'UnknownMessageType'
  local would_stay_open = is_unhandled_type or of_workflow and (kind == 'E' or kind == 'D')
  if c.odl ~= 'end' and not would_stay_open then return end
  conv.keeps_unread, conv.skips_unread = of_workflow or c.odl ~= 'end', true
  local text, cleanup, keeps_sent = 'a message of the conversation was dead-lettered', false, true
  end_conversation(c, now, namespace(c.P), c.direct, h, conv, DEAD_LETTERED, text, cleanup, context_in(header), keeps_sent)
end

-- archive_rows moves rows from the stream key to the archive while the budget lasts, and returns how many. Sizes of rows are not known ahead.
local function archive_rows(c, h, key)
  local moved = 0
  while not exhausted() do
    local row = call('XRANGE', key, '-', '+', 'COUNT', '1')[1]
    if not row then break end
    call('XADD', c.P .. 'archive', '*', 'conversation_handle', h, unpack(row[2]))
    call('XDEL', key, row[1])
    charge(SINGLY, #row[2][#row[2]])
    moved = moved + 1
  end
  return moved
end

-- forget_retained deletes or archives the retained rows of h, which has ended, and reports whether none is left.
function forget_retained(c, h)
  local key = c.P .. 'rt:' .. h
  local n = call('XLEN', key)
  if n == 0 then return true end
  local removed = c.archive and archive_rows(c, h, key) or n
  if removed == n then call('UNLINK', key) end
  c.retained = c.retained - removed
  c.dirty = true
  return removed == n
end
