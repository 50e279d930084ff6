-- archive_move: one step of the archive's move to the database. A page is copied first. A horizon later it is checked there, and only then deleted,
-- because a failover of the database can lose its last commits. A repeat changes nothing, or causes a second copy.
-- lib: names base entry lock stored foreign waits notify park giveback dialog transmit scheduled reach gate fairindex archive
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: the step  3: its first argument  4: its second; more may follow. The steps are:
--   uncopied, the host, archive_retention in ms: list a page to copy.
--   copied, the last span of that page, its entries of archive:order: record the copy.
--   unchecked, the host, the horizon in ms: list a page to check.
--   delete, the number of spans, the spans, the entries: the database still has that page.
--   lost: it does not, so everything is to be copied again.
-- RETURNS MORE or DONE. In a list, four items follow for each conversation: its entry, ending, Error, and spans separated by commas.
local LEASE = 2000 -- ms for which other hosts leave the move to this one. It only avoids duplicate work.
local PAGE_CONVERSATIONS, PAGE_SPANS = 100, 16
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c then return {'DONE'} end
local step, state, order = ARGV[2], c.P .. 'archive:state', c.P .. 'archive:order'
call('HDEL', KEYS[1], '_') -- also on a full Redis
local losses = call('HGET', state, 'losses') or '0'

local function handle_in(entry) return string.match(entry, ' (.*)') end

-- copied_at returns nil unless the conversation was copied after the last loss.
local function copied_at(entry)
  charge(1, 0)
  return tonumber(string.match(call('HGET', state, 'copied ' .. entry) or '', '^' .. losses .. ' (%d+)$') or '')
end

-- spans_after skips nothing if last_span is of another conversation.
local function spans_after(handle, last_span, most)
  if sub(last_span or '', 1, #handle) ~= handle then return spans_of(c, handle, most) end
  return call('ZRANGE', c.P .. 'archive:spans', '(' .. last_span, '(' .. handle .. '!', 'BYLEX', 'LIMIT', '0', int(most))
end

-- add_to_page reports whether the page has room for another conversation.
local function add_to_page(page, entry, last_span)
  local handle, spans = handle_in(entry), {}
  local ending, error_message = unpack(call('HMGET', c.P .. 'archive:ends', handle, 'error ' .. handle))
  charge(SINGLY, #(error_message or ''))
  for i, span in ipairs(spans_after(handle, last_span, PAGE_SPANS)) do
    local _, _, rows, bytes = parse_span(span)
    spans[i] = span
    charge(SINGLY + 2 * rows, 2 * bytes) -- twice, so that the call which deletes them can also index
    if exhausted() then break end
  end
  for _, item in ipairs({entry, ending or '', error_message or '', table.concat(spans, ',')}) do page[#page + 1] = item end
  return not exhausted() and #spans < PAGE_SPANS
end

local function list_uncopied(page, retention)
  local cursor, last_span = unpack(call('HMGET', state, 'cursor', 'span'))
  local oldest = call('ZRANGE', order, '0', '0')[1]
  if oldest and not copied_at(oldest) then cursor = false end -- an ending can be listed behind the cursor, as in the same millisecond
  local newest = retention > 0 and fmt('(%015d', math.max(now - retention + 1, 0)) or '+'
  local entries = call('ZRANGE', order, cursor and '(' .. cursor or '-', newest, 'BYLEX', 'LIMIT', '0', int(PAGE_CONVERSATIONS))
  for _, entry in ipairs(entries) do
    local handle = handle_in(entry)
    if copied_at(entry) then
      if #page == 1 then call('HSET', state, 'cursor', entry) end
    elseif call('EXISTS', c.P .. 'rt:' .. handle) == 1 and not conv_get(c, handle) then -- its END has left rows to archive
      forget_retained(c, handle)
      flush()
      return 'MORE'
    elseif not add_to_page(page, entry, last_span) then
      return 'MORE'
    end
  end
  return #entries == PAGE_CONVERSATIONS and 'MORE' or 'DONE'
end

local function record_copy(last_span)
  call('HDEL', state, 'waiting', 'span')
  for i = 4, #ARGV do
    local entry, handle = ARGV[i], handle_in(ARGV[i])
    local is_partial = sub(last_span, 1, #handle) == handle and spans_after(handle, last_span, 1)[1]
    if is_partial then return call('HSET', state, 'span', last_span) end
    if call('ZSCORE', order, entry) then call('HSET', state, 'copied ' .. entry, losses .. ' ' .. the_time_text, 'cursor', entry) end
  end
end

local function list_unchecked(page, horizon)
  local entries = call('ZRANGE', order, '0', int(PAGE_CONVERSATIONS - 1))
  for i, entry in ipairs(entries) do
    local copied = copied_at(entry)
    if not copied then return 'DONE' end
    if math.abs(now - copied) < horizon then -- the clock may have been set back
      if i == 1 then call('HDEL', state, 'waiting') end -- this wait is no stall
      return 'DONE'
    end
    if not add_to_page(page, entry) then return 'MORE' end
  end
  return #entries == PAGE_CONVERSATIONS and 'MORE' or 'DONE'
end

if step == 'copied' then
  record_copy(ARGV[3])
  return {'DONE'}
elseif step == 'lost' then
  call('HINCRBY', state, 'losses', '1')
  call('HDEL', state, 'span')
  return {'MORE'}
elseif step == 'delete' then
  local last_span = 3 + tonumber(ARGV[3])
  for i = 4, last_span do delete_span(c, ARGV[i]) end
  call('HDEL', state, 'waiting')
  if not index_archive(c) then return {'MORE'} end
  for i = last_span + 1, #ARGV do delete_ending(c, ARGV[i]) end
  return {'DONE'}
end

local host, page = ARGV[3], {''}
local held_until, holder = string.match(call('HGET', state, 'mover') or '', '^(%d+) (.*)$')
local lease_left = holder and holder ~= host and tonumber(held_until) - now or 0
if lease_left > 0 and lease_left <= LEASE then return {'DONE'} end -- a longer one is from before the clock was set back
if not index_archive(c) then return {'MORE'} end
local list = step == 'uncopied' and list_uncopied or list_unchecked
page[1] = list(page, tonumber(ARGV[4]))
if #page > 1 then call('HSET', state, 'mover', int(now + LEASE) .. ' ' .. host) end
return page
