-- take: handing out. A hand collects the units of one turn: it takes slots, claims bodies, drops what ended or expired on sight.
-- lib: delivery_lines resumed journalgrowth
-- copy_of returns n values of t from t[at] on. A list that is made in one step costs less than one that grows, also where its values are replaced, or are nil
-- and only make room.
local function copy_of(t, at, n)
  local list = {unpack(t, at, at + math.min(n, 2000) - 1)}
  for i = 2001, n do list[i] = t[at + i - 1] end
  return list
end

local UNIT_BYTES = 8388608 -- a unit of large messages has fewer than TOP (MaxUnitBytes in package record)

-- unit_limit is top, or as many messages of that size bound as fit in a unit.
local function unit_limit(top, bound) return bound == 0 and top or math.min(top, math.max(1, floor(UNIT_BYTES / bound))) end

-- open_round makes as many more places available as one page of entries fills. H.places counts all that the caller offered.
local function open_round(H) H.n = math.min(H.places, H.used + math.max(1, floor(H.page / H.top))) end

-- hand_new makes the collector of a turn. tokens: slot numbers, the first nempty of them slots without a unit.
local function hand_new(c, me, now, top, tokens, nempty, withstate, record)
  local bound = size_bound_of(c)
  local H = {c = c, me = me, now = now, top = unit_limit(top, bound), tokens = tokens, places = #tokens, n = 0, nempty = nempty, used = 0,
    run = 1, followers = 0, bound = bound, page = page_size(bound), closed = {}, out = {}, no = 0,
    reply = {'', '', ''}, nr = 3, win = {record}, nw = 1, units = 0, alone = false, more = false, broken = {}, open = {}, state = withstate and c.hasstate, msgs = 0}
  open_round(H)
  return H
end

-- slot gives the next slot, or nil. A unit that must run alone gets an empty slot and closes it for others.
local function slot(H, alone)
  while H.used < H.n do
    local i = H.used + 1
    if alone and i > H.nempty then return nil end
    H.used = i
    local s = H.tokens[i]
    if not H.closed[s] then
      if alone then H.closed[s] = true end
      return s
    end
  end
  return nil
end

local function left(H) return H.n - H.used end

