-- link: lazy
-- gaps: the numbers among the unread entries of a plain queue that no longer have one. With them, lib/range.lua can count a range without reading
-- it. They are only a hint: where one is missing, the counts disagree, and the script reads the entries.
-- lib: waits
local MOST_GAPS = 100000
local GAPS_LIFE_MS = '86400000'

local function write_gaps(queue)
  local key, numbers = queue.P .. 'gaps', queue.removed_numbers
  queue.removed_numbers = nil
  local first_unread = (unread_of(queue.P .. 's:5', 1) or {})[1]
  if not first_unread then return call('UNLINK', key) end
  local head = string.match(first_unread[1], '^%d+')
  local passed = call('ZCOUNT', key, '-inf', head)
  if passed > 0 then call('ZPOPMIN', key, int(math.min(passed, #numbers + CHUNK))) end
  local members, room = {}, math.min(queue.ready, MOST_GAPS) - call('ZCARD', key)
  for _, number in ipairs(numbers) do
    if tonumber(number) > tonumber(head) and #members < 2 * room then members[#members + 1], members[#members + 2] = number, number end
  end
  if call_chunked('ZADD', key, members, 1, #members) then call('PEXPIRE', key, GAPS_LIFE_MS) end
end

-- note_gap is for a number whose entry or scheduled message has gone, and may not have been read.
function note_gap(queue, number)
  if not queue.plain or queue.topic then return end
  if not rawget(queue, 'removed_numbers') then
    queue.removed_numbers = {}
    after_effects(function() write_gaps(queue) end)
  end
  table.insert(queue.removed_numbers, number)
end
