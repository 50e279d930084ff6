-- module_upload: begin, finish or abandon the upload of a module, or discard a finished one. Its chunks are written between those calls.
-- lib: names base module
-- KEYS 1: version of the namespace.
-- ARGV 1: now in ms, '' for the server's  2: digest  3: begin, finish, abandon or discard  4: the number of its chunks
--   5: for finish, the first chunk if it replaces a pointer, which readers need until then; else ''.
-- RETURNS for begin, how many chunks are stored already; else DONE, or LOST if a chunk is missing at the finish.
local now = clock(ARGV[1])
local N, digest, step = sub(KEYS[1], 1, -8), ARGV[2], ARGV[3]
local module = N .. 'module:' .. digest
local is_complete = call('HEXISTS', module, 'chunks')
local other_fields = is_complete + call('HEXISTS', module, 'uses')

if step == 'abandon' or step == 'discard' then
  if is_complete == 0 or step == 'discard' then forget_upload(N, digest) end -- else another client may be about to deploy it
  return 'DONE'
end
if step == 'finish' then
  if call('HLEN', module) - other_fields < tonumber(ARGV[4]) then return 'LOST' end
  call('HDEL', module, '_') -- its last chunk may have filled Redis
  local payload = payload_of(N, digest)
  if (ARGV[5] or '') ~= '' then
    call('HSET', module, '0', ARGV[5])
    doubt_payload(N, payload)
  elseif payload then -- a packed upload of the same module has finished meanwhile
    return 'DONE'
  end
  call('HSET', module, 'chunks', ARGV[4])
  return 'DONE'
end
call('ZREM', N .. 'uploads', digest) -- a removal comes first, so that the rest also runs on a full Redis
forget_old_uploads(N, now)
call('ZADD', N .. 'uploads', int(now), digest) -- so that a concurrent change of a deployment does not delete it
return int(call('HLEN', module) - other_fields)
