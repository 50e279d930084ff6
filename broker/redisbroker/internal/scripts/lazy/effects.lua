-- link: lazy
-- effects: what a unit of work staged. ARGV holds, for each effect: unit number, kind, and the kind's arguments (ARITY). All effects
-- of all units are checked first (reads only); a unit with an effect that must fail is refused as a whole (G1).
-- S send: handle, rest, body, code, text          (code, text: the body is invalid for its type; it bounces)
-- Q send to queue: queue, owner, ttl, delay, rest, body         q the same without the three: queue, rest, body
-- B begin: handle, from, to, contract, group, lifetime ms, level
-- E end: handle, code, text, cleanup, context     T timer: handle, when (see instant), cron record or '', context
-- cleanup is 1 for WITH CLEANUP, or keep to dead-letter the unread messages. context is that of the trace, as properties; '' for none.
-- X cancel timer: handle    M move: handle, group    P put state: group, key, value    Z delete state: group, key
-- D dead-letter one message of the unit: ref, reason, description              F defer one: ref
-- Y retry one plain message of the unit: ref, error, pause in ms or -1, jitter       U the unit is a batch of plain commits: their number
-- C command to another queue, after the commit and at least once: queue, what (end, enable), handle, code, text, epoch
-- L limit on the state of the groups that the unit has changed so far: bytes
-- N nothing: the unit is on trial (Settlement.Trial), should it be refused
-- R take the dead letter away that the others are done for, from outside only: number, group or '', the group's state as they read it, who asked
-- A the effects that follow are a database receipt (see receipts): source, number, deadline, numbers that must be applied first, group
-- H the dialog messages that a swept receipt has handled (see handled)
-- J the result of a job: its uid, or '' for the unit's own; the result
-- W a commit of a workflow, as record.JournalArgs writes it: the job, its field flow, a page of its journal, the mail that was read, the result
-- lib: lists jobdialogcalls
local ARITY = {H = 1, W = 5, J = 2, A = 5, R = 4, S = 5, Q = 6, q = 3, B = 7, E = 5, T = 4, X = 1, M = 2, P = 3, Z = 2, D = 3, F = 1, C = 6, N = 0, L = 1,
  Y = 4, U = 1}

-- Checking works on shadows: the state each handle would have after the effects before.
-- A unit that is refused takes its shadows with it (undo), so that it leaves no trace in the check of the next.
local UNREAD = 0 -- in undo: there was no shadow
local function shadow(X, c, h)
  local sh = X.sh
  local s = sh[h]
  if s == nil then
    local conv = conv_get(c, h)
    local ep = conv and ep_get(c, h)
    s = conv and {st = conv.st, g = conv.g, expires = ep and ep.expires or ''}
    sh[h], X.undo[h] = s, UNREAD
  end
  if X.undo[h] == nil then
    X.undo[h] = s and {st = s.st, g = s.g, expires = s.expires} or false
  end
  return s
end

function restore_shadows(effects)
  for handle, before in pairs(effects.undo) do
    if before == UNREAD then effects.sh[handle] = nil else effects.sh[handle] = before end
  end
end

-- foreign reports whether group g is held by a reader other than the unit that acts.
local function foreign(c, g, own)
  if g == own then return false end
  local holder = lock_parse(lock_get(c, g))
  return holder ~= ''
end

local check = {}
function check.S(c, X, own, h)
  local s = shadow(X, c, h)
  if not s then return '8426' end
  if s.st ~= 'SO' and s.st ~= 'CO' then
    if is_late_reply(c, h, conv_get(c, h)) then return nil end
    return '8429'
  end
  if s.expires ~= '' and tonumber(s.expires) <= X.now then return '8429' end -- whoever keeps house has not been there yet
  local has_committed = X.receipts and X.receipts[X.unit] -- so it cannot be tried again once the queue is back
  if c.retention and not can_send(c) and not has_committed then return '9618' end
  s.st = 'CO'
