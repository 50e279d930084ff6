-- payload_upload: list a payload before its chunks are written, and afterwards point its module to it, or abandon it.
-- lib: names base module
-- KEYS 1: version of the namespace.
-- ARGV 1: now in ms, '' for the server's  2: list, point, replace or abandon  3: id  4: digest of its module  5: id of its base, '' none
--   6: its bytes. Unlike replace, point keeps a module that another upload has finished meanwhile.
-- RETURNS DONE; or LOST if the base to list it with, or the payload to point to, has been removed.
local now = clock(ARGV[1])
local N, step, payload, digest, base = sub(KEYS[1], 1, -8), ARGV[2], ARGV[3], ARGV[4], ARGV[5]
local payloads, module = N .. 'payloads', N .. 'module:' .. digest
call('HDEL', payloads, '_') -- its last chunk may have filled Redis

if step == 'list' then
  if base ~= '' and call('HEXISTS', payloads, base) == 0 then return 'LOST' end
  local is_new = call('HSETNX', payloads, payload, digest .. '|' .. ARGV[6] .. '|' .. base) == 1
  if is_new and base ~= '' then call('HINCRBY', payloads, base .. ':deltas', '1') end
  call('ZADD', N .. 'due_payloads', int(now + UNUSED_UPLOAD_MS), payload)
  return 'DONE'
end
if step == 'abandon' or step == 'point' and call('HEXISTS', module, 'chunks') == 1 then
  doubt_payload(N, payload)
  return 'DONE'
end
if call('HEXISTS', payloads, payload) == 0 then return 'LOST' end
local uses = call('HGET', module, 'uses')
remove_module(N, digest)
call('HSET', module, '0', 'packed ' .. payload .. ' ' .. base, 'chunks', '1')
if uses then
  call('HSET', module, 'uses', uses)
else
  call('ZADD', N .. 'uploads', int(now), digest) -- a failed upload of the same module may have taken it off that list
end
return 'DONE'
