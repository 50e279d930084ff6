-- link: lazy
-- notify: events as messages, and external activation, which is one (AC-19, AC-20). meta.actq: queues that are told when a reader is
-- needed, joined by commas, behind a + when every queue is in reach. meta.act: when they were told last|when somebody received first
-- since then|when a receive found nothing last.
-- lib: recovery unattempted
-- behind_others says that older messages of c wait for a target: one more has to wait behind them
function behind_others(c, target) return c.tx > 0 and call('XLEN', c.P .. 'tx:' .. target) > 0 end

-- transmit_later writes to the transmission stream of a target: its entry is flat fields, body last.
function transmit_later(c, now, target, status, a)
  call('XADD', c.P .. 'tx:' .. target, '*', unpack(a))
  if call('HSETNX', c.P .. 'txs', target, int(now) .. '|0|' .. status) == 1 then
    setdue(c, now)
  end
  c.tx = c.tx + 1
  c.dirty = true
end

-- notify sends an event, body as JSON, as an ordinary message to the queues of the services named for it (event_notifications): in
-- this script when they are in reach (direct), else through the transmission queue.
function notify(c, now, kind, body, queues, direct)
  local rest = kind .. '@' .. plain_text(c.name):gsub('[^%w._-]', '_') .. '@' .. int(now) .. '|' .. 'parley/EventNotification|event=' .. kind
  for q in string.gmatch(queues, '[^,]+') do
    local t = direct and open('{' .. namespace(c.P) .. '/' .. q .. '}:')
    if t and can_send(t) and not behind_others(c, 'queue:' .. q) then
      append_plain(t, now, '', '', rest, body)
    else
      transmit_later(c, now, 'queue:' .. q, '', {'k', 'Q', 'to', q, 'owner', '', 'ttl', '', 'delay', '', 'rest', rest, 'body', body})
    end
  end
end

local QUIET = 600000 -- ms

-- told_as is the name under which it is remembered that a dead letter of reason was told. Handlers invent reasons: what nothing came of for ten minutes is
-- forgotten when there are 100, and where that leaves no room the others are one.
local function told_as(c, now, reason)
  local key = c.P .. 'rl'
  if call('HLEN', key) < 100 or call('HEXISTS', key, reason) == 1 then return reason end
  local all, left = call('HGETALL', key), 0
  for i = 1, #all, 2 do
    if tonumber(all[i + 1]) <= now - QUIET then call('HDEL', key, all[i]) else left = left + 1 end
  end
  return left < 100 and reason or 'other'
end

-- is_first_of notes that something has happened for that reason, and reports whether nothing had for ten minutes.
local function is_first_of(c, now, reason)
  local as = told_as(c, now, reason)
  local last = tonumber(call('HGET', c.P .. 'rl', as) or 0)
  call('HSET', c.P .. 'rl', as, int(now))
  return last <= now - QUIET or last > now
end

-- report_unrouted is for a message that a topic drops. note is its id|the names of its properties|, and in a sampled trace traceparent=…|its step
-- for the trail, which is trimmed as in package trail.
function report_unrouted(topic, now, note)
  local id, names, step = string.match(note, '^([^|]*)|([^|]*)|[^|]*|(.*)$')
  if step ~= '' then
    note_dropped(topic, 'parley.unrouted', note)
    call('XADD', topic.P .. 'trail', 'MAXLEN', '~', '10000', '*', 'step', step)
    call('PEXPIRE', topic.P .. 'trail', '86400000')
  end
  if not rawget(topic, 'has_unrouted') and is_first_of(topic, now, 'parley.unrouted') then event(topic, now, 'unrouted', 'message_id', id, 'property_names', names) end
  topic.has_unrouted = true
end

-- first_dead tells of dead letter n in the sub-queue t of c when none of its reason came for ten minutes: of many that die alike one is told.
function first_dead(c, now, t, reason, n, id)
  if not is_first_of(c, now, reason) then return end
  event(c, now, 'dead_letters', 'reason', reason, 'path', t.name, 'sequence_number', n, 'message_id', id)
  if not c.ndl then return end
  local body = cjson.encode({type = 'dead_letters', queue = plain_text(c.name), reason = plain_text(reason), path = plain_text(t.name), sequence_number = tonumber(n),
    message_id = plain_text(id), time = now})
  notify(c, now, 'dead_letters', body, string.match(c.ndl, '^+?(.*)$'), c.direct or byte(c.ndl, 1) == 43)
end

-- activate tells that a reader would have useful work: something can be handed out, nobody found the queue empty in the last 5 s, and
-- since it was told last somebody has been receiving for 5 s, or nobody came for a minute. Returns when to look again, if ever.
function activate(c)
  local needs_sweep = is_fenced(c) -- its senders may be rejected, so no message would ever call for a host
  if c.ready <= 0 and not needs_sweep or not can_receive(c) then return nil end
  local told, received, empty = string.match(c.act or '||', '^(%d*)|(%d*)|(%d*)$')
  local at = empty ~= '' and tonumber(empty) + 5000 or 0
  if told ~= '' then at = math.max(at, received ~= '' and tonumber(received) + 5000 or tonumber(told) + 60000) end
  if at > the_time and at <= the_time + 60000 then return at end -- what is further away was noted before the clock was set back
  if not (needs_sweep or deliverable(c)) then return nil end -- whatever changes that wakes
  c.act = the_time_text .. '||' .. empty
  call('HSET', c.P .. 'meta', 'act', c.act)
  event(c, the_time, 'queue_activation', 'ready', int(c.ready))
  local body = fmt('{"type":"queue_activation","namespace":%s,"queue":%s,"ready":%d,"time":%d}', cjson.encode(plain_text(namespace(c.P))),
    cjson.encode(plain_text(c.name)), c.ready, the_time)
  notify(c, the_time, 'queue_activation', body, string.match(c.actq, '^+?(.*)$'), c.direct or byte(c.actq, 1) == 43)
  return the_time + 60000
end

-- received notes that somebody received, and whether that found nothing: whoever was told has come, and may need help.
function received(c, nothing)
  local told, first, empty = string.match(c.act or '||', '^(%d*)|(%d*)|(%d*)$')
  local act = told .. '|' .. (first ~= '' and first or the_time_text) .. '|' .. (nothing and the_time_text or empty)
  if act ~= c.act then
    c.act = act
    call('HSET', c.P .. 'meta', 'act', act)
  end
  stir(c)
end