end
function check.Q() end -- what its queue does not take becomes a transfer dead letter
check.q = check.Q
function check.B(c, X, own, h, from, to, contract, group)
  if not cached_field(c, 'svc', from) then return '8423' end
  local s = cached_field(c, 'gr', group)
  if s and fields(s)[1] ~= from then return '8414' end
  if shadow(X, c, h) then return '8426' end
  X.sh[h] = {st = 'SO', g = group, expires = ''}
end
function check.E(c, X, own, h, code, text, cleanup)
  local s = shadow(X, c, h)
  if not s then
    if cleanup == '1' and cached_field(c, 'ep', h) then return nil end
    local ed = cached_field(c, 'ed', h)
    return ed and '8427' or '8426'
  end
  if foreign(c, s.g, own) then return 'GroupLocked' end
  X.sh[h] = false
end
function check.T(c, X, own, h, due)
  local s = shadow(X, c, h)
  if not s then return cached_field(c, 'ed', h) and '8458' or '8426' end
  if foreign(c, s.g, own) then return 'GroupLocked' end
  if s.expires ~= '' and (first_instant(X.now, due) or X.now) > tonumber(s.expires) then return '8410' end
end
function check.X(c, X, own, h)
  local s = shadow(X, c, h)
  if not s then return '8426' end
  if foreign(c, s.g, own) then return 'GroupLocked' end
end
function check.M(c, X, own, h, g2)
  local s = shadow(X, c, h)
  if not s then return cached_field(c, 'ed', h) and '8438' or '8426' end
  if foreign(c, s.g, own) or foreign(c, g2, own) then return 'GroupLocked' end
  if s.g ~= g2 and (c.parked and park().find(c, s.g, nil, h) or X.parks and X.parks[h]) then return 'ConversationParked' end
  local ep, r = ep_get(c, h), cached_field(c, 'gr', g2)
  if r and ep and fields(r)[1] ~= ep.svc then return '8439' end
  s.g = g2
end
local function check_state(c, X, g, key, value)
  if g == '' then return 'NoState' end
  local may_outlive_group = X.receipts and X.receipts[X.unit] and sub(g, 1, 2) == 'g:'
  if may_outlive_group and not cached_field(c, 'gr', g) then return '8426' end -- nothing would ever delete that state
  if X.outside and lock_parse(lock_get(c, g)) ~= '' then return 'GroupLocked' end -- a handler has read it
  X.staged = X.staged or {}
  X.staged[g] = X.staged[g] or {}
  X.staged[g][key] = value and #key + #value or 0
end
function check.P(c, X, own, g, key, value) return check_state(c, X, g, key, value) end
function check.Z(c, X, own, g, key) return check_state(c, X, g, key) end

-- State that is above the limit already may still shrink.
function check.L(c, X, own, limit)
  for g, staged in pairs(X.staged or {}) do
    local stored, before, after = call('HGETALL', c.P .. 'st:' .. g), 0, 0
    for i = 1, #stored, 2 do
      local size = #stored[i] + #stored[i + 1]
      before, after = before + size, after + (staged[stored[i]] and 0 or size)
    end
    for _, size in pairs(staged) do after = after + size end
    if after > math.max(before, tonumber(limit)) then return 'StateSizeExceeded' end
  end
end

