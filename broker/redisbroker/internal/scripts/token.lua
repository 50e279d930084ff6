-- token: create, rotate, narrow or revoke an access token, with an event.
-- lib: names base
-- KEYS 1: version of the namespace.
-- ARGV 1: now in ms, '' for the server's  2: unique name of this call, which becomes the revision  3: name of the token, escaped
--   4: its record as JSON, '' to revoke it  5: its role  6: who asks  7: how many tokens there may be  8: for a rotation, the record that it replaces
--   9: 'narrow', if the change is that instead
-- RETURNS DONE; or, with nothing changed, EXISTS, FULL, NOENT or CHANGED.
local now = clock(ARGV[1])
local N = sub(KEYS[1], 1, -8)
local tokens, name, record = N .. 'tokens', ARGV[3], ARGV[4]
local revision, stored = unpack(call('HMGET', tokens, '', name))
if revision == ARGV[2] or stored == record then return 'DONE' end -- a repeat
local fields
if record == '' then
  if not stored then return 'NOENT' end
  call('HDEL', tokens, name) -- the first write frees memory, so a full Redis allows the rest
  fields = {'token_revoked', 'queue', '', 'time', int(now), 'name', name, 'client', ARGV[6]}
elseif ARGV[8] then
  if stored ~= ARGV[8] then return 'CHANGED' end
  call('HDEL', tokens, name) -- a leaked secret must be replaceable on a full Redis too
  call('HSET', tokens, name, record)
  fields = {'token_rotated', 'queue', '', 'time', int(now), 'name', name, 'client', ARGV[6]}
  if ARGV[9] then fields = {'token_narrowed', 'queue', '', 'time', int(now), 'name', name, 'client', ARGV[6]} end
else
  if stored then return 'EXISTS' end
  if call('HLEN', tokens) > tonumber(ARGV[7]) then return 'FULL' end -- one field is the revision
  call('HSET', tokens, name, record)
  fields = {'token_created', 'queue', '', 'time', int(now), 'name', name, 'role', ARGV[5], 'client', ARGV[6]}
end
call('HSET', tokens, '', ARGV[2])
call('XADD', N .. 'events', 'MAXLEN', '~', '10000', '*', 'type', unpack(fields))
pcall_('PUBLISH', 'parley:' .. sub(N, 2, -3) .. ':wake5', 'e ' .. N .. 'events')
return 'DONE'
