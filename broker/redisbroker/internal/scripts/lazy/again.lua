-- link: lazy
-- again: transfer dead letters that go to the queue that did not take them, or to the conversation that was not there for them.
-- lib: attempt dead retain instant effects receipts
local ANSWERS = {ForwardDestinationQuotaExceeded = 'FULL', JournalLimitExceeded = 'FULL', JobEnded = 'JOB_STATUS', ReceiptLost = 'JOB_STATUS'}

-- note_sent remembers the new number of a dead letter for a repeated resubmit, and returns the script's answer.
local function note_sent(t, number, new)
  call('ZADD', t.P .. 'rs', number, new .. ' ' .. number)
  if call('ZCARD', t.P .. 'rs') > 10000 then call('ZPOPMIN', t.P .. 'rs') end
  return {'OK', new}
end

-- send_again sends the one that has that number in the transfer dead-letter queue of c, once: what it was, with its own time to live from the start. It returns
-- what the script resend answers.
function send_again(c, now, direct, number)
  local t, ns = open(c.P .. 't:'), namespace(c.P)
  local id = call('ZRANGEBYSCORE', t.P .. 'ix', number, number, 'LIMIT', '0', '1')[1]
  if not id then
    local new = call('ZRANGEBYSCORE', t.P .. 'rs', number, number, 'LIMIT', '0', '1')[1]
    if new then return {'DONE', string.match(new, '^%d+')} end
    return {'GONE'}
  end
  local h, b = read(t, id)
  if not h then return {'GONE'} end
  local at, handed = dead_at(t, id)
  if not at then return {'LOCKED'} end
  local f = dead_fields(h)
  local q = string.match(f[19] or '', '^queue:(.+)$')
  local function remove()
    consume(t, {id}, 1, 1, {[id] = f[13]})
    uncount_dead(t, id, size_of(h, b), at, handed)
  end
  if not q and f[13] == 'ConversationUnavailable' then
    local code = apply_late(c, now, direct, unpack(effect_in(f, b)))
    if code then return {code == 'GroupLocked' and 'LOCKED' or 'ENDED'} end
    remove()
    return note_sent(t, number, '0')
  end
  if f[6] == 'M' or not q then return {'MALFORMED'} end
  local rest = rest_again(f)
  local far = queue_at(c, ns, direct, q)
  if far ~= nil then
    local reason, text = refusal(far, q, now, {rest = rest, body = b, resubmitted_from = c})
    if reason then return {ANSWERS[reason] or 'REFUSED', text} end
    if not can_send(far) then return {'REFUSED', 'the queue ' .. q .. ' is ' .. far.status} end
  end
  remove()
  local m = {owner = f[10], ttl = string.match(f[4], '^%+(%d+)$') or '', delay = '', rest = rest, body = b, resubmitted_from = c}
  return note_sent(t, number, send_to(c, now, ns, direct, q, m) or '0')
end
