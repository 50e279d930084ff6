-- module_upload: begin, finish or abandon the upload of a module, or discard a finished one. Its chunks are written between those calls.
-- lib: names base
-- KEYS 1: version of the namespace.
-- ARGV 1: now in ms, '' for the server's  2: digest  3: begin, finish, abandon or discard  4: the number of its chunks.
-- RETURNS for begin, how many chunks are stored already; else DONE, or LOST if a chunk is missing at the finish.
local UNUSED_MS = 3600000 -- as in deploy.lua
local now = clock(ARGV[1])
local N, digest, step = sub(KEYS[1], 1, -8), ARGV[2], ARGV[3]
local module, uploads = N .. 'module:' .. digest, N .. 'uploads'
local is_complete = call('HEXISTS', module, 'chunks')
local other_fields = is_complete + call('HEXISTS', module, 'uses')

local function forget(upload)
  call('ZREM', uploads, upload)
  if not call('HGET', N .. 'module:' .. upload, 'uses') then call('UNLINK', N .. 'module:' .. upload) end
end

if step == 'abandon' or step == 'discard' then
  if is_complete == 0 or step == 'discard' then forget(digest) end -- else another client may be about to deploy it
  return 'DONE'
end
if step == 'finish' then
  if call('HLEN', module) - other_fields < tonumber(ARGV[4]) then return 'LOST' end
  call('HDEL', module, '_') -- its last chunk may have filled Redis
  call('HSET', module, 'chunks', ARGV[4])
  return 'DONE'
end
call('ZREM', uploads, digest) -- a removal comes first, so that the rest also runs on a full Redis
for _, unused in ipairs(call('ZRANGEBYSCORE', uploads, '-inf', int(now - UNUSED_MS), 'LIMIT', '0', '10')) do forget(unused) end
call('ZADD', uploads, int(now), digest) -- so that a concurrent change of a deployment does not delete it
return int(call('HLEN', module) - other_fields)
