-- arrive: the target's side of a transmission: store a run of entries, each once, whoever sends it and however often.
-- lib: names base history entry lock ids stored scheduled foreign waits notify park giveback dialog transmit reach gate fairindex arrivals fullredis
-- KEYS 1: meta of the target queue.
-- ARGV 1: now in ms, '' for the server's  2: source (its prefix and stream)  3: number of the queue that is meant, '' any: one deleted and made
--   anew since is another, and refuses  4: era (see txhead)  5: flags: 1 the first has waited since a gap was found, so what is missing will not come;
--   w the entries wait for room; m the source is on this server, so the move needs no memory and a full Redis allows it; after a |, the name that this server had in txhead
--   then for each entry: id, digest, kind, and ten fields with the code of an invalid body, '' for a valid one, behind them. Kind Q, for a queue: owner, ttl, delay,
--   to, when the delay began, three empty ones, rest, body. A dialog kind: the sender's handle, its role, its service, to, handle here when the sender is the target, contract, expires,
--   conversation seq, rest, body. No kind: it is not wanted any more and only tells what the source still has.
-- RETURNS of how many of the first entries the answer is, and then: stored, known, dropped: they are through; skipped, with the reason and
--   the description of their dead letters: they never will be; or of the first alone: anew; stale; fenced (lazy/recovery.lua); refused, full or gap and a status text; lost and code and text of an Error; bounce, with these when it is not for the body; behind:
--   something came already that is later, and that the source does not have. Or NOENT.
-- What bounces, or finds its conversation lost, leaves no trace here: the Error is made at the source, and whoever sends it again hears
-- the same.
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c then return {'1', 'NOENT'} end
if ARGV[3] ~= '' and ARGV[3] ~= c.qn then return {'1', 'anew'} end
if awaits_receipts(c) then return {'1', 'fenced'} end
-- A restart or failover since txhead may have lost the arrival of earlier entries, which this run would overtake.
local flags, read_on_server = string.match(ARGV[5], '^([^|]*)|?(.*)$')
if read_on_server ~= '' and read_on_server ~= server() then return {'1', 'stale'} end
local P, src, FIRST, FIELDS = c.P, ARGV[2], 6, 14

