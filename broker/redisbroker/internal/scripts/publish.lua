-- publish: store copies of messages in subscriptions of a topic, as the client has shared them out by the topic's rules, all or none. Messages that waited
-- at the topic leave it with their last copy.
-- lib: names base entry lock producers idempotency stored scheduled foreign waits notify park giveback dialog transmit reach gate fairindex delivery
-- KEYS 1: meta of the topic; its subscriptions are in the same slot.
-- ARGV 1: now in ms, '' for the server's  2: producer name, '' when the messages waited at the topic  3: counter of the call  4: number of messages
--   5: version of the rules  6: number up to which the caller has fanned out what waited at the topic, 0 none; if these
--   waited, the id of the last entry before them that it leaves to maintenance, 0 none  7: for duplicate detection, each message's id (if its sender
--   gave one) and a |  8: number of idempotency keys  9: number of subscriptions, then the name of each; then for each message:
--   where it waited (its reference, a colon and the SHA-1 of its header) or '', the last subscription that had its copy or '',
--   the one that has it after this call or '' when all have, 0 if a subscription selected it, else 1 if it is kept all the same, else the note for
--   report_unrouted (lazy/notify.lua), body, number of forms; for each form: owner ('' or s:<session>), rest, ttl ms or '', reason of a dead letter or '', its description, and the places in the list
--   of the subscriptions that get it, joined by blanks. Or '=', rest and body only, of one that never waited and whose one form has the owner, ttl and
--   subscriptions of the form before. The place 0 is the topic itself, for a dead letter. The reason - only counts a filter error.
--   Then the idempotency keys, as for append.
-- RETURNS FULL, why and how many bytes, when a subscription has no room for its copies: then there is none. OK or SAME and the answer of append, with ,u<place> for each
--   message that is dropped as unrouted; STALE when the rules have changed, and nothing is stored; OFF;
--   BEHIND and the topic's last number when these would overtake messages that wait there; NOENT; DUP when the counter is older than the last call of this producer.
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c then return {'NOENT'} end
local P, producer, count, n = c.P, ARGV[2], tonumber(ARGV[3]), tonumber(ARGV[4])
local last = producer ~= '' and call('HGET', P .. 'pc', producer)
if last then
  local f = fields(last)
  if tonumber(f[1]) == count then
    pcall_('HSET', P .. 'pc', producer, last) -- a server may let a WAIT behind a repeat wait for its own writes only
    return {'SAME', f[2]}
  end
  if tonumber(f[1]) > count then return {'DUP'} end
end

