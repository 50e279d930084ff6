-- archive_due: maintain the archive: index new rows, delete expired conversations, and report a move to the database that makes no progress.
-- lib: names base entry lock stored foreign waits notify park giveback dialog transmit scheduled reach gate fairindex tasks archive
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: archive_retention in ms  3: archive_database, escaped, or ''
-- RETURNS MORE or DONE.
local STALLED_AFTER = 60000
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c then return 'DONE' end
local retention, database, state = tonumber(ARGV[2]), ARGV[3], c.P .. 'archive:state'
call('HDEL', KEYS[1], '_') -- also on a full Redis
if not index_archive(c) then return 'MORE' end

local function oldest() return call('ZRANGE', c.P .. 'archive:order', '0', '0')[1] end
local function is_due(entry) return entry and tonumber(string.match(entry, '^0*(%d+)')) + retention <= now end

-- is_trimmed reports whether an operator has deleted the rows of span from the stream, or for nil, any rows.
local function is_trimmed(span)
  if call('XLEN', c.P .. 'archive') >= tonumber(call('HGET', state, 'rows') or 0) then return false end
  if not span then return true end
  local first, last = parse_span(span)
  return #call('XRANGE', c.P .. 'archive', first, last, 'COUNT', '1') == 0
end

local function delete_oldest()
  local entry = oldest()
  if not entry then return false end
  local span = spans_of(c, string.match(entry, ' (.*)'), 1)[1]
  local has_expired = retention > 0 and is_due(entry)
  if not (has_expired or is_trimmed(span)) then return false end
  if span then delete_span(c, span) end
  return delete_ending(c, entry) or span ~= nil
end

while database == '' and delete_oldest() do
  if exhausted() then return 'MORE' end
end
if database ~= '' and is_due(oldest()) then call('HSETNX', state, 'waiting', the_time_text) else call('HDEL', state, 'waiting') end
if now - tonumber(call('HGET', state, 'waiting') or now) >= STALLED_AFTER then
  local reason = 'no host moves it to database ' .. database .. ', so it grows in Redis. Check that a host has the database, and read its log'
  block(c, 'archive', (string.gsub(reason, ' ', '%%20')))
else
  unblock(c, 'archive')
end
flush()
return 'DONE'
