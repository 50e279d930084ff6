-- link: lazy
-- reach: a message of no conversation from one queue to another: straight into it when this script reaches it and nothing older of theirs waits,
-- else into the transmission stream for it; and what becomes of one that the other queue does not take.
-- lib: jobstart recovery holdback relay
local REJECTIONS = {ForwardDestinationQuotaExceeded = true, ForwardDestinationDisabled = true, ForwardDestinationNotFound = true} -- of any message

-- queue_at finds a queue by its name: nil when it is out of reach of this script, false when there is none. A subscription is found by itself only: what
-- repairs its dead letters sends them back there.
function queue_at(c, ns, direct, q)
  local P = '{' .. ns .. '/' .. q .. '}:'
  if P == c.P or find(c.P, '}:s/', 1, true) and q == c.name then return c end
  if direct then return open(P) end
end

-- closed says why a queue takes no message at all, now or later: the reason of a dead letter, and a text. It is nil for one that does, or will when it
-- is turned on again. t: its context, false when there is none of that name.
function closed(t, q)
  if not t then return 'ForwardDestinationNotFound', 'there is no queue ' .. q end
  if t.status == 'disabled' or t.status == 'send_disabled' then return 'ForwardDestinationDisabled', 'the queue ' .. q .. ' is ' .. t.status end
end

-- lacks_session says whether a message of that owner has no session, and t requires one.
function lacks_session(t, owner)
  if owner ~= '' then return false end
  if rawget(t, 'sess') == nil then t.sess = call('HGET', t.P .. 'meta', 'sess') end
  return t.sess
end

-- is_family reports whether a message is between a workflow and its child (job/jobfamily.lua).
function is_family(m) return find(m.rest, '|' .. PROPERTY.family .. '=', 1, true) or find(m.rest, '&' .. PROPERTY.family .. '=', 1, true) end

-- is_signal reports whether a message is a signal or a cancel for a job (job/jobsignal.lua).
function is_signal(m)
  return find(m.rest, '&' .. PROPERTY.awaited .. '=', 1, true) or find(m.rest, '|' .. PROPERTY.cancel .. '=', 1, true) or find(m.rest, '&' .. PROPERTY.cancel .. '=', 1, true)
end

-- awaits_receipts reports whether messages for t must stay in transmission. To a job queue they are starts, signals and cancels, whose
-- effect depends on the jobs that a sweep may yet restore or end.
function awaits_receipts(t) return t.jobs and t.swept and lacks_receipts(t) end

-- takes_now reports whether the status of t lets it take m.
function takes_now(t, m) return can_send(t) or t.jobs and is_family(m) and lazy.cancels_child(t, m) end