-- emit_state writes the state of a group behind its unit.
local function emit_state(H, g)
  local out, no = H.out, H.no
  local st = g ~= '' and call('HGETALL', H.c.P .. 'st:' .. g) or {}
  no = no + 1; out[no] = int(#st / 2)
  for i = 1, #st, 2 do
    out[no + 1] = st[i]; out[no + 2] = int(#st[i + 1]); out[no + 3] = st[i + 1]
    no = no + 3
    charge(0, #st[i] + #st[i + 1])
  end
  H.no = no
end

-- emit hands out one unit. To the reader's record it adds a line, as win_line in lib/readers.lua does; to the reply header and body of each message; to the
-- notes a line for each message, the state of its endpoint and behind a blank its counts, then the group's state.
local function emit(H, s, g, items)
  local out, no, reply, nr, n, refs = H.out, H.no, H.reply, H.nr, #items, {items[1][1]}
  for i = 1, n do
    local m = items[i]
    refs[i] = m[1]
    out[no + i] = m[4] and (m[5] or '') .. ' ' .. m[4] or m[5] or ''
    if m[4] then
      H.failed = H.failed or {}
      H.failed[m[1]] = true
    end
    reply[nr + 1] = m[2]; reply[nr + 2] = m[3]
    nr = nr + 2
  end
  H.no, H.nr, H.nw = no + n, nr, H.nw + 1
  H.win[H.nw] = s .. ' ' .. (n == 1 and refs[1] or table.concat(refs, ',')) .. ' ' .. g .. '\n'
  if H.state then emit_state(H, g) end
  H.units = H.units + 1
  H.msgs = H.msgs + n
end

-- reply_of is the reply of a script that delivers (see lib/turn_reply.lua). record: H.win, joined. lines: see lib/delivery_lines.lua.
local function reply_of(H, record, lines)
  local reply = H.reply
  if H.units > 0 and (H.failed or call('EXISTS', H.c.P .. 'resumed') == 1) then mark_resumed(H) end
  if H.c.held and H.c.jobs and H.units > 0 then mark_unbegun(H) end
  H.out[H.no + 1] = ''
  reply[1], reply[2], reply[3] = delivery_lines(lines), record, table.concat(H.out, '\n', 1, H.no + 1)
  return reply
end

-- emit_endpoints writes, behind all units, what never changes of the endpoints whose messages were handed out: their number, and
-- a line handle ep for each.
local function emit_endpoints(H)
  local out, hs, seen = H.out, {}, {}
  for i = 4, H.nr, 2 do
    local h = H.reply[i]
    local owner = byte(h, 2) ~= 58 and sub(h, 1, (find(h, '|', 1, true) or 1) - 1) or ''
    if owner ~= '' and not seen[owner] then
      seen[owner] = true
      hs[#hs + 1] = owner
    end
  end
  local count, no = H.no + 1, H.no + 1
  local v = hmget(H.c.P .. 'ep', hs, #hs)
  for i = 1, #hs do
    if v[i] then
      no = no + 1
      out[no] = hs[i] .. ' ' .. v[i]
    end
  end
  out[count] = int(no - count)
  H.no = no
end

-- keep holds a unit of a group back until the lanes were read: entries read in the same call may join it while its backlog is
-- empty and it has fewer than TOP, unless its message must be alone.
local function keep(H, s, g, items, alone)
  local u = {s, g, items}
  H.open[#H.open + 1] = u
  if H.top > 1 and not alone and H.c.lock[g] == H.me then H.open[g] = u end
end

local function emit_kept(H)
  for i = 1, #H.open do
    local u = H.open[i]
    if #u[3] > 1 and H.run > 1 then
      lazy.emit_run(H, u[1], u[2], u[3])
    else
      if #u[3] > 1 then order(u[3]) end
      emit(H, u[1], u[2], u[3])
    end
  end
end

-- best_ready takes up to n groups off those that wait, best first; with a level only those of at least that. nil: none.
local function best_ready(c, n, level)
  local r
  if level then
    r = call('ZRANGEBYSCORE', c.P .. 'ready', '-inf', '(' .. int((11 - level) * 1e14), 'LIMIT', '0', int(n))
  else
    r = call('ZPOPMIN', c.P .. 'ready', int(n))
  end
  if #r == 0 then return nil end
  local out = {}
  for i = 1, #r, level and 1 or 2 do out[#out + 1] = {g = r[i]} end
  if level then call_chunked('ZREM', c.P .. 'ready', r, 1, #r) end
  return out
end

-- hand_ready hands out up to n groups that wait free, with a level only those of at least that. Groups of which nothing is alive
-- hide nobody: the next ones are tried, at most LOOKS times in one script.
local LOOKS = 50
local function hand_ready(H, n, level)
  local length = H.run -- expected of the next runs
  for _ = 1, LOOKS do
    if n <= 0 then return end
    local list = best_ready(H.c, math.ceil(n / length), level)
    if not list then return end
    local before = #H.open + H.followers
    hand_groups(H, list, n)
    local taken = #H.open + H.followers - before
    n, length = n - taken, math.max(1, floor(taken / #list))
    if H.alone then return end
    if exhausted() then break end
  end
  H.more = true
end

-- hand_plain hands out up to n plain messages that wait again.
local function hand_plain(H, n)
  while n > 0 do
    local r = call('ZPOPMIN', H.c.P .. 'bp', int(n))
    if #r == 0 then
      H.noplain = true
      return
    end
    n = hand_plain_once(H, r)
    if exhausted() then
      H.more = true
      return
    end
  end
end
