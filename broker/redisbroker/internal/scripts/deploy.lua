-- deploy: change which versions of a plugin run, unless somebody has changed that since it was read, and forget the modules that nobody names any more.
-- lib: names base
-- KEYS 1: version of the namespace.
-- ARGV 1: now in ms, '' for the server's  2: plugin, escaped  3: revision that was read, 0 none  4: name of this call, which no other has
--   5: digests of all modules that the record names, joined by commas  6: the record, as JSON; '' deletes it
--   7: words of the event in front of its time, or none.
-- RETURNS DONE; MOVED, it has another revision; or LOST and a digest whose module is not there. After the last two nothing has changed.
local now = clock(ARGV[1])
local N = sub(KEYS[1], 1, -8)
local revision, caller, named = string.match(call('HGET', N .. 'plugins', ARGV[2]) or '0|||', '^(%d+)|([^|]*)|([^|]*)|')
local deletes = ARGV[6] == ''
if caller == ARGV[4] or deletes and revision == '0' then return 'DONE' end -- a repeat
if revision ~= ARGV[3] then return 'MOVED' end

-- each calls f with the digests of a list that are not in another one.
local function each(list, other, f)
  for digest in string.gmatch(list, '[^,]+') do
    if not find(other, digest, 1, true) then f(digest, N .. 'module:' .. digest) end
  end
end

-- A module has a field for each chunk, and chunks, their number; uses counts the plugins that name it.
local lost
each(ARGV[5], named, function(digest, key)
  local v = call('HMGET', key, 'chunks', 'uses')
  if not v[1] or call('HLEN', key) ~= tonumber(v[1]) + (v[2] and 2 or 1) then lost = lost or digest end
end)
if lost then return {'LOST', lost} end
call('HDEL', N .. 'plugins', '_') -- an earlier version can be made to run again when Redis is full
each(ARGV[5], named, function(digest, key)
  call('HINCRBY', key, 'uses', '1')
  call('ZREM', N .. 'uploads', digest)
end)
if deletes then
  call('HDEL', N .. 'plugins', ARGV[2])
  call('UNLINK', N .. 'trial:' .. ARGV[2]) -- trial numbers start again
else
  call('HSET', N .. 'plugins', ARGV[2], int(tonumber(revision) + 1) .. '|' .. ARGV[4] .. '|' .. ARGV[5] .. '|' .. ARGV[6])
end
each(named, ARGV[5], function(digest, key)
  if call('HINCRBY', key, 'uses', '-1') > 0 then return end
  call('HDEL', key, 'uses')
  if not call('ZSCORE', N .. 'uploads', digest) then call('UNLINK', key) end -- else somebody is about to name it
end)
-- What was stored an hour ago and never named goes too.
for _, digest in ipairs(call('ZRANGEBYSCORE', N .. 'uploads', '-inf', int(now - 3600000), 'LIMIT', '0', '10')) do
  call('ZREM', N .. 'uploads', digest)
  if not call('HGET', N .. 'module:' .. digest, 'uses') then call('UNLINK', N .. 'module:' .. digest) end
end
if #ARGV > 6 then call('XADD', N .. 'events', 'MAXLEN', '~', '10000', '*', 'time', int(now), unpack(ARGV, 7)) end
return 'DONE'