-- Repeats need no active topic, no current rules and no room.
local repeats, new, ids, known_ids = {}, n, nil, nil
local keyed = ARGV[8] ~= '0' and keyed_sends(P, now, #ARGV + 1 - 5 * ARGV[8], repeats)
for _ in pairs(repeats) do new = new - 1 end
if new > 0 and not can_send(c) then return {'OFF', c.status} end
if producer ~= '' and c.gate then
  ids = {}
  for id in string.gmatch(ARGV[7], '[^|]*|') do ids[#ids + 1] = repeats[#ids + 1] and '' or id end
  known_ids = duplicates(c, now, ids)
  for place in pairs(known_ids) do repeats[place], new = true, new - 1 end
end

-- accept ends a send from outside, after its copies are stored. unrouted has the places of the dropped messages.
local function accept(unrouted)
  if ids then
    for place in pairs(unrouted) do ids[place] = '' end
    remember(c, now, ids, known_ids)
  end
  local answer, numbers = int(c.seq + 1), {}
  if new > 0 then leave_out(c, nil) end -- the numbers are the topic's, and no entries of its own have them
  c.seq, c.dirty = c.seq + new, true
  if keyed or new < n or next(unrouted) then
    local taken = c.seq - new
    for place = 1, n do
      if not repeats[place] then
        taken = taken + 1
        numbers[place] = int(taken)
      end
      if repeats[place] or unrouted[place] then answer = answer .. (unrouted[place] and ',u' or ',') .. int(place - 1) end
    end
    if keyed then answer = answer .. record_keys(keyed, now, numbers, unrouted) end
  end
  call('HSET', P .. 'pc', producer, int(count) .. '|' .. answer .. '|' .. int(now))
  if not last then forget_producers(c, now) end
  flush()
  return {'OK', answer}
end
if new == 0 then return accept({}) end

if call('HGET', KEYS[1], 'rules') ~= ARGV[5] then return {'STALE'} end
local first_waiting = producer == '' and string.match(ARGV[10 + ARGV[9]], '^(.*):')
-- Since the caller read these, a failover may have brought back earlier ones.
if first_waiting and call('XRANGE', P .. 's:5', '(' .. ARGV[6], '(' .. first_waiting, 'COUNT', '1')[1] then return {'BEHIND', int(c.seq)} end
-- The messages wait for room behind a subscription that forwards too, if the first does (lazy/relay.lua).
local may_wait = first_waiting and tonumber(string.match(first_waiting, '^%d+')) <= c.last_waiting
local subs, at, bounded = {[0] = c}, 10, false
for i = 1, tonumber(ARGV[9]) do
  subs[i] = open(P .. 's/' .. ARGV[at] .. ':')
  if not subs[i] then return {'STALE'} end -- it was deleted just now
  subs[i].stream = subs[i].P .. 's:5'
  bounded = bounded or subs[i].gate and (find(subs[i].gate, 'q', 1, true) or may_wait and (subs[i].held or subs[i].room))
  at = at + 1
end

-- full returns the answer and the subscription that has no room for its copies; nothing when all have room.
local function full()
  local sizes, i, to = {}, at, nil
  local function add(rest, body)
    local size = bytes_of(rest, body)
    for k in string.gmatch(to, '%d+') do sizes[tonumber(k)] = (sizes[tonumber(k)] or 0) + size end
  end
  for place = 1, n do
    if ARGV[i] == '=' then
      if not repeats[place] then add(ARGV[i + 1], ARGV[i + 2]) end
      i = i + 3
    else
      local body, forms = ARGV[i + 4], tonumber(ARGV[i + 5])
      for f = i + 6, i + 6 * forms, 6 do
        to = ARGV[f + 5]
        if ARGV[f + 3] ~= '-' and not repeats[place] then add(ARGV[f + 1], body) end
      end
      i = i + 6 + 6 * forms
    end
  end
  for k, s in ipairs(subs) do
    -- An empty subscription takes an accepted message of any size, which would otherwise block the topic for good.
    if sizes[k] and producer == '' and n == 1 and s.maxsize > 0 then sizes[k] = math.min(sizes[k], s.maxsize) end
    local why = sizes[k] and no_room(s, now, sizes[k])
    local is_relayed = may_wait and sizes[k] and s.gate and s.fwd
    if is_relayed and is_relay_full(s, sizes[k]) then why = s.name .. ' is full' end
    if why then return {'FULL', why, int(sizes[k])}, s end
  end
end
local refused, full_subscription
if bounded then refused, full_subscription = full() end
if producer == '' then
  call('HDEL', P .. 'meta', '_') -- accepted messages reach their subscribers on a full Redis too
  if refused and n == 1 then
    if not may_wait then block(c, 'fan-out', refused[2] .. '; receive from it or raise its max_size') end
    if c.last_waiting > 0 or c.room then hold_topic(c, full_subscription) end
    if c.ready > 0 then call('HSET', KEYS[1], 'stopped', full_subscription.name) end -- see topic_overflow
  end
  if c.held and not refused then lift_drained(c) end
  if refused then flush() else unblock(c, 'fan-out') end
end
if refused then return refused end
if producer ~= '' and c.ready > 0 and ARGV[6] == '0' then return {'BEHIND', int(c.seq)} end

-- dead_letters returns a function that makes a dead letter of a message that a rule of s could not judge. It never waited there, and has a number of its own.
local function dead_letters()
  -- parts here: lock park dead giveback dialog transmit
  return function(s, owner, rest, ttl, reason, text, body)
    local id = number(s, nil)
    local till = ttl ~= '' and int(now + tonumber(ttl)) or ''
    local header = header_of(owner, #body, '', till, the_time_text, 'S', rest)
    bury(s, now, id .. '-0', header, body, reason, text, 0, 0, '', owner)
    note_buried(s, reason, header)
  end
end

-- leaves takes a message out of where it waited, once all have their copies. It returns its header, or false: another client may have been quicker.
-- After the server has lost its last writes, another message can have the same reference.
local function leaves(entry, done, next)
  local ref, header_digest = string.match(entry, '^(.*):(%x+)$')
  local h, b = read(c, ref)
  if not h or redis.sha1hex(h) ~= header_digest then return false end
  if (call('HGET', P .. 'pp', ref) or '') ~= done then return false end
  if next ~= '' then
    call('HSET', P .. 'pp', ref, next)
    return h
  end
  if done ~= '' then call('HDEL', P .. 'pp', ref) end
  consume(c, {ref}, 1, 1)
  c.ready = c.ready - 1
  c.bytes = c.bytes - size_of(h, b)
  return h
end

-- named returns the subscriptions whose places to names. Most messages of a call go to the same ones.
local lists = {}
local function named(to)
  local list = {}
  for i in string.gmatch(to, '%d+') do list[#list + 1] = subs[tonumber(i)] end
  lists[to] = list
  return list
end

-- copy stores the same message in several subscriptions, whose places to names. It is written out for those that want nothing more of it than that, since
-- nothing here is done as often; append_plain does the others.
local function copy(to, owner, rest, ttl, body)
  local list, head, size = lists[to] or named(to), nil, nil
  for i = 1, #list do
    local s = list[i]
    if ttl ~= '' or s.ttl > 0 or s.tops or s.lanes ~= '5' or s.gate and (s.fwd or s.fair) then
      if may_wait and s.gate and s.fwd then expect_waiting_send(s) end
      append_plain(s, now, owner, ttl, rest, body)
    else
      head = head or owner .. (starts[#body] or start_of(#body)) .. '||' .. the_time_text .. '|S|' .. rest
      if type(pcall_('XADD', s.stream, fmt('%d', s.seq + 1), head, body)) == 'table' then -- others wrote to the stream, or the server is full
        append_plain(s, now, owner, ttl, rest, body)
      else
        size = size or size_of(head, body)
        s.seq, s.ready, s.bytes, s.dirty = s.seq + 1, s.ready + 1, s.bytes + size, true
        if size > s.largest then s.largest = size end
        if owner ~= '' then not_plain(s) end
        if s.asleep or s.actq then wake(s) end
      end
    end
  end
end

local unrouted, dropped, refuse = 0, {}, nil
local to, owner, ttl -- of the latest form
for place = 1, n do
  local entry = ARGV[at]
  if entry == '=' then
    if not repeats[place] then copy(to, owner, ARGV[at + 1], ttl, ARGV[at + 2]) end
    at = at + 3
  else
    local body, forms = ARGV[at + 4], tonumber(ARGV[at + 5])
    local here = not repeats[place] and (entry == '' or leaves(entry, ARGV[at + 1], ARGV[at + 2]))
    if here and ARGV[at + 3] ~= '0' then
      unrouted, dropped[place] = unrouted + 1, ARGV[at + 3] ~= '1' or nil
      if dropped[place] then report_unrouted(c, now, ARGV[at + 3]) end
      if dropped[place] and entry ~= '' then forget_delivery(c, here) end
    end
    at = at + 6
    for _ = 1, forms do
      owner, ttl, to = ARGV[at], ARGV[at + 2], ARGV[at + 5]
      if here then
        local rest, reason = ARGV[at + 1], ARGV[at + 3]
        if reason == '' then
          copy(to, owner, rest, ttl, body)
        elseif reason == '-' then
          for _, s in ipairs(named(to)) do call('HINCRBY', s.P .. 'meta', 'filter_errors', 1) end
        else
          refuse = refuse or dead_letters()
          for _, s in ipairs(named(to)) do refuse(s, owner, rest, ttl, reason, ARGV[at + 4], body) end
        end
      end
      at = at + 6
    end
  end
end
if unrouted > 0 then call('HINCRBY', KEYS[1], 'unrouted', unrouted) end
if producer ~= '' then return accept(dropped) end
if c.ready <= 0 then call('HDEL', KEYS[1], 'stopped') end
flush()
return {'OK'}