-- state_text is the state of group g as one text (dead.go of internal/dialog writes it too).
local function state_text(c, g)
  local all, keys, out = call('HGETALL', c.P .. 'st:' .. g), {}, {}
  for i = 1, #all, 2 do
    keys[#keys + 1] = all[i]
    out[all[i]] = all[i + 1]
  end
  table.sort(keys)
  for i, k in ipairs(keys) do keys[i] = k .. ' ' .. int(#out[k]) .. ' ' .. out[k] end
  return table.concat(keys, ' ')
end

local function dead_number(c, number)
  local d = open(c.P .. 'd:')
  return d, call('ZRANGEBYSCORE', d.P .. 'ix', number, number, 'LIMIT', '0', '1')[1]
end

function check.R(c, X, own, number, g, state)
  local d, id = dead_number(c, number)
  if not id then return 'MessageNotFound' end
  if not dead_at(d, id) then return 'MessageHeld' end
  if g ~= '' and (lock_parse(lock_get(c, g)) ~= '' or state_text(c, g) ~= state) then return 'GroupLocked' end
end

-- What D moves is read here: once the unit is consumed it is gone. The move itself waits for the other effects of the unit, since it
-- may end the conversation or park it; a conversation that it parks cannot be moved.
function check.D(c, X, own, ref, reason, desc)
  if c.kind ~= 'q' then return 'DeadLetterOfDeadLetter' end
  local h, b = read(c, ref)
  if not h or X.dead and X.dead[ref] then return end
  local owner = owner_of(h)
  if byte(owner, 2) ~= 58 and parks(c, h) then
    local s = shadow(X, c, owner)
    if s and s.g ~= own then return 'ConversationParked' end
    X.parks = X.parks or {}
    X.parks[owner] = true
  end
  local conv = byte(own or '', 1) == 103 and fields(h)[6] == 'S' and conv_get(c, owner)
  if conv then conv.is_dead_lettering = true end -- for an END among the other effects
  local counts = call('HMGET', c.P .. 'att', ref, 'e' .. ref)
  local d, p, _, changed = att_parse(counts[1], c.epoch)
  X.dead = X.dead or {}
  X.dead[ref] = true
  X.dead[#X.dead + 1] = {unit = X.unit, g = own or '', ref = ref, h = with_changes(h, changed), b = b, reason = reason, desc = desc, d = d, p = p, last = counts[2] or ''}
end

-- mark_deferred notes that ref, of group g, is set aside and not consumed (keep_deferred), or returns why it cannot be.
function mark_deferred(c, X, g, ref)
  if c.kind ~= 'q' then return 'DeferOfDeadLetter' end
  if c.jobs then return 'NotAllowedForJobs' end
  if g and byte(g, 1) == 103 then return 'DeferOfDialog' end
  X.deferred = X.deferred or {}
  X.deferred[ref] = true
end

function check.F(c, X, own, ref)
  X.dead = X.dead or {} -- so the unit is settled message by message
  return mark_deferred(c, X, own, ref)
end

function check.Y(c, X, own, ref, why, pause_ms, jitter)
  X.dead, X.retried = X.dead or {}, X.retried or {} -- so the unit is settled message by message
  X.retried[ref] = {why = why, pause_ms = tonumber(pause_ms), jitter = tonumber(jitter)}
end

function check.U(c, X, own, size)
  X.batches = X.batches or {}
  X.batches[X.unit] = tonumber(size)
end

-- keep_deferred sets aside those of refs, which are about to be consumed, that an effect F names, and returns the others.
function keep_deferred(c, X, refs)
  if not X.deferred then return refs end
  local deferred, others = {}, {}
  for _, r in ipairs(refs) do
    local t = X.deferred[r] and deferred or others
    t[#t + 1] = r
  end
  defer(c, deferred)
  c.locked = c.locked - #deferred
  if #deferred > 0 and c.pcount > 0 then
    c.pcount = 0
    call('HSET', c.P .. 'meta', 'pcount', '0')
  end
  return others
end

-- home is the queue on which units of c act. Who has a dead letter acts on the queue that it died in, as somebody outside of it: no lock there is his.
local function home(c, X)
  if c.kind == 'q' then return c end
  local q = open(sub(c.P, 1, -3))
  q.direct, X.outside = c.direct, true
  return q
end

-- check_all walks n effects from ARGV[at] and returns unit → error code and where the walk ended. own[u] is the unit's group.
function check_all(c, X, at, n, own)
  local bad, text, u, q = {}, nil, nil, home(c, X)
  for _ = 1, n do
    local k = ARGV[at + 1]
    if ARGV[at] ~= text then
      local previous = u
      text = ARGV[at]
      u = tonumber(text)
      X.unit, X.undo = u, {}
      if not (previous and (own[u] or '') ~= '' and own[u] == own[previous] and not bad[previous]) then X.staged = nil end -- a run's state adds up
    end
    if k == 'W' then -- also in a receipt that is skipped
      X.journaled = X.journaled or {}
      X.journaled[u] = true
    end
    if not bad[u] then
      local on = (k == 'D' or k == 'F') and c or q
      if X.receipts and X.receipts[u] then
        bad[u] = check_in_receipt(on, X, own[u], at, check[k])
      else
        bad[u] = check[k](on, X, own[u], ARGV[at + 2], ARGV[at + 3], ARGV[at + 4], ARGV[at + 5], ARGV[at + 6])
      end
      if bad[u] then restore_shadows(X) end
    end
    at = at + 2 + ARITY[k]
  end
  return bad, at
end

-- move_list moves a list to the end of another. A long one is renamed, in constant time, where the ACL allows that.
local function move_list(from, to, length)
  if length > PAGE_ENTRIES and pcall_('RENAMENX', from, to) == 1 then return end
  call_chunked('RPUSH', to, call('LRANGE', from, 0, -1), 1, length)
  call('DEL', from)
end

-- move takes conversation h to group g2: cv, its line, membership (DG-9).
local function move_conversation(c, h, conv, g2)
  local g1 = conv.g
  if g1 == g2 then return end
  local from, to, n = line(c, g1, h), line(c, g2, h), 0
  local holder, mark, w = lock_parse(lock_get(c, g1))
  for _, l in ipairs({'t', 'e', 's'}) do
    local length = call('LLEN', from .. l)
    if length > 0 then
      n = n + length
      if mark == '~' then
        local m = end_backoff(c, from .. l)
        c.retrying = c.retrying - m
        c.ready = c.ready + m
      end
      move_list(from .. l, to .. l, length)
    end
  end
  stand(c, g1, h)
  stand(c, g2, h)
  local stay = w - n
  if holder ~= '' then
    lock_set(c, g1, lock_value(holder, stay))
  elseif stay == 0 and mark ~= '!' then
    call('ZREM', c.P .. 'retry', g1)
    call('ZREM', c.P .. 'ready', g1)
    lock_set(c, g1, false)
  else
    lock_set(c, g1, lock_value(mark, stay))
  end
  local ep = ep_get(c, h)
  group_join(c, g2, ep.svc, h)
  group_leave(c, g1)
  conv.g = g2
  c.cvd[h] = true
  if n > 0 then added(c, g2, n) end
end

function check.A(c, X, own, source, number, deadline, earlier, group) begin_receipt(c, X, own, source, number, deadline, earlier, group) end
function check.C() end
function check.H(_, X, _, lines) X.handled = lines end
function check.J() end
-- Two hosts can take replies under one lock token, and Redis can lose a checkpoint, so a worker's commit must follow the last page.
-- The digest is workflow.WorkerDigest.
function check.W(c, _, _, target, flow, page)
  local uid = c.jobs and string.match(target, '^[^|]*|([^|]*)|87eba76e7f3164534045ba922e7770fb')
  local job = uid and lazy.job_with_uid(c, uid)
  if not job then return end
  local pages_before = lazy.flow_of({flow = flow}).pages - (page == '' and 0 or 1)
  if pages_before > 0 and pages_before ~= (job.flow and lazy.flow_of(job).pages) then return 'StaleJournal' end
end
function check.N(c, X)
  X.trial = X.trial or {}
  X.trial[X.unit] = 'trial'
end

local apply = {}
function apply.N() end
function apply.H() end
function apply.L() end
function apply.J(c, X, uid, result)
  if c.jobs then store_result(c, X, uid, result) end
end
function apply.W(c, X, target, flow, page, taken, result)
  if X.job then lazy.note_read_mail(c, X.job, taken) end
  if c.jobs then write_journal(c, X.job, target, flow, page, taken, result) end
end
function apply.C(c, X, q, what, h, code, text, epoch)
  transmit_later(c, X.now, 'command:' .. q, '', {'k', 'C', 'to', q, 'what', what, 'handle', h, 'code', code, 'text', text, 'epoch', epoch, 'body', ''})
end
function apply.S(c, X, h, rest, body, code, text)
  local conv = conv_get(c, h)
  if c.retention then retain_sent(c, X.now, h, conv, rest, body) end
  if conv.st ~= 'CO' and is_late_reply(c, h, conv) then
    conv.snd, c.cvd[h] = conv.snd + 1, true
    return conv.snd - 1
  end
  if conv.has_taken_dead_letter then count_dead_letter_handled(c, h) end
  local may_be_handling = X.outside and not X.receipts -- a message that it is yet to settle
  if not may_be_handling and serves_workflow(c, h) then rest = with_handled(c, h, conv, rest) end
  return send_on(c, X.now, X.ns, X.direct, h, conv, 'S', rest, body, code, text)
end
function apply.Q(c, X, q, owner, ttl, delay, rest, body)
  if c.jobs and take_dialog_call(c, X.job, ttl, rest, body) then return end
  send_to(c, X.now, X.ns, X.direct, q, {owner = owner, ttl = ttl, delay = delay, rest = rest, body = body})
end
-- Most sends of a call go to the same queue, which is on and asks nothing of them: these skip the questions of send_to.
function apply.q(c, X, q, rest, body)
  if X.target_name ~= q then
    X.target_name = q
    X.target = queue_at(c, X.ns, X.direct, q)
    X.waits_in_topic = X.target and X.target.topic and waits_for_others(c)
  end
  local t, waits_in_topic = X.target, X.waits_in_topic
  local is_full = t and t.topic and (waits_in_topic and is_relay_full(t, #body) or topic_overflow(t))
  if t and t.status == 'active' and not t.gate and c.tx == 0 and not is_full then
    if waits_in_topic then expect_waiting_send(t) end
    append_plain(t, X.now, '', '', rest, body)
  else
    apply.Q(c, X, q, '', '', '', rest, body)
  end
end
function apply.B(c, X, h, from, to, contract, group, lifetime, level)
  create_endpoint(c, X.now, h, 'I', from, to, '', contract, lifetime ~= '' and int(X.now + tonumber(lifetime)) or '', group, 'SO',
    lane_for(c, contract, from, to))
end
function apply.E(c, X, h, code, text, cleanup, context)
  local conv = conv_get(c, h)
  if not conv then
    local ep = ep_get(c, h)
    stage_field(c, 'ep', h, false)
    stage_field(c, 'ed', h, false)
    cleaned(c, X.now, h, ep)
    return
  end
  if c.jobs then code, text = ended_by_operator(c, h, code, text, cleanup == '1') end
  -- A receipt can outlive the dead letter or the cancel whose Error its handler has compensated. The workflow must not take that for a plain end.
  local has_lost_error = conv.st == 'CO' and X.handled and find(X.handled, '/e|' .. h .. '|', 1, true)
  local of_workflow = cleanup ~= '1' and serves_workflow(c, h)
  if of_workflow and has_lost_error then code, text = '127', 'the service has handled an Error that Redis has lost in a failover' end
  local is_operators_repair = X.outside and not X.receipts and conv.st == 'CO' and code ~= '' -- which is meant to remove the poison message
  conv.keeps_unread = cleanup == 'keep' or of_workflow and not is_operators_repair
  end_conversation(c, X.now, X.ns, X.direct, h, conv, code, text, cleanup == '1', context, cleanup == 'keep')
end
function apply.T(c, X, h, due, cron, context)
  local at = first_instant(X.now, due)
  call('HDEL', c.P .. 'tmc', h, '+' .. h, '#' .. h)
  if context ~= '' then call('HSET', c.P .. 'tmc', '+' .. h, context) end
  if cron ~= '' then
    arm_cron(c, 'tm', h, at)
    call('HSET', c.P .. 'tmc', h, cron)
    return
  end
  call('ZADD', c.P .. 'tm', int(at), h)
  call('HDEL', c.P .. 'tmn', h)
  setdue(c, at)
  c.dirty = true
end

-- withdraw_firing removes the timer message of a conversation, unless somebody has it. At most one waits (SM-11).
local function withdraw_firing(c, handle)
  local conv = conv_get(c, handle)
  local ref = conv and conv.tp > 0 and call('LINDEX', line(c, conv.g, handle) .. 't', '0')
  if not ref then return end
  local header, body = read(c, ref)
  if not header then return end -- a reader accounts for a lost entry
  local counter = holder_of(c, lane_of(c, ref)) == 'retry' and 'retrying' or 'ready'
  unfile(c, conv.g, handle, ref)
  drop(c, ref, header, body)
  gone(c, handle, '', ref)
  c[counter] = c[counter] - 1
end

function apply.X(c, X, h)
  withdraw_firing(c, h)
  call('ZREM', c.P .. 'tm', h)
  call('HDEL', c.P .. 'tmc', h, '+' .. h, '#' .. h)
  call('HDEL', c.P .. 'tmn', h)
  c.dirty = true
end
function apply.M(c, X, h, g2)
  move_conversation(c, h, conv_get(c, h), g2)
end
function apply.R(c, X, number, g, state, client)
  local d, id = dead_number(c, number)
  local h, b = read(d, id)
  local at, handed = dead_at(d, id)
  uncount_dead(d, id, size_of(h, b), at, handed)
  consume(d, {id}, 1, 1)
  count_dead_letter_handled(c, dead_fields(h)[10])
  event(c, X.now, 'resubmitted', 'messages', '1', 'sequence_number', number, 'client', client)
end
function apply.D() end -- turn does it, behind all other effects
function apply.F() end -- what settles the unit does it
function apply.Y() end -- as for D
function apply.U() end
function apply.P(c, X, g, key, value)
  if c.left and c.left[g] or c.jobs and not unfinished(job_with_id(c, sub(g, 3))) then return end
  if X.is_redis_full then weigh_state(c, X, g, key, value) end
  call('HSET', c.P .. 'st:' .. g, key, value)
  if not c.hasstate then
    call('HSET', c.P .. 'meta', 'hasstate', '1')
    c.hasstate = true
  end
  c.dirty = true
end
function apply.Z(c, X, g, key)
  if X.is_redis_full then weigh_state(c, X, g, key) end
  call('HDEL', c.P .. 'st:' .. g, key)
  c.dirty = true
end

-- apply_late applies one effect of a receipt that was impossible when the others were applied, or returns why it still is.
function apply_late(c, now, direct, kind, ...)
  c.direct = direct
  local X = {ns = namespace(c.P), direct = direct, now = now, sh = {}, undo = {}, outside = true, unit = 1, receipts = {{}}}
  local code = check[kind](c, X, '', ...)
  if code then return code end
  apply[kind](c, X, ...)
end

-- weigh_effect counts a send on a full Redis. It leaves out dialog replies, and what a job queue sends to its own jobs: work that has
-- begun needs them to end, so holding the queue back for them would stop the drain.
local function weigh_effect(queue, effects, kind, at)
  local to, rest_at = ARGV[at + 2], kind == 'Q' and at + 6 or at + 3
  local message = {rest = ARGV[rest_at], body = ARGV[rest_at + 1]}
  local target = 'queue:' .. to
  if kind == 'S' then
    local endpoint = ep_get(queue, to)
    target = endpoint and endpoint.role == 'I' and endpoint.far
  elseif to == queue.name and (is_family(message) or is_signal(message)) then
    target = nil
  end
  if target then weigh_send(effects, target, bytes_of(message.rest, message.body)) end
end

-- apply_all does the effects of units that are not bad. answers[i] is what the i-th effect gave (a send: its number).
function apply_all(c, X, at, n, bad)
  local answers, all = {}, next(bad) == nil
  c = home(c, X)
  for i = 1, n do
    local k = ARGV[at + 1]
    local receipt = X.receipts and X.receipts[tonumber(ARGV[at])]
    if (all or not bad[tonumber(ARGV[at])]) and not (receipt and receipt_handles(c, X, receipt, at, ARITY[k])) then
      X.applying = ARGV[at]
      if X.is_redis_full and (k == 'Q' or k == 'q' or k == 'S') then weigh_effect(c, X, k, at) end
      answers[i] = apply[k](c, X, ARGV[at + 2], ARGV[at + 3], ARGV[at + 4], ARGV[at + 5], ARGV[at + 6], ARGV[at + 7], ARGV[at + 8])
    end
    at = at + 2 + ARITY[k]
  end
  return answers
end
