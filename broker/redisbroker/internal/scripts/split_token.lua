-- split_token: convert a lock token of release 0b9ef68, <reader>~<slot>, which stands for one unit of a reader, into one token for each
-- message of that unit (lazy/tokens.lua). The first keeps the old text; the others add .2, .3 and so on. The reader's other units stay as they are.
-- lib: names base entry lock stored foreign waits notify giveback fairindex
-- KEYS 1: meta of the queue or sub-queue.
-- ARGV 1: now in ms, '' for the server's  2: the old token
-- RETURNS the new tokens, also when repeated; none for a token that holds nothing.
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
local reader, slot = string.match(ARGV[2], '^(.+)~(%d+)$')
if not c or not reader then return {} end
local P = c.P
local function token(i) return i == 1 and ARGV[2] or ARGV[2] .. '.' .. int(i) end

local lease, window = tonumber(call('ZSCORE', P .. 'rd', reader) or 0), '\n' .. (call('HGET', P .. 'win', reader) or '')
local from, to, refs, g = find(window, '\n' .. slot .. ' (%S+) ([^\n]*)')
if from and lease >= now then
  call('HDEL', P .. 'win', reader) -- first, since a full Redis allows it
  local n, several = 0, find(refs, ',', 1, true)
  for ref in string.gmatch(refs, '[^,]+') do
    n = n + 1
    local name, header, body = 'p:' .. token(n), read(c, ref)
    rename(c, {ref}, 1, 1, name)
    call('ZADD', P .. 'rd', int(lease), name)
    call('HSET', P .. 'win', name, int(header and size_of(header, body) or 0) .. ' ' .. ref .. ' ' .. g .. '\n@\n')
    if several and g ~= '' then call('ZADD', P .. 'tk:' .. g, int(n), name) end
  end
  if g ~= '' then
    local _, _, waiting = lock_parse(lock_get(c, g))
    lock_set(c, g, lock_value('p:' .. token(1), waiting))
  end
  window = sub(window, 1, from - 1) .. sub(window, to + 1)
  if find(window, '\n%d') then
    call('HSET', P .. 'win', reader, sub(window, 2))
  else
    call('ZREM', P .. 'rd', reader)
    call('HDEL', P .. 'lr', reader)
    for lane in string.gmatch(lanes_of(c), '[^,]+') do pcall_('XGROUP', 'DELCONSUMER', P .. 's:' .. lane, 'w', reader) end
  end
  c.dirty = true
  flush()
end
local tokens = {}
while call('HEXISTS', P .. 'win', 'p:' .. token(#tokens + 1)) == 1 do tokens[#tokens + 1] = token(#tokens + 1) end
return tokens
