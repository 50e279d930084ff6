-- turn: settle what a reader finished, then receive what comes next.
-- lib: names base entry lock stored foreign waits notify park attempt postpone dead giveback dialog retain transmit instant scheduled reach effects receipts lists lapse gate fairlimits refund fairrepair take fairpick backlog fresh pick runs jobcancel
-- KEYS 1: meta of the queue or sub-queue. All other keys are derived from its prefix and share its slot; direct writes to other
--   queues happen on servers that are no cluster only.
-- ARGV 1: reader  2: now in ms, '' for the server's  3: lease ms  4: flags: d direct writes, s fetch state, r stop
--   after settling, l all refs are of lane 5, o every group has one ref and stands alone in its vector, e send what never changes of
--   the endpoints, n TOP is the length of a run (lazy/runs.lua), f some settled units are followers in a run  5: TOP
--   6: number of free slots  7: of these, empty ones  8: record of units still held after this call  9: namespace
--   10: size of the committed messages (size_of)  11: plain refs committed  12: group refs committed  13: groups committed
--   14: dc pairs  15: att fields to drop  16: handles of system messages committed  17: hot groups (no hand-over)
--   18: number of effects  19: other units  20: group to receive from, '' any  21: conversation to receive from, '' any
--   22: number of this call, of one reader never the same twice and always greater  23: number of the last answered call
--   that settled or handed out something (the reader's record has it)  24: least number of the committed messages when the others follow it without
--   a gap, else 0  then these vectors in this order: free slots, plain refs,
--   group refs, groups each followed by its number of refs, dc pairs, att fields, system handles, hot groups, effects (see effects), other units: kind (R rollback, T one on trial, D
--   dead-letter, M dead-letter as no message of ours, G give back, K that by a reader
--   whose database has not committed it, U uncertain rollback, P postpone), group, number of refs, refs, pause ms or −1, random 0…1, last error
--   and, behind a |, who made the attempt (see attempted), reason (of P: max_postponement in ms, 0 for none), description (of P and G: refund to return
--   its rate-limit tokens; of a P whose call got no response: max_unanswered).
-- RETURNS a list: lines about the call; the reader's record, whose last lines are the units handed out; notes on these (emit in lib/take.lua), and with
--   flag e and units the endpoints (emit_endpoints); then header and body of each message, in order (each apart, since Lua
--   hashes and copies a string once more for everything it is joined with). The lines: status (ON, OFF, NOGROUP when a lane lost its group), now, again, alone, ready, next due, 1 when the
--   next call may be one of plain, the size bound of entries (lib/budget.lua), 1 when units carry state, number of results, results (unit number and what it led to; a plain commit has none), numbers of sends,
--   number of units; or FENCED (the lease is over, or the
--   record has another number: the server has lost its last writes, and with them what this reader knows), NOENT.
-- T holds the steps of a turn: the embedded server allows a script 200 local names only.
local T = {}
local P = sub(KEYS[1], 1, -5)
local c = open(P)
if not c then return 'NOENT' end
local me, now, flags, last = ARGV[1], clock(ARGV[2]), ARGV[4], ARGV[23]
function T.has(f) return find(flags, f, 1, true) ~= nil end
c.direct = T.has('d')
local lease = call('ZSCORE', P .. 'rd', me)
if not lease or tonumber(lease) < now then return 'FENCED' end
if sub(call('HGET', P .. 'win', me) or '#0\n', 1, #last + 2) ~= '#' .. last .. '\n' then return 'FENCED' end

-- A is the call: how many of each vector, and where in ARGV each starts. The names are those of TurnLayout in package turn.
local A = {nfree = tonumber(ARGV[6]), nplain = tonumber(ARGV[11]), nrefs = tonumber(ARGV[12]), ngroups = tonumber(ARGV[13]),
  ndc = tonumber(ARGV[14]), natt = tonumber(ARGV[15]), nsys = tonumber(ARGV[16]), nhot = tonumber(ARGV[17]),
  neffects = tonumber(ARGV[18]), nothers = tonumber(ARGV[19]), group = ARGV[20], conversation = ARGV[21], call_number = ARGV[22],
  first = tonumber(ARGV[24]), free = 25}
A.plain = A.free + A.nfree
A.refs = A.plain + A.nplain
A.groups = A.refs + A.nrefs
local single = T.has('o')
A.dc = A.groups + (single and A.ngroups or 2 * A.ngroups)
A.att = A.dc + A.ndc
A.sys = A.att + A.natt
A.hot = A.sys + A.nsys
A.effects = A.hot + A.nhot
A.others = A.effects -- when there are none of these
local groups, gn, bad, anybad, results, freed = {}, {}, {}, false, {}, {}
local X = {ns = ARGV[9], direct = c.direct, now = now, sh = {}}

-- set_apart is for a turn that only commits, without effects. If all groups are ours, it notes in T.idle those in which nothing waits, which need
-- no more than to be unlocked, and in freed the others. locks: that of each.
function T.set_apart(locks)
  local busy, idle, n, me = {}, groups, #locks, me
  for i = 1, n do
    if locks[i] ~= me then
      if lock_parse(locks[i]) ~= me then return false end
      busy[#busy + 1] = i
    end
  end
  for k, i in ipairs(busy) do
    freed[k] = groups[i]
    c.lock[groups[i]] = locks[i]
  end
  if #busy > 0 then idle = copy_of(groups, 1, n) end
  for k = #busy, 1, -1 do
    idle[busy[k]] = idle[n]
    n = n - 1
  end
  T.idle, T.nidle = idle, n
  return true
end

-- look reads the locks of the groups that settle and checks every effect. Nothing is written before.
function T.look()
  local lost, np, n, lock = {}, A.nplain, A.ngroups, c.lock
  if single then
    groups = copy_of(ARGV, A.groups, n)
  else
    for i = 1, n do
      groups[i] = ARGV[A.groups + 2 * i - 2]
      gn[i] = tonumber(ARGV[A.groups + 2 * i - 1])
    end
  end
  local locks = hmget(P .. 'lock', groups, n)
  if A.neffects + A.nothers == 0 and not (c.jobs and call('EXISTS', P .. 'jobs:cancelling', P .. 'jobs:pins') > 0) and T.set_apart(locks) then return end
  for i = 1, n do
    local v = locks[i]
    lock[groups[i]] = v
    if v ~= me and lock_parse(v) ~= me then lost[np + i] = true end
  end
  if A.neffects > 0 then
    local own = {}
    for i = 1, n do own[np + i] = groups[i] end
    bad, A.others = check_all(c, X, A.effects, A.neffects, own)
  end
  for i = 1, c.jobs and n or 0 do
    if cancels_attempt(c, me, groups[i], 'C') then bad[np + i] = 'cancelled' end
  end
  for u in pairs(lost) do bad[u] = 'LOST' end
  anybad = next(bad) ~= nil
end

-- commit_fast consumes everything straight from ARGV: no unit is refused.
function T.commit_fast()
  if c.retention and A.nrefs > 0 then retain_received(c, now, ARGV, A.refs, A.refs + A.nrefs - 1) end
  if T.has('l') then
    consume_range(c, A.plain, A.plain + A.nplain + A.nrefs - 1, A.first)
  else
    consume(c, ARGV, A.plain, A.plain + A.nplain + A.nrefs - 1)
  end
  call_chunked('HSET', P .. 'dc', ARGV, A.dc, A.dc + A.ndc - 1)
  call_chunked('HDEL', P .. 'att', ARGV, A.att, A.att + A.natt - 1)
  for i = A.sys, A.sys + A.nsys - 1 do
    local conv = conv_get(c, ARGV[i])
    if conv then
      conv.w = conv.w - 1
      c.cvd[ARGV[i]] = true
    end
  end
  local bytes = tonumber(ARGV[10])
  return A.nplain + A.nrefs, bytes
end

-- uncommon defines the steps that few turns take: those of commits that are refused, or that make dead letters of single messages.
function T.uncommon()
  local by = '|' .. (client_of(me) or '') .. ',,' -- who commits, as attempts keep it
  if single then for i = 1, A.ngroups do gn[i] = 1 end end

  -- unit_refs returns the refs of the i-th group unit, which start at ARGV[at].
  function T.unit_refs(at, i)
    local t = {}
    for k = 1, gn[i] do t[k] = ARGV[at + k - 1] end
    return t
  end

  function T.commit_slow()
    local ok, at = {}, A.refs
    for i = 1, A.nplain do if not bad[i] then ok[#ok + 1] = ARGV[A.plain + i - 1] end end
    for i = 1, A.ngroups do
      if not bad[A.nplain + i] then
        for k = at, at + gn[i] - 1 do ok[#ok + 1] = ARGV[k] end
      end
      at = at + gn[i]
    end
    ok = keep_deferred(c, X, ok)
    return #ok, settle_slowly(c, now, ok, X.dead)
  end

  -- refuse rolls back a commit whose effects cannot be: uncounted when a reader holds a group it needs, else as a failure.
  function T.refuse(u, g, refs)
    if bad[u] == 'GroupLocked' and c.kind == 'q' or bad[u] == 'cancelled' then
      back(c, g, refs)
    elseif bad[u] ~= 'LOST' and bad[u] ~= 'back' then
      fail(c, now, g, refs, 'HandlerError: ' .. bad[u] .. ': an effect was refused at commit' .. by, rest_dead(c, now, refs, -1), 0, X.trial and X.trial[u] or true)
    end
  end

  function T.refuse_bad()
    local at = A.refs
    for i = 1, A.nplain do if bad[i] then T.refuse(i, '', {ARGV[A.plain + i - 1]}) end end
    for i = 1, A.ngroups do
      if bad[A.nplain + i] then T.refuse(A.nplain + i, groups[i], T.unit_refs(at, i)) end
      at = at + gn[i]
    end
    for u = 1, A.nplain + A.ngroups do if bad[u] then results[#results + 1] = int(u) .. ' ' .. bad[u] end end
  end

  -- stop_runs marks as 'back' the units of a run that were released, or that follow one that does not commit. It returns their refs by group.
  function T.stop_runs()
    local refs, begun, stopped, at = {}, {}, {}, A.refs
    local function put_back(u, g, first, n)
      bad[u], refs[g] = 'back', refs[g] or {}
      for k = first, first + n - 1 do table.insert(refs[g], ARGV[k]) end
    end
    for i = 1, A.ngroups do
      local u, g = A.nplain + i, groups[i]
      if stopped[g] then put_back(u, g, at, gn[i]) else stopped[g] = bad[u] and bad[u] ~= 'LOST' end
      begun[g], at = true, at + gn[i]
    end
    at = A.others
    for i = 1, A.nothers do
      local kind, g, n = ARGV[at], ARGV[at + 1], tonumber(ARGV[at + 2])
      if g ~= '' and lock_parse(lock_get(c, g)) == me then
        if stopped[g] or begun[g] and kind == 'G' then put_back(A.nplain + A.ngroups + i, g, at + 3, n) end
        stopped[g] = true
      end
      at = at + 8 + n
    end
    return refs
  end

  -- let_go is for a group whose unit is settled: it is released (hand_over), or stands still when a dead letter parks it.
  function T.let_go(g)
    if c.parking and c.parking[g] then
      local _, _, w = lock_parse(c.lock[g])
      free(c, g, w)
    else
      freed[#freed + 1] = g
    end
  end

  -- stop does what on_dead_letter asks for behind a dead letter of a session, or of a conversation that has not ended.
  function T.stop(g, owner, ref, h)
    if owner == '' then return end
    local dialog = byte(owner, 2) ~= 58
    if dialog then after_bury(c, now, owner, h) end
    if c.odl == 'park' and (not dialog or conv_get(c, owner)) then park().hold(c, now, g, owner, ref) end
  end

  -- bury_singles makes dead letters of single messages of units that committed (effect D).
  function T.bury_singles()
    for _, m in ipairs(X.dead) do
      if not bad[m.unit] then
        bury(c, now, m.ref, m.h, m.b, m.reason, m.desc, m.d, m.p, buried(m.last, now, by, m.reason), m.g)
        T.stop(m.g, owner_of(m.h), m.ref, m.h)
      end
    end
  end
end

-- uncommit defines the steps of units that do not commit.
function T.uncommit()
  -- dead_letter moves a unit to the dead-letter queue; what waits behind it goes on, ends or is parked (on_dead_letter).
  function T.dead_letter(g, refs, reason, desc, why, broken)
    local rows = {}
    for k, r in ipairs(refs) do
      local h, b, f = read(c, r)
      rows[k] = {h, b, f}
    end
    local atts, errors = hmget(P .. 'att', refs, #refs), errors_of(c, refs)
    consume(c, refs, 1, #refs)
    c.locked = c.locked - #refs
    for k, r in ipairs(refs) do
      local d, p, _, changed = att_parse(atts[k], c.epoch)
      local h, b = rows[k][1], rows[k][2]
      if h then
        c.bytes = c.bytes - size_of(h, b or '')
        if broken then
          local key, id = lane_of(c, r)
          dead_as_it_is(c, sub(key, #P + 3), id, rows[k][3])
          if c.jobs then job_lost(c, g, r) end
        else
          bury(c, now, r, with_changes(h, changed), b, reason, desc, d, p, buried(errors[k], now, why, reason), g)
        end
        local owner = owner_of(h)
        if owner ~= '' and byte(owner, 2) ~= 58 then gone(c, owner, fields(h)[3], r) end
      end
    end
    for k, r in ipairs(refs) do -- once all are gone: an END counts what still waits
      if rows[k][1] and not broken then T.stop(g, owner_of(rows[k][1]), r, rows[k][1]) end
    end
    forget_counts(c, refs)
    if g ~= '' then T.let_go(g) end
  end

  local counted = {R = true, T = 'trial', U = false} -- how a rollback of each kind counts (fail)

  -- settle_others does the units that do not commit.
  function T.settle_others()
    local o = A.others
    for i = 1, A.nothers do
      local kind, g, n = ARGV[o], ARGV[o + 1], tonumber(ARGV[o + 2])
      local refs = {}
      for k = 1, n do refs[k] = ARGV[o + 2 + k] end
      o = o + 3 + n
      local refunded = ARGV[o + 4] == 'refund' and (c.limited or c.fair)
      local code
      if bad[A.nplain + A.ngroups + i] then -- see stop_runs
        code = 'back'
      elseif g ~= '' and lock_parse(lock_get(c, g)) ~= me then
        code = 'LOST'
      elseif c.jobs and cancels_attempt(c, me, g, kind) then
        back(c, g, refs)
        code = 'cancelled'
      elseif counted[kind] ~= nil then
        code = fail(c, now, g, refs, ARGV[o + 2], rest_dead(c, now, refs, tonumber(ARGV[o])), tonumber(ARGV[o + 1]), counted[kind])
      elseif kind == 'P' then
        if refunded then refund_tokens(c, now, refs) end
        code = postpone(c, now, g, refs, ARGV[o + 2], tonumber(ARGV[o]), tonumber(ARGV[o + 3]), tonumber(ARGV[o + 4]))
      elseif kind == 'G' or kind == 'K' then
        if refunded then refund_tokens(c, now, refs) end
        back(c, g, refs)
        code = 'back'
      else
        T.dead_letter(g, refs, ARGV[o + 3], ARGV[o + 4], ARGV[o + 2], kind == 'M')
        code = 'buried'
      end
      o = o + 5
      results[#results + 1] = int(A.nplain + A.ngroups + i) .. ' ' .. code
    end
  end
end

-- commit consumes. The first write of the script is one that Redis allows when it is full, so settling goes through.
function T.commit()
  call('HDEL', P .. 'meta', '_')
  local done, bytes, at = nil, nil, A.refs
  for i = 1, c.jobs and A.ngroups or 0 do
    if not bad[A.nplain + i] then complete_job(c, X, A.nplain + i, groups[i], ARGV[at]) end
    at = at + (gn[i] or 1)
  end
  if anybad or X.dead then done, bytes = T.commit_slow() else done, bytes = T.commit_fast() end
  if done == 0 then return end
  c.locked = c.locked - done
  c.bytes = c.bytes - bytes
  c.dirty = true
  if c.pcount > 0 then
    c.pcount = 0
    call('HSET', P .. 'meta', 'pcount', '0')
  end
end

function T.keep_lease()
  local ms = tonumber(ARGV[3])
  if tonumber(lease) - now < ms / 2 then call('ZADD', P .. 'rd', int(now + ms), me) end
end

-- hand_over releases groups that are free now; when more of one waits and the queue is on, its next unit is ours.
function T.hand_over(H, receive)
  local hot, over = {}, {}
  for i = A.hot, A.hot + A.nhot - 1 do hot[ARGV[i]] = true end
  local seen, lock = {}, c.lock
  for i = 1, #freed do
    local g = freed[i]
    local v = lock[g]
    if v == me then
      lock_set(c, g, false)
    elseif not seen[g] then
      seen[g] = true
      local holder, _, w = lock_parse(v)
      if holder == me then
        if receive and #over < H.n and A.group == '' and not hot[g] then
          over[#over + 1] = {g = g}
        else
          free(c, g, w)
        end
      end
    end
  end
  if #over > 0 then hand_groups(H, over) end
end

-- record writes what the reader holds now, and the number of the call when that settled or handed out anything. Such a record
-- stays while the reader lives, so that a call which was lost with the server's last writes is missed.
function T.record(H)
  if H.units + A.nplain + A.ngroups + A.nothers > 0 then
    H.record = table.concat(H.win, '', 1, H.nw)
    call('HSET', P .. 'win', me, H.record)
  end
end

-- receive hands out what the free slots are for, and returns the hand and whether to ask again.
function T.receive(receive)
  local top, nempty, held = tonumber(ARGV[5]), tonumber(ARGV[7]), ARGV[8]
  local tokens = copy_of(ARGV, A.free, A.nfree)
  local runs = T.has('n')
  local H = hand_new(c, me, now, runs and 1 or top, tokens, nempty, T.has('s'), '#' .. A.call_number .. '\n' .. held)
  if runs and c.kind == 'q' and not (c.limited or c.fair) then H.run = top end
  local limited = receive and c.limited
  if limited then receive = limit_hand(H) > 0 end
  T.hand_over(H, receive and not c.fair)
  local again = false
  if receive then
    if A.group == '' then again = receive_any(H) else again = receive_group(H, A.group, A.conversation) end
  end
  if c.fair then charge_keys(H) end
  emit_kept(H)
  if c.jobs and H.units > 0 then deliver_jobs(H) end
  if limited then again = spend_tokens(H) and again end
  if H.units > 0 and T.has('e') then emit_endpoints(H) end
  return H, again
end

-- reply is the answer; answers are those of the effects. The order of its lines is that of TurnLines in package turn.
function T.reply(H, on, again, answers)
  local sends, na = {}, 0
  for i = 1, A.neffects do
    if answers[i] then
      na = na + 1
      sends[na] = int(answers[i])
    end
  end
  local status = H.nogroup and 'NOGROUP' or on and 'ON' or 'OFF'
  local plain = only_plain(c) and (H.noplain or call('EXISTS', P .. 'bp') == 0)
  local head = {status, int(now), again and '1' or '0', H.alone and '1' or '0', int(c.ready), int(c.nextdue), plain and '1' or '0',
    int(H.bound), H.state and '1' or '0', int(#results)}
  for i = 1, #results do head[10 + i] = results[i] end
  head[#head + 1] = table.concat(sends, ' ')
  head[#head + 1] = int(H.units)
  return reply_of(H, head, H.units > 0 and H.record or '')
end

T.look()
if anybad or X.dead or A.nothers > 0 then
  T.uncommon()
  T.followers = T.has('f') and T.stop_runs()
end
T.commit()
if T.followers then return_followers(c, me, T.followers) end
T.keep_lease()
local answers = A.neffects > 0 and apply_all(c, X, A.effects, A.neffects, bad) or {}
if X.stepped then continue_workflows(c, X) end
if X.dead then T.bury_singles() end
if T.idle then
  hdel(P .. 'lock', T.idle, T.nidle)
elseif anybad or c.parking then
  for i = 1, A.ngroups do if bad[A.nplain + i] == nil then T.let_go(groups[i]) end end
else
  freed = copy_of(groups, 1, A.ngroups)
end
if anybad then T.refuse_bad() end
if A.nothers > 0 then
  T.uncommit()
  T.settle_others()
end
if c.jobs and c.jobs.interrupted then end_interrupted(c) end

local on = can_receive(c)
local receive = on and A.nfree > 0 and not T.has('r')
local H, again = T.receive(receive)
if H.units > 0 then
  c.locked = c.locked + H.msgs
  c.ready = c.ready - H.msgs
  c.dirty = true
end
if receive and H.units == 0 and not again and not H.alone and not c.asleep then
  call('HSET', P .. 'meta', 'asleep', '1')
  c.asleep = true
end
T.record(H)
if receive and c.actq and A.group == '' then received(c, H.units == 0 and not again and not H.alone) end
if c.short > 0 then count_held(c, now, me) end
flush()
-- What a lost reply said must be told again: resume asks for results that are not plain commits.
if #results > 0 then call('HSET', P .. 'lr', me, A.call_number .. '\n' .. table.concat(results, '\n')) end
return T.reply(H, on, again, answers)
