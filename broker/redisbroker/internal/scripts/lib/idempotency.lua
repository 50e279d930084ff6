-- idempotency: sends with an idempotency key. ik:<digest> holds the end of the key's window, the sender's note, and the answer of the first send.
-- Redis expires the key; its end is compared as well, because the embedded server expires nothing.
-- It uses nothing of lib/base.lua, which the usual call of append does without.

-- keyed_sends reads the keyed sends of a call from ARGV[at] on, and marks the messages of each repeat in dropped. It only reads.
local function keyed_sends(prefix, now, at, dropped)
  local sends, seen = {}, {}
  for i = at, #ARGV, 5 do
    local s = {key = prefix .. 'ik:' .. ARGV[i], window = ARGV[i + 1], note = ARGV[i + 2], from = tonumber(ARGV[i + 3]) + 1}
    s.to = s.from + tonumber(ARGV[i + 4]) - 1
    local stored = seen[s.key] or redis.call('GET', s.key)
    s.repeated = stored == true or stored and tonumber(string.match(stored, '^%d+')) > now
    seen[s.key] = true
    if s.repeated then
      for place = s.from, s.to do dropped[place] = true end
    end
    sends[#sends + 1] = s
  end
  return sends
end

-- record_keys stores the keys of the first sends; numbers has the sequence number of each stored message. It returns what the repeats add to
-- the call's answer: &<place>=<record> for each. unrouted, if given, has the places of the messages that a topic has dropped.
-- A send that was dropped whole leaves no key, so it can be repeated once a rule selects it.
local function record_keys(sends, now, numbers, unrouted)
  local repeats, records = '', {}
  for _, s in ipairs(sends) do
    if s.repeated then
      repeats = repeats .. string.format('&%d=', s.from - 1) .. (records[s.key] or redis.call('GET', s.key))
    else
      local first, places, is_dropped = nil, '', unrouted
      for place = s.from, s.to do
        first = first or numbers[place]
        if not numbers[place] then places = places .. string.format(',%d', place - s.from) end
        if unrouted and unrouted[place] then places = places .. string.format(',u%d', place - s.from) else is_dropped = false end
      end
      records[s.key] = string.format('%d ', now + s.window) .. s.note .. ' ' .. (first or '0') .. places
      if not is_dropped then redis.call('SET', s.key, records[s.key], 'PX', s.window) end
    end
  end
  return repeats
end