-- refusal is what closed is for one message, m, for which there may be no room. One that is forwarded may lack a session: no sender has looked at that.
-- m.is_relayed is set if t is a relay (lazy/relay.lua) and m waits for room. See lazy/room.lua for m.claim.
function refusal(t, q, now, m)
  local reason, text = closed(t, q)
  if reason and not (t and takes_now(t, m)) then return reason, text end
  if is_family(m) then return lazy.family_refusal(t, q, now, m) end
  if is_signal(m) then return signal_refusal(t, q, now, m) end
  if m.forwarded and lacks_session(t, m.owner) then return 'Session%20ID%20is%20null.', 'the queue ' .. q .. ' takes only messages that have a session id' end
  local forbidden = t.jobs and job_refusal(m)
  if forbidden then return 'NotAllowedForJobs', 'the job queue ' .. q .. ' takes no message with ' .. forbidden end
  local is_counted_already = m.resubmitted_from == t -- a queue's transfer dead letters are part of its quota
  if t.status == 'off' or is_counted_already then return end
  if m.is_relayed and is_relay_full(t, #m.body, m.claim) then return 'ForwardDestinationQuotaExceeded', 'the queue ' .. q .. ' is full' end
  if not (t.gate or t.topic) then return end
  if duplicates(t, now, {m.rest})[1] then
    if t.jobs and is_held_by_cancelled_job(t, m.rest) then return 'JobBeingCancelled', 'a job of ' .. q .. ' with that id is still being cancelled' end
    return
  end
  local has_asked = m.is_relayed or m.claim and m.claim.source == '' -- a topic's own schedules and outbox ask before they send
  local full = t.topic and not has_asked and topic_overflow(t, m.claim) or overfills(t, now, m.rest, m.body, m.claim)
  if full then return 'ForwardDestinationQuotaExceeded', 'the queue ' .. full end
end

-- undelivered makes a dead letter of m, which queue q does not take. m: owner, ttl, rest, body, and its number in c when c forwards. Then it is a dead
-- letter of c; what a handler of c sent is a transfer dead letter, with the name of q in the place of the group.
function undelivered(c, now, q, m, reason, text)
  if is_family(m) then return lazy.family_undelivered(c, m, reason, text) end
  local forwarded = m.number ~= nil
  local t = open(c.P .. (forwarded and 'd:' or 't:'))
  local n = m.number or int(t.seq + 1)
  local head = header_of(m.owner, #m.body, '', m.ttl ~= '' and int(now + tonumber(m.ttl)) or '', int(now), 'S', m.rest)
  local id = put(t, '5', dead_header(head, n, reason, text, int(now), 0, 0, '', forwarded and '' or 'queue:' .. q, c.name), m.body)
  list_dead(t, n, id .. '-0', reason)
  if forwarded then call('HINCRBY', c.P .. 'reasons', reason, 1) end
  t.ready = t.ready + 1
  if c.keep > 0 then setdue(c, now + c.keep) end
  wake(t)
  local message_id = string.match(m.rest, '^[^|,]*')
  first_dead(c, now, t, reason, n, message_id)
  note_unattempted(c, reason, message_id, m.rest)
  if REJECTIONS[reason] and not forwarded and q ~= c.name and c.maxsize > 0 then note_rejection(c, 'queue:' .. q) end
end

-- can_await_room reports whether message, which target rejects for that reason, would fit later. A workflow repeats the start of a child by itself.
function can_await_room(target, message, reason)
  if reason ~= 'ForwardDestinationQuotaExceeded' or is_family(message) then return false end
  return target.maxsize == 0 or bytes_of(message.rest, message.body) <= target.maxsize
end

-- note_dropped_start is for a handler's start and signal, which are two messages.
local function note_dropped_start(t, now, m)
  t.jobs.dropped_starts = t.jobs.dropped_starts or {}
  t.jobs.dropped_starts[string.match(m.rest, '^[^|,]*')] = {due = m.delay ~= '' and now + tonumber(m.delay), rest = m.rest, body = m.body}
end

-- deliver stores m, also with delay in ms or '', in the queue t, and returns its number; none when it is a duplicate there.
function deliver(t, now, m)
  if t.jobs and is_family(m) then return lazy.deliver_family(t, now, m) end
  if t.jobs and is_signal(m) then
    m.start = t.jobs.dropped_starts and t.jobs.dropped_starts[signal_job_id(m)]
    return deliver_signal(t, m)
  end
  if t.gate and repeated(t, now, m.rest) then
    if t.jobs then note_dropped_start(t, now, m) end
    note_dropped(t, 'parley.duplicate', m.rest)
    return
  end
  if t.jobs then return start_job(t, now, m.delay ~= '' and now + tonumber(m.delay), m.rest, m.body) end
  if m.is_relayed then expect_waiting_send(t) end
  if m.delay ~= '' then return append_scheduled(t, now + tonumber(m.delay), m.owner, m.ttl, m.rest, m.body) end
  return append_plain(t, now, m.owner, m.ttl, m.rest, m.body)
end

-- transmit_message puts m into the transmission stream for queue q. Its delay counts from now, however long it stays there.
function transmit_message(c, now, q, status, m)
  local entry = {'k', 'Q', 'to', q, 'owner', m.owner, 'ttl', m.ttl, 'delay', m.delay, 'rest', m.rest, 'body', m.body}
  if m.number or m.delay ~= '' then -- a forwarded message has no delay
    table.insert(entry, 13, m.number and 'number' or 'at')
    table.insert(entry, 14, m.number or int(now))
  end
  if m.number and c.last_waiting > 0 then count_relayed(c, m, 1) end
  transmit_later(c, now, 'queue:' .. q, status, entry)
end

-- send_to sends m from c to queue q, and returns its number there when it has one already.
function send_to(c, now, ns, direct, q, m)
  if c.jobs and is_family(m) and lazy.is_answered(c, m) then return end
  if c.jobs and c.jobs.draining and lazy.take_back(c, m) then return end
  local t = queue_at(c, ns, direct, q)
  if t and t.swept and awaits_receipts(t) then t = nil end -- as if it were out of reach
  if t == c then
    m.claim = first_claim()
  elseif t and (t.topic or t.gate and t.fwd) then
    m.is_relayed = waits_for_others(c, m.number)
  end
  local reason, text
  if t ~= nil then reason, text = refusal(t, q, now, m) end
  local awaits_room = reason and can_await_room(t, m, reason) and waits_for_room(c, 'queue:' .. q, m.number)
  if reason and not awaits_room then return nil, undelivered(c, now, q, m, reason, text) end
  local on = t and takes_now(t, m)
  if on and not awaits_room and (c.tx == 0 or m.may_overtake or not behind_others(c, 'queue:' .. q)) then return deliver(t, now, m) end
  transmit_message(c, now, q, t and not on and 'the queue ' .. q .. ' is off' or '', m)
  if awaits_room then hold_back(c, 'full_target', 'queue:' .. q) else limit_stream(c, 'queue:' .. q, #m.body) end
end

-- behind_backlog reports whether a new message of owner must be stored in c, which forwards, because it would overtake older ones that are
-- still there. Maintenance forwards it after them (lazy/goon.lua).
function behind_backlog(c, now, owner)
  if c.ready + c.locked + c.retrying <= 0 then return false end
  local behind = anything_waits(c) or owner ~= '' and (c.lock[owner] or call('HEXISTS', c.P .. 'lock', owner) == 1)
  if behind then setdue(c, now) end
  return behind
end

local HOPS = 4 -- MaxHops in package broker

-- forward_on sends a message that has come to c on to the queue that c forwards to (fwd: d when that is in reach|its name), and returns its number in c: a new one unless it has
-- one.
function forward_on(c, now, owner, ttl, rest, body, had)
  local reach, q = string.match(c.fwd, '^(d?)|(.*)$')
  local m = {owner = owner, ttl = ttl, delay = '', rest = rest, body = body, number = had or number(c, nil), forwarded = true}
  local first, hops = forwarded(rest)
  if tonumber(hops or 0) >= HOPS then
    undelivered(c, now, q, m, 'MaxTransferHopCountExceeded', 'the message was forwarded ' .. int(HOPS) .. ' times before')
    return m.number
  end
  local bare = own_uid(c, unforwarded(rest))
  m.rest = bare .. (byte(bare, -1) == 124 and '' or '&') .. 'parley.enqueued_sequence_number=' .. (first or m.number) .. '&parley.hops=' .. int((hops or 0) + 1)
  send_to(c, now, namespace(c.P), reach == 'd', q, m)
  return m.number
end