local may_wait, is_own = find(flags, 'w', 1, true), sub(src, 1, #P) == P
local is_relayed = may_wait and (c.topic or c.gate and c.fwd)

local name = ARGV[4] == '' and src or src .. '#' .. ARGV[4]
local hw = call('HGET', P .. 'hw', name)
-- first: where the run of the last one began. served_at: when that came, if sends were waiting for room here.
local high, digest, first, served_at = string.match(hw or '', '^([^|]*)|?([^|]*)|?([^|]*)|?(.*)$')

-- claim_of_run dates from the commit of the first entry, or from the source's last turn if that is later. A source whose clock is ahead loses no turn by it.
local function claim_of_run()
  if is_own then return first_claim() end
  local committed_at = may_wait and tonumber(string.match(ARGV[FIRST], '^%d+'))
  return may_wait and {source = src, since = math.max(committed_at <= now and committed_at or 0, tonumber(served_at) or 0)}
end

-- message is the entry for a queue that begins at ARGV[i]. A delay that is over is negative, which keeps the order of those that are due.
local function message(i)
  local delay = ARGV[i + 5]
  if delay ~= '' then delay = int(tonumber(delay) - math.max(now - tonumber(ARGV[i + 7]), 0)) end
  return {owner = ARGV[i + 3], ttl = ARGV[i + 4], delay = delay, rest = ARGV[i + 11], body = ARGV[i + 12],
    forwarded = find(ARGV[i + 11], '&parley.hops=', 1, true), is_relayed = is_relayed, claim = c.room and claim_of_run()}
end

local function needs_no_room(i) return c.jobs and (ARGV[i + 2] ~= 'Q' or helps_job_end(c, message(i))) end
local is_move = find(flags, 'm', 1, true)
local is_despite_full = not is_move and needs_no_room(FIRST) and redis_is_full(c)
if is_move or is_despite_full then call('HDEL', P .. 'meta', '_') end

-- seen is where the entries go on of which the last one that came is one: it came in one run with those before it.
local function seen()
  if not hw or id_after(ARGV[FIRST], high) then return FIRST end
  if ARGV[FIRST] ~= high and (first == '' or id_after(first, ARGV[FIRST])) then return nil end
  for at = FIRST, #ARGV, FIELDS do
    if ARGV[at] == high then return (digest == '' or digest == ARGV[at + 1]) and at + FIELDS or nil end
  end
end
local at = seen()
if not at then return {'1', 'behind'} end

-- passed notes how far the stream has come. That is written for a repeat, too: a server may let a WAIT behind it wait for its own writes only. The
-- first era's mark is the highest of all, so that a source that forgets an era finds out.
local function passed()
  call('HSET', P .. 'hw', name, high .. '|' .. digest .. '|' .. first .. (may_wait and c.room and '|' .. the_time_text or ''))
  if name == src then return end
  local all = call('HGET', P .. 'hw', src)
  if not all or id_after(high, string.match(all, '^[^|]*')) then call('HSET', P .. 'hw', src, high .. '|-') end
end

-- What this queue does not take is marked before the source makes dead letters of it: a transmitter that was believed dead may still bring it, when
-- the queue takes messages again.
local reason, text
if at > FIRST then
  local given_up = call('HGET', P .. 'skip', name)
  if given_up and sub(given_up, 1, #high + 1) == high .. '|' then
    passed()
    return {int((at - FIRST) / FIELDS), 'skipped', unpack(fields(given_up), 2, 3)}
  end
elseif ARGV[FIRST + 2] == 'Q' then
  reason, text = refusal(c, c.name, now, message(FIRST))
end
local function awaits_room(i, rejection) return may_wait and can_await_room(c, message(i), rejection) end
local function reserve(i) reserve_room(c, claim_of_run(), bytes_of(ARGV[i + 11], ARGV[i + 12])) end
if reason and awaits_room(FIRST, reason) then
  reserve(FIRST)
  flush()
  return {'1', 'full', 'the queue ' .. c.name .. ' is full'}
end
local how, why, what
if at > FIRST then how = 'known' else first = ARGV[FIRST] end
if reason then
  repeat
    high, digest = ARGV[at], ARGV[at + 1]
    at = at + FIELDS
  until at > #ARGV or ARGV[at + 2] == '' or refusal(c, c.name, now, message(at)) ~= reason or awaits_room(at, reason)
  passed()
  call('HSET', P .. 'skip', name, high .. '|' .. reason .. '|' .. text)
  return {int((at - FIRST) / FIELDS), 'skipped', reason, text}
end

-- A queue sends its own dead letters to itself again, with their uids.
local drops_repeats = c.jobs and not is_own

-- take stores the entry that begins at ARGV[i].
local function take(i)
  if ARGV[i + 2] ~= 'Q' then
    return arrive(c, now, {from = ARGV[i + 3], role = ARGV[i + 4], svc = ARGV[i + 5], to = ARGV[i + 6], toh = ARGV[i + 7], contract = ARGV[i + 8],
      expires = ARGV[i + 9], seq = tonumber(ARGV[i + 10]) or 0, k = ARGV[i + 2], rest = ARGV[i + 11], body = ARGV[i + 12],
      code = ARGV[i + 13] ~= '' and ARGV[i + 13] or nil, anyway = find(flags, '1', 1, true)})
  end
  local m = message(i)
  local rejection = i > FIRST and refusal(c, c.name, now, m)
  if rejection and awaits_room(i, rejection) then return 'full' end
  if rejection or not takes_now(c, m) then return 'refused', 'the queue ' .. c.name .. ' is ' .. c.status end
  if c.jobs and c.swept then c.jobs.transmitted_at = string.match(ARGV[i], '^%d+') end
  if not (drops_repeats and has_arrived_before(c, m.rest)) then deliver(c, now, m) end
  return 'stored'
end

local is
while at < #ARGV and ARGV[at + 2] ~= '' do
  if is_despite_full and at > FIRST and not needs_no_room(at) then break end
  is, why, what = take(at)
  if is ~= 'stored' and is ~= 'known' and is ~= 'dropped' then
    if at == FIRST then return {'1', is, why, what} end
    break
  end
  how, high, digest = is, ARGV[at], ARGV[at + 1]
  at = at + FIELDS
end
if is == 'full' then
  served_at = now
  reserve(at)
elseif may_wait and c.room then
  cancel_reservation(c, src)
end
if drops_repeats then trim_arrivals(c) end
passed()
flush()
return {int((at - FIRST) / FIELDS), how}
